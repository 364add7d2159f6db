/**
 * The Messages page's list, with the newest record at the bottom. It draws only the visible rows, and follows new
 * records only while the user isn't reading.
 * Runs on: browsers. Touches: the scroll position.
 */
import { type Signal, useSignal } from '@preact/signals'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import { offlineSinceMs } from '../frame/session.js'
import { isStill } from '../frame/clock.js'
import { Button } from '../parts/button.js'
import { errorTexts } from '../parts/notice.js'
import { isPhone, rowHeight } from '../parts/table.js'
import { countOf, dayText, exactText, isSameDay, timeText } from '../words.js'
import { cellText, type Column, columnsWithin, fieldsOf, valueLine } from './columns.js'
import { lineOf } from './field-text.js'
import type { Reader } from './reader.js'
import { type Gap, type Line, placeKey, type ShownRecord } from './records.js'
import { PartText } from './value-text.js'

const drawMs = 250
const rowsBeyondSight = 6
const nearEndPx = 8
/** Older records are fetched when the view is within this distance of the first. */
const aheadPx = 1500
/** The character width of the rows' monospaced font. */
const characterPx = 7.25
const gapPx = 16

const gapKeys = new WeakMap<Gap, string>()
let gapCount = 0

function keyOf(line: Line): string {
  if (line.kind === 'record') return `${placeKey(line)} ${line.offset}`
  let key = gapKeys.get(line)
  if (key === undefined) {
    key = `gap ${++gapCount}`
    gapKeys.set(line, key)
  }
  return key
}

const isToday = (timeMs: number) => isSameDay(timeMs, Date.now())

/** Formats a time like 07:46:24.135, with the date if it is not today. */
function recordTime(timeMs: number): string {
  const time = timeText(timeMs, 'ms')
  return isToday(timeMs) ? time : `${dayText(timeMs).replace(/ \d{4}$/, '')} ${time}`.trim()
}

interface RowProps {
  readonly record: ShownRecord
  readonly columns: readonly Column[]
  readonly hasTopics: boolean
  readonly isChosen: boolean
}

function Cells({ record, columns, hasTopics, isChosen }: RowProps) {
  const { topic, partition, offset, timestampMs, key } = record
  const fields = fieldsOf(record)
  const isInColumns = fields !== undefined && columns.some(({ name }) => fields.has(name))
  return (
    <>
      <span role="cell">
        <button type="button" class="plain code" aria-expanded={isChosen}>
          {recordTime(timestampMs)}
        </button>
      </span>
      <span role="cell" class="num low">
        {partition}
      </span>
      <span role="cell" class="num low">
        {exactText(offset)}
      </span>
      <span role="cell" class="key">
        {key !== null && <PartText parts={lineOf(key)} />}
      </span>
      {hasTopics && (
        <span role="cell" class="low">
          {topic}
        </span>
      )}
      <span role="cell" class={isInColumns ? 'short' : 'whole'}>
        <PartText parts={valueLine(record)} />
      </span>
      {isInColumns &&
        columns.map((column) => {
          const field = fields.get(column.name)
          return (
            <span key={column.name} role="cell" class={`low ${column.isNumber ? 'num' : ''}`}>
              {field === undefined ? '' : cellText(field, column)}
            </span>
          )
        })}
    </>
  )
}

/** `read` is undefined if the gap can't be read from here. */
function GapCell({ gap, read }: { gap: Gap; read: (() => Promise<void>) | undefined }) {
  const { count, error } = gap
  return (
    <span role="cell">
      <span>
        {countOf(count, 'record')}{' '}
        {error === undefined
          ? 'left out: they came faster than this page shows them'
          : `can’t be shown: ${errorTexts(error).message}`}
      </span>
      {error === undefined && read !== undefined && (
        <Button look="small" onClick={read}>
          Read them
        </Button>
      )}
    </span>
  )
}

interface RecordListProps {
  readonly reader: Reader
  readonly hasTopics: boolean
  readonly chosen: Signal<ShownRecord | undefined>
  /** Opens a record, or closes the open one, at the user's wish. */
  choose(record: ShownRecord | undefined): void
  /** True if the user has scrolled up, or has the keyboard focus in the rows. */
  readonly isAway: Signal<boolean>
  /** Counts requests to show the newest. */
  readonly toEnd: Signal<number>
}

export function RecordList({ reader, hasTopics, chosen, choose, isAway, toEnd }: RecordListProps) {
  const body = useRef<HTMLDivElement>(null)
  const sight = useSignal({ top: 0, height: 800, width: 1400 })
  // The line that the list initially starts with has number 0.
  const firstNumber = useRef(0)
  const isAtEnd = useRef(!reader.isJump)
  const height = rowHeight()
  const { lines } = reader
  void reader.changes.value

  const look = () => {
    // Ignore events from a list that a new search has just replaced.
    if (body.current === null) return
    const { scrollTop, clientHeight, clientWidth, scrollHeight } = body.current
    isAtEnd.current = scrollHeight - scrollTop - clientHeight < nearEndPx
    const { top, height: tall, width } = sight.peek()
    if (top !== scrollTop || tall !== clientHeight || width !== clientWidth) {
      sight.value = { top: scrollTop, height: clientHeight, width: clientWidth }
    }
    isAway.value = !isAtEnd.current || !reader.isLive.peek() || isWithin()
    if (scrollTop < aheadPx && reader.hasOlder) void reader.readOlder()
    if (scrollHeight - scrollTop - clientHeight < aheadPx) void reader.readNewer()
  }
  const isWithin = () => document.activeElement?.closest('.body') === body.current && isKeyboard()
  const isKeyboard = () => document.activeElement!.matches(':focus-visible')

  useLayoutEffect(() => {
    const element = body.current!
    const added = firstNumber.current - reader.firstNumber
    firstNumber.current = reader.firstNumber
    // Keep the rows that the user is reading in place.
    if (isAtEnd.current && chosen.peek() === undefined && reader.isLive.peek()) element.scrollTop = element.scrollHeight
    else if (added !== 0) element.scrollTop += added * height
    look()
  }, [reader.changes.value, height])
  useLayoutEffect(() => {
    const resizing = new ResizeObserver(() => {
      const element = body.current
      if (element === null) return
      if (isAtEnd.current && chosen.peek() === undefined) element.scrollTop = element.scrollHeight
      look()
    })
    resizing.observe(body.current!)
    return () => resizing.disconnect()
  }, [])
  useLayoutEffect(() => {
    if (toEnd.value === 0) return
    if (isWithin()) (document.activeElement as HTMLElement).blur()
    body.current!.scrollTop = body.current!.scrollHeight
    look()
  }, [toEnd.value])
  useEffect(() => {
    const { wanted } = reader
    if (!reader.isReady.value || wanted === undefined) return
    const index = lines.findIndex((line) => keyOf(line) === keyOf(wanted))
    // A search may not have reached it yet.
    if (index >= 0) body.current!.scrollTop = Math.max(0, index - 3) * height
    chosen.value = wanted
  }, [reader.isReady.value])
  useEffect(() => {
    const drawing = setInterval(() => {
      if (document.hidden) return
      const isReading = isAway.peek() || chosen.peek() !== undefined || isStill.peek() || offlineSinceMs.peek() > 0
      reader.tick(isReading)
    }, drawMs)
    return () => clearInterval(drawing)
  }, [reader])

  const { top, height: tall, width } = sight.value
  const first = Math.max(0, Math.floor(top / height) - rowsBeyondSight)
  const end = Math.min(lines.length, Math.ceil((top + tall) / height) + rowsBeyondSight)
  const shown = lines.slice(first, end)
  const widths = widthsOf(reader, shown, hasTopics)
  const left = width - 2 * 24 - widths.fixed.reduce((sum, one) => sum + one + gapPx, 0)
  const columns = isPhone() ? [] : columnsWithin(reader.columns.list, left / characterPx)
  const fields = columns.map((column, index) => {
    if (index < columns.length - 1) return `${column.width + 1}ch`
    // The last column takes the remaining width, but a number stays beside its neighbour.
    return column.isNumber ? `${column.width + 1}ch minmax(0, 1fr)` : 'minmax(0, 1fr)'
  })
  const fixed = widths.fixed.map((one) => `${Math.ceil(one)}px`)
  const template = [...fixed, ...(fields.length > 0 ? fields : ['minmax(0, 1fr)'])].join(' ')
  return (
    <div class="list messages" role="table" aria-label="Messages" style={{ '--paper-columns': template }}>
      <div role="rowgroup">
        <div role="row" class="row head">
          <span role="columnheader">Time</span>
          <span role="columnheader" class="num low">
            Part.
          </span>
          <span role="columnheader" class="num low">
            Offset
          </span>
          <span role="columnheader">Key</span>
          {hasTopics && (
            <span role="columnheader" class="low">
              Topic
            </span>
          )}
          {columns.length === 0 && <span role="columnheader">Value</span>}
          {columns.map(({ name, isNumber }) => (
            <span key={name} role="columnheader" class={`code low ${isNumber ? 'num' : ''}`}>
              {name}
            </span>
          ))}
        </div>
      </div>
      <div
        role="rowgroup"
        class="body"
        ref={body}
        onScroll={look}
        onFocusOut={() => setTimeout(look)}
        onKeyDown={(event) => {
          // A second Esc, after the one that closes the pane, leaves the rows.
          if (event.key === 'Escape' && chosen.peek() === undefined) (document.activeElement as HTMLElement).blur()
        }}
      >
        <div class="space" role="presentation" style={{ height: `${lines.length * height}px` }}>
          {shown.map((line, index) => {
            const place = { transform: `translateY(${(first + index) * height}px)` }
            if (line.kind === 'gap') {
              return (
                <div key={keyOf(line)} role="row" class="row gap" style={place}>
                  <GapCell gap={line} read={reader.isFiltered ? undefined : () => reader.readGap(line)} />
                </div>
              )
            }
            const isChosen = chosen.value !== undefined && keyOf(line) === keyOf(chosen.value)
            return (
              <div
                key={keyOf(line)}
                role="row"
                class={`row ${isChosen ? 'chosen' : ''}`}
                style={place}
                onClick={() => choose(isChosen ? undefined : line)}
                onFocusIn={() => {
                  if (!isKeyboard()) return
                  isAway.value = true
                  // The arrow keys move the open pane from record to record.
                  if (chosen.peek() !== undefined) choose(line)
                }}
              >
                <Cells record={line} columns={columns} hasTopics={hasTopics} isChosen={isChosen} />
              </div>
            )
          })}
        </div>
      </div>
    </div>
  )
}

/** Returns the widths of the columns before the fields, in px. */
function widthsOf({ columns }: Reader, shown: readonly Line[], hasTopics: boolean): { readonly fixed: number[] } {
  const records = shown.filter((line) => line.kind === 'record')
  const time = records.some(({ timestampMs }) => !isToday(timestampMs)) ? 140 : 92
  if (isPhone()) return { fixed: [time] }
  const widest = (text: (record: ShownRecord) => string) =>
    records.reduce((most, record) => Math.max(most, text(record).length), 0) * characterPx
  const offset = Math.max(
    78,
    widest((record) => exactText(record.offset)),
  )
  const fixed = [time, 36, offset, Math.max(62, columns.keyWidth * characterPx)]
  return {
    fixed: hasTopics
      ? [
          ...fixed,
          Math.min(
            200,
            Math.max(
              92,
              widest((record) => record.topic),
            ),
          ),
        ]
      : fixed,
  }
}
