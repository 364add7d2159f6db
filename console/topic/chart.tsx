/**
 * Charts a numeric field over time. Each record is a dot, so that outliers stand out, and the line is the median.
 * Runs on: browsers. Touches: the broker.
 */
import { useSignal } from '@preact/signals'
import { useEffect, useMemo, useRef } from 'preact/hooks'
import { StreamBusError } from '#src/client/browser.js'
import { address, hrefOf, keep } from '../frame/address.js'
import { isStill, nowMs } from '../frame/clock.js'
import { client } from '../frame/session.js'
import { Blank, Notice } from '../parts/notice.js'
import { Canvas } from '../parts/plot.js'
import { countText, digits, exactText, thin, timeText } from '../words.js'
import { ChartData, type ChartScale, type Dot, fieldNames, likelyField, scaleOf } from './chart-data.js'
import { isMissingTopic } from './start-offsets.js'
import { TopicError } from './topic-error.js'

const spans = [
  ['1m', '1 minute', 60_000],
  ['5m', '5 minutes', 300_000],
  ['1h', '1 hour', 3_600_000],
] as const
const refreshMs = 1000
const lineSteps = 60

interface Value {
  readonly timeMs: number
  readonly value: number
}

function numberText(value: number): string {
  const size = Math.abs(value)
  const text =
    size >= 1e6
      ? countText(size)
      : size >= 1000
        ? exactText(size)
        : size < 0.01 && size > 0
          ? size.toPrecision(2)
          : digits(size, 4)
  return value < 0 ? `−${text}` : text
}

function axisText(value: number): string {
  const size = Math.abs(value)
  for (const [unit, letters] of [
    [1e9, 'bn'],
    [1e6, 'M'],
  ] as const) {
    if (size >= unit) return `${Number((value / unit).toPrecision(4))}${thin}${letters}`
  }
  return Number.isInteger(value) ? exactText(value) : String(Number(value.toPrecision(4)))
}

/** Above this many dots, overlapping ones are omitted. */
const maxDrawn = 6000
const cells = { across: 300, up: 60 }

/** Cells are fixed in time and value, so that the same dots remain while the chart scrolls. */
function drawnOf(values: readonly Value[], { low, high }: ChartScale, spanMs: number): readonly Value[] {
  if (values.length <= maxDrawn) return values
  const taken = new Set<number>()
  return values.filter(({ timeMs, value }) => {
    const height = Math.min(cells.up, Math.max(-1, Math.floor(((value - low) / (high - low)) * cells.up)))
    const cell = Math.floor((timeMs * cells.across) / spanMs) * (cells.up + 2) + height + 1
    return !taken.has(cell) && taken.add(cell)
  })
}

/** Draws the median of each time slot that has enough dots, with a gap where there are none. */
function medianPath(values: readonly Value[], spanMs: number, placeOf: (one: Value) => string): string {
  const stepMs = spanMs / lineSteps
  const parts = new Map<number, number[]>()
  for (const { timeMs, value } of values) {
    const part = Math.floor(timeMs / stepMs)
    const known = parts.get(part)
    if (known === undefined) parts.set(part, [value])
    else known.push(value)
  }
  let path = ''
  let last = Number.NEGATIVE_INFINITY
  let isOpen = false
  for (const [part, all] of Array.from(parts).sort(([a], [b]) => a - b)) {
    if (part - last > 2) isOpen = false
    last = part
    if (all.length < 3) continue
    const value = all.sort((a, b) => a - b)[all.length >> 1]!
    path += `${isOpen ? 'L' : 'M'}${placeOf({ timeMs: (part + 0.5) * stepMs, value })}`
    isOpen = true
  }
  return path
}

function Plot({
  values,
  scale,
  spanMs,
  label,
}: {
  values: readonly Value[]
  scale: ChartScale
  spanMs: number
  label: string
}) {
  const endMs = nowMs.value
  const { low, high } = scale
  const placeOf = ({ timeMs, value }: Value) => {
    const x = 1000 - ((endMs - timeMs) / spanMs) * 1000
    const y = 100 - Math.min(1, Math.max(0, (value - low) / (high - low))) * 100
    return `${Math.min(1000, Math.max(0, x)).toFixed(1)} ${y.toFixed(1)}`
  }
  const shown = values.filter(({ timeMs }) => timeMs <= endMs && timeMs > endMs - spanMs)
  return (
    <div class="figure tall">
      <div class="scale" aria-hidden="true">
        {[1, 0.75, 0.5, 0.25, 0].map((part) => (
          <span key={part}>{axisText(low + (high - low) * part)}</span>
        ))}
      </div>
      <div class="plot big" role="img" aria-label={label}>
        <div class="rules">
          {[0, 1, 2, 3].map((rule) => (
            <i key={rule} />
          ))}
        </div>
        <Canvas>
          <path
            class="dots"
            d={drawnOf(shown, scale, spanMs)
              .map((one) => `M${placeOf(one)}h0`)
              .join('')}
          />
          <path class="line strong" d={medianPath(shown, spanMs, placeOf)} />
        </Canvas>
      </div>
      <div class="times" aria-hidden="true">
        {/* An odd number: phones leave out every second one, and keep both ends. */}
        {[1, 0.75, 0.5, 0.25, 0].map((part) => (
          <span key={part}>{timeText(endMs - part * spanMs)}</span>
        ))}
      </div>
    </div>
  )
}

/** Formats the N in "one of N", such as 1.5 or 240. */
const rareText = (count: number) => (count < 10 ? digits(Math.max(1.1, count), 2) : exactText(count))

/** Other field names need quotes in a filter, and may contain a dot. */
const plainField = /^[A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*$/

function useDots(topic: string, spanMs: number) {
  const current = client.value!
  const data = useMemo(() => new ChartData(current, topic, spanMs), [current, topic, spanMs])
  const dots = useSignal<readonly Dot[] | undefined>(undefined)
  const error = useSignal<StreamBusError | undefined>(undefined)
  useEffect(() => {
    const leaving = new AbortController()
    const { signal } = leaving
    const read = async () => {
      dots.value = undefined
      while (!signal.aborted) {
        try {
          if (!document.hidden) await data.more(signal)
          if (!isStill.peek() || dots.peek() === undefined) dots.value = data.dots
          error.value = undefined
        } catch (thrown) {
          if (signal.aborted) return
          error.value = StreamBusError.from(thrown)
        }
        await new Promise((resolve) => setTimeout(resolve, refreshMs))
      }
    }
    void read()
    return () => leaving.abort()
  }, [data])
  return { dots: dots.value, error: error.value, data }
}

function NoNumbers({ topic, spanText }: { topic: string; spanText: string }) {
  return (
    <Notice
      title="There are no numbers to draw"
      text={`No record of the last ${spanText} has a number in a field of its JSON value.`}
    >
      <a class="button" href={hrefOf(['topics', topic, 'messages'])}>
        See the records
      </a>
    </Notice>
  )
}

export function Chart({ topic }: { topic: string }) {
  const { query } = address.value
  const [spanKey, spanText, spanMs] = spans.find(([key]) => key === query.get('over')) ?? spans[1]
  const { dots, error, data } = useDots(topic, spanMs)
  const asked = query.get('field')?.replace(/^value\./, '') ?? ''
  const known = useRef<readonly string[]>([])
  const names = useMemo(() => {
    // Keep the fields until the records of the new time span arrive.
    if (dots === undefined) return known.current
    const common = fieldNames(dots)
    return !common.includes(asked) && dots.some(({ numbers }) => asked in numbers) ? [...common, asked] : common
  }, [dots, asked])
  known.current = names
  // Keep the automatically chosen field when new fields appear.
  const likely = useRef<string | undefined>(undefined)
  if (names.length > 0 && !names.includes(likely.current ?? '')) likely.current = likelyField(dots ?? [], names)
  const field = names.includes(asked) ? asked : names.length > 0 ? likely.current : undefined
  const values = useMemo(
    () =>
      (dots ?? []).flatMap(({ timeMs, numbers }): Value[] => {
        const value = field === undefined ? undefined : numbers[field]
        return value === undefined || !Number.isFinite(value) ? [] : [{ timeMs, value }]
      }),
    [dots, field],
  )
  if (error !== undefined && (dots === undefined || isMissingTopic(error)))
    return <TopicError topics={[topic]} error={error} />
  const sorted = values.map(({ value }) => value).sort((a, b) => a - b)
  const at = (share: number) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0
  const { recordsPerDot } = data
  const isWhole = recordsPerDot <= 1
  const higher = { filter: `value.${field} > ${at(1)}`, from: `-${spanKey}` }
  return (
    <>
      <div class="tools">
        <label for="field">Field</label>
        <select
          id="field"
          class="code"
          disabled={names.length === 0}
          onChange={(event) => keep('field', event.currentTarget.value)}
        >
          {names.map((name) => (
            <option key={name} value={`value.${name}`} selected={name === field}>
              value.{name}
            </option>
          ))}
        </select>
        <label for="over">over</label>
        <select id="over" onChange={(event) => keep('over', event.currentTarget.value)}>
          {spans.map(([key, text]) => (
            <option key={key} value={key} selected={key === spanKey}>
              {text}
            </option>
          ))}
        </select>
        {sorted.length > 0 && (
          <p class="facts">
            <span>
              median <b>{numberText(at(0.5))}</b>
            </span>
            <span>
              P99 <b>{numberText(at(0.99))}</b>
            </span>
            <span>
              highest <b>{numberText(at(1))}</b>
            </span>
            {!isWhole && <span>of the records drawn</span>}
          </p>
        )}
      </div>
      {dots === undefined ? (
        <Blank />
      ) : field === undefined ? (
        <NoNumbers topic={topic} spanText={spanText.replace(/^1 /, '')} />
      ) : (
        <>
          <Plot
            values={values}
            scale={scaleOf(sorted)}
            spanMs={spanMs}
            label={`value.${field} of each record; median ${numberText(at(0.5))}`}
          />
          <p class="note foot">
            {isWhole ? 'Each dot is a record' : `One of ${rareText(recordsPerDot)} records is drawn`}; the line is the
            median. Values beyond the scale lie on its edge.{' '}
            {!isWhole && plainField.test(field) && (
              <a href={hrefOf(['topics', topic, 'messages'], higher)}>Search all records for higher values</a>
            )}
          </p>
        </>
      )}
    </>
  )
}
