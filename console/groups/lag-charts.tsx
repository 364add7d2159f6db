/**
 * Charts a group's lag in time and in records, from the broker's history and the page's own readings, with a
 * projection.
 * Runs on: browsers. Touches: the broker.
 */
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { LagReading } from '#core/client/lag-track.js'
import { Api, readGetGroupHistoryResponse, writeGetGroupHistoryRequest } from '#core/wire/protocol/codecs.generated.js'
import type { Client } from '#src/client/exports.js'
import { nowMs } from '../frame/clock.js'
import { Canvas } from '../parts/plot.js'
import { useAnswer } from '../store/answer.js'
import { ask } from '../store/broker.js'
import { highestOf, linePath } from '../store/charts.js'
import type { Series } from '../store/figures.js'
import { timeHere } from '../store/live.js'
import { countText, none, spanText } from '../words.js'
import { joinReadings, roundCount, roundSpan, seriesThrough } from './lag-series.js'
import { behindText, type LagTrack } from './lag.js'

const historyRefreshMs = 20_000
const minuteMs = 60_000
/** The chart shows the shortest span that holds all readings, plus a fifth of it for the projection. */
const pastsMs = [5, 15, 30, 60].map((minutes) => minutes * minuteMs)
const partCount = 5
const stepCount = 200

async function historyOf(client: Client, group: string, signal: AbortSignal): Promise<LagReading[]> {
  const write = (writer: ByteWriter) => writeGetGroupHistoryRequest(writer, { group })
  const past = await ask(client, Api.GetGroupHistory, write, readGetGroupHistoryResponse, signal)
  return past.timesMs.map((timeMs, index) => ({
    timeMs: timeHere(timeMs),
    behindMs: past.lagMs[index]!,
    behindRecords: past.lagRecords[index]!,
  }))
}

interface ChartProps {
  readonly name: string
  readonly value: string
  readonly pastMs: number
  readonly past: Series
  /** The projection if the trend holds. */
  readonly coming?: Series
  /** Returns the top of the scale for the highest value. */
  round(highest: number): number
  text(value: number): string
}

function Chart({ name, value, pastMs, past, coming, round, text }: ChartProps) {
  const aheadMs = pastMs / partCount
  const range = { fromMs: nowMs.value - pastMs, toMs: nowMs.value + aheadMs }
  const stepMs = pastMs / stepCount
  const scale = { low: 0, high: round(highestOf(past, range, stepMs)) }
  const within: Series = (timeMs) => {
    const expected = coming?.(timeMs) ?? Number.NaN
    return expected < 0 || expected > scale.high ? Number.NaN : expected
  }
  const at = (parts: number) => ({ left: `${((parts / (partCount + 1)) * 100).toFixed(2)}%` })
  return (
    <div>
      <h2>
        {name} <span>{value}</span>
      </h2>
      <div class="figure">
        <div class="scale" aria-hidden="true">
          <span>{text(scale.high)}</span>
          <span>{text(scale.high / 2)}</span>
          <span>0</span>
        </div>
        <div class="plot mid" role="img" aria-label={`${name}, in the last ${spanText(pastMs)}`}>
          <div class="rules">
            <i />
            <i />
          </div>
          <Canvas>
            <path class="area" d={linePath(past, range, stepMs, scale, true)} />
            <path class="line strong" d={linePath(past, range, stepMs, scale)} />
            <path class="line coming" d={linePath(within, range, stepMs, scale)} />
          </Canvas>
          <i class="nowline" style={at(partCount)} />
        </div>
        <div class="ticks" aria-hidden="true">
          {[0, 1, 2, 3, 4].map((parts) => (
            <span key={parts} style={at(parts)}>
              −{spanText(pastMs - parts * aheadMs)}
            </span>
          ))}
          <span style={at(partCount)}>now</span>
        </div>
      </div>
    </div>
  )
}

interface LagChartsProps {
  readonly group: string
  readonly track: LagTrack
  readonly partitionCount: number
  /** The current lag, or undefined if it is unknown. */
  readonly last: LagReading | undefined
}

export function LagCharts({ group, track, partitionCount, last }: LagChartsProps) {
  const kept = useAnswer((client, signal) => historyOf(client, group, signal), group, historyRefreshMs)
  const readings = joinReadings(kept.answer.value.value ?? [], track.all)
  const toMs = nowMs.value
  const seenMs = toMs - (readings[0]?.timeMs ?? toMs)
  const pastMs = pastsMs.find((ms) => ms >= seenMs) ?? pastsMs.at(-1)!
  const { trend } = track
  const pastOf = (field: 'behindMs' | 'behindRecords'): Series => {
    const through = seriesThrough(readings, field, partitionCount)
    // The newest reading is a second or two old, so extend it to the present.
    return (timeMs) => (timeMs > toMs ? Number.NaN : last && timeMs > last.timeMs ? last[field] : through(timeMs))
  }
  const coming: Series = (timeMs) =>
    last === undefined || trend === undefined || last.behindMs === 0 || timeMs < toMs
      ? Number.NaN
      : last.behindMs + trend.slope * (timeMs - last.timeMs)
  return (
    <section class="lags">
      <Chart
        name="Time behind"
        value={last === undefined ? none : last.behindMs === 0 ? '0' : spanText(last.behindMs)}
        {...{ pastMs, coming, past: pastOf('behindMs'), round: roundSpan, text: spanText }}
      />
      <Chart
        name="Records behind"
        value={last === undefined ? none : behindText(last)}
        {...{ pastMs, past: pastOf('behindRecords'), round: roundCount, text: countText }}
      />
    </section>
  )
}
