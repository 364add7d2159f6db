/**
 * The tape at the top of every page: up to an hour of writes (upwards) and reads (downwards) on one scale. Its holes
 * mark minutes, and are punched where an event occurred. A band marks an outage.
 * Runs on: browsers. Touches: nothing.
 */
import { barScale, barsPath, type TimeRange } from '../store/charts.js'
import { brokerFigures, missingBrokers } from '../store/cluster.js'
import { type Series, slotMs, slotOf } from '../store/figures.js'
import { events, figures, figureShown, newestShown, timeHere } from '../store/live.js'
import { Canvas, HourPlot, placeOf, shownRange } from '../parts/plot.js'
import { isPhone } from '../parts/table.js'
import { countOf, rateText, spanText, timeText } from '../words.js'
import { cursorMs, nowMs, pausedAtMs, spanMs, spanName, togglePause } from './clock.js'
import { offlineSinceMs, openSession, session } from './session.js'

const minuteMs = 60_000
const timeStepsMs = [1, 2, 5, 10].map((count) => count * minuteMs)
const maxTimes = 6
/** A time label closer to an edge than this share of the width would be cut off. */
const edgeShare = 0.03
/** Bars stay thin: on a short tape, several show the same sample. */
const barStepsMs = [2000, 4000, 10_000, slotMs, minuteMs]
const maxBars = { phone: 80, wide: 180 }
const holeStepsMs = [5000, 10_000, slotMs, minuteMs]
const maxHoles = 60
/** The pointer selects an event within this share of the width. */
const nearShare = 0.02

const written = figures.series('writtenPerS')
const read = figures.series('readPerS')

/** The events that get a hole. Recoveries don't. */
const marked = () => events.value.filter(({ kind }) => kind !== 'good')

function Holes() {
  const { fromMs, toMs } = shownRange()
  const newestMinute = Math.floor(toMs / minuteMs) * minuteMs
  const holes = new Map<number, string>()
  for (let timeMs = newestMinute; timeMs >= fromMs; timeMs -= minuteMs) holes.set(timeMs, '')
  // A short tape has space for holes between the minutes. If several events share a hole, the worst wins.
  const stepMs = holeStepsMs.find((ms) => ms * maxHoles >= spanMs.value)!
  const inSight = marked().filter(({ timeMs }) => timeMs >= fromMs && timeMs <= toMs)
  for (const kind of ['change', 'warn', 'bad']) {
    for (const event of inSight) {
      if (event.kind === kind) holes.set(Math.floor(event.timeMs / stepMs) * stepMs, `punched ${kind}`)
    }
  }
  return (
    <>
      {Array.from(holes, ([timeMs, look]) => (
        <i key={timeMs} class={`hole ${look}`} style={{ left: placeOf(Math.max(fromMs, timeMs)) }} />
      ))}
    </>
  )
}

function Times() {
  const timeStepMs = timeStepsMs.find((ms) => ms * maxTimes >= spanMs.value)!
  const edgeMs = edgeShare * spanMs.value
  const newestTime = Math.floor(nowMs.value / timeStepMs) * timeStepMs
  return (
    <>
      {Array.from({ length: maxTimes }, (_, index) => newestTime - index * timeStepMs)
        .filter((timeMs) => nowMs.value - timeMs > edgeMs && nowMs.value - timeMs < spanMs.value - edgeMs)
        .map((timeMs) => (
          <time key={timeMs} style={{ left: placeOf(timeMs) }}>
            {timeText(timeMs, 'm')}
          </time>
        ))}
    </>
  )
}

/** Averages a minute's three samples around its middle, because phones only fit one bar per minute. */
function byMinute(series: Series): Series {
  return (timeMs) => {
    const known = [-slotMs, 0, slotMs].map((ms) => series(timeMs + ms)).filter((value) => !Number.isNaN(value))
    return known.reduce((sum, value) => sum + value, 0) / known.length
  }
}

function BarsOfHour() {
  // Read the signal to redraw on every response and as time advances.
  void newestShown.value
  const range = shownRange()
  const stepMs = barStepsMs.find((ms) => ms * maxBars[isPhone() ? 'phone' : 'wide'] >= spanMs.value)!
  const [up, down] = stepMs > slotMs ? [byMinute(written), byMinute(read)] : [written, read]
  const [high = 0, low = 0] = barScale([up, down], range, stepMs)
  // Both series share one scale, so the baseline between them moves.
  const base = high + low === 0 ? 50 : (high / (high + low)) * 100
  return (
    <Canvas>
      <path class="area solid written" d={barsPath(up, range, { stepMs, high, base, height: base * 0.97 })} />
      <path
        class="area solid read"
        d={barsPath(down, range, { stepMs, high: low, base, height: (base - 100) * 0.97 })}
      />
    </Canvas>
  )
}

interface Band extends TimeRange {
  readonly text: string
  readonly duration: string
}

/** Returns the outages in the visible range, in this browser's time. */
function outages(): Band[] {
  const range = shownRange()
  return (brokerFigures.value?.outages ?? []).flatMap((outage) => {
    const [fromMs, toMs] = [timeHere(outage.fromMs), outage.toMs < 0 ? range.toMs : timeHere(outage.toMs)]
    if (toMs <= range.fromMs || fromMs >= range.toMs) return []
    const duration = spanText(toMs - fromMs)
    const text = `${outage.text} for ${duration}`
    return { fromMs: Math.max(fromMs, range.fromMs), toMs: Math.min(toMs, range.toMs), text, duration }
  })
}

/** The share of the tape's width that a band needs to show its full text, or just its duration. */
const bandShares = { phone: { text: 0.6, duration: 0.2 }, wide: { text: 0.25, duration: 0.06 } }

function Outages() {
  const needs = bandShares[isPhone() ? 'phone' : 'wide']
  return (
    <>
      {outages().map(({ fromMs, toMs, text, duration }, index) => {
        const share = (toMs - fromMs) / spanMs.value
        return (
          <i key={index} class="outage" style={{ left: placeOf(fromMs), right: `calc(100% - ${placeOf(toMs)})` }}>
            {share >= needs.duration && <span>{share >= needs.text ? text : duration}</span>}
          </i>
        )
      })}
    </>
  )
}

/** Describes the event at the time under the pointer. */
function Says() {
  const at = cursorMs.value
  if (at === 0) return null
  const distance = ({ timeMs }: { readonly timeMs: number }) => Math.abs(timeMs - at)
  const outage = outages().find(({ fromMs, toMs }) => at >= fromMs && at <= toMs)
  const nearest =
    outage ??
    marked()
      .filter((event) => distance(event) < nearShare * spanMs.value)
      .sort((a, b) => distance(a) - distance(b))[0]
  if (nearest === undefined) return null
  const side = nowMs.value - at > spanMs.value / 2 ? '' : 'left'
  return (
    <p class={`says ${side}`} style={{ '--at': placeOf(at) }}>
      {nearest.text}
    </p>
  )
}

const icons = {
  pause: 'M4 3h3v10H4zM9 3h3v10H9z',
  goOn: 'M4 3l9 5-9 5z',
  again: 'M13 3v4H9l1.500-1.500A3.800 3.800 0 1 0 11.800 8.500h1.700A5.500 5.500 0 1 1 11.700 4.300z',
}

export function Icon({ path }: { path: string }) {
  return (
    <svg viewBox="0 0 16 16" class="icon" aria-hidden="true">
      <path d={path} />
    </svg>
  )
}

function Clock() {
  const [offlineAt, pausedAt, at] = [offlineSinceMs.value, pausedAtMs.value, cursorMs.value]
  const state = offlineAt > 0 ? 'Offline' : at > 0 ? timeText(at) : pausedAt > 0 ? 'Paused' : 'Live'
  const time =
    offlineAt > 0 ? timeText(offlineAt) : at > 0 ? `${spanText(nowMs.value - at)} ago` : timeText(nowMs.value)
  const [icon, text] = pausedAt > 0 ? [icons.goOn, 'Go on'] : [icons.pause, 'Pause']
  return (
    <div class="clock">
      <p>
        <b role="status">{state}</b>
        <span class="faint" aria-hidden="true">
          {time}
        </span>
      </p>
      {offlineAt > 0 ? (
        session.value.kind === 'unreachable' && (
          <button type="button" class="button pause" onClick={() => void openSession()}>
            <Icon path={icons.again} />
            <span>Try now</span>
          </button>
        )
      ) : (
        <button type="button" class="button pause" title="Space" aria-keyshortcuts="Space" onClick={togglePause}>
          <Icon path={icon} />
          <span>{text}</span>
        </button>
      )}
    </div>
  )
}

/** Names the brokers that are missing from the page's totals. Returns an empty string if none is. */
function missingText(): string {
  if (cursorMs.value > 0) {
    const slot = Math.floor(cursorMs.value / slotMs)
    if (brokerFigures.value?.partialSamplesMs.some((endMs) => slotOf(timeHere(endMs)) === slot)) {
      return 'Totals lack a broker'
    }
    if (slot < Math.floor(nowMs.value / slotMs)) return ''
  }
  const [first, ...others] = missingBrokers.value
  if (first === undefined) return ''
  if (others.length > 0) return `Totals without ${countOf(others.length + 1, 'broker')}`
  return `Totals without broker ${first.brokerId}: ${first.missing}`
}

export function Tape() {
  const missing = missingText()
  return (
    <section class="tape" aria-label={spanName.value}>
      <div class="sums">
        <dl class="flows">
          <dt class="written">Written</dt>
          <dd>{rateText(figureShown('writtenPerS'))}</dd>
          <dt class="read">Read</dt>
          <dd>{rateText(figureShown('readPerS'))}</dd>
        </dl>
        {missing !== '' && <p class="warn">{missing}</p>}
      </div>
      <HourPlot isSlider label="Records written, upwards, and read, downwards">
        <Outages />
        <Holes />
        <Times />
        <BarsOfHour />
        <Says />
      </HourPlot>
      <Clock />
    </section>
  )
}
