/**
 * The Overview's charts: traffic and latency first, then the broker's internals.
 * Runs on: browsers. Touches: nothing.
 */
import { cursorMs } from '../frame/clock.js'
import { Panel } from '../parts/plot.js'
import { Gauge, Table } from '../parts/table.js'
import { brokerFigures } from '../store/cluster.js'
import type { Figure } from '../store/figures.js'
import { figures, figureShown, newestShown } from '../store/live.js'
import { exactText, latencyText, percentText, rateText, sizeText, thin } from '../words.js'

/** A share below this is insignificant. */
const minShare = 0.02

const of = (figure: Figure) => ({ value: figureShown(figure), series: figures.series(figure) })
/** Round values need no more digits. */
const roundMs = (ms: number) => `${ms < 1 ? Number(ms.toPrecision(1)) : exactText(ms)}${thin}ms`
const roundRate = (rate: number) => `${rate < 1 ? Number(rate.toPrecision(1)) : exactText(rate)}/s`
const roundShare = (share: number) => `${exactText(share * 100)}${thin}%`

function bytesOf(figure: Figure): string {
  const bytes = figureShown(figure)
  return Number.isNaN(bytes) ? '' : `${sizeText(bytes)}/s`
}

function Latency({ label, metric, p99, p50 }: { label: string; metric: string; p99: Figure; p50: Figure }) {
  const median = figureShown(p50)
  const note = Number.isNaN(median) ? '' : `P50 ${latencyText(median)}`
  return <Panel {...{ label, metric, note, ...of(p99) }} area={figures.series(p50)} words={latencyText} top={roundMs} />
}

export function Traffic() {
  void newestShown.value
  const rates = { words: rateText, top: roundRate }
  return (
    <section class="panels" aria-label="Traffic">
      <Panel
        label="Written"
        metric="streambus_produce_records_total"
        tone="written"
        note={bytesOf('writtenBytesPerS')}
        {...of('writtenPerS')}
        {...rates}
      />
      <Panel
        label="Read"
        metric="streambus_delivered_records_total"
        tone="read"
        note={bytesOf('readBytesPerS')}
        {...of('readPerS')}
        {...rates}
      />
      <Latency
        label="Produce, P99"
        metric='streambus_request_duration_seconds{kind="Produce"}'
        p99="produceP99Ms"
        p50="produceP50Ms"
      />
      <Panel
        label="Connections"
        metric="streambus_connections"
        {...of('connections')}
        words={exactText}
        top={exactText}
      />
    </section>
  )
}

function Shards() {
  const newest = newestShown.value?.shards ?? []
  const shown = cursorMs.value > 0 ? figures.sampleAt(cursorMs.value)?.shards : newest
  const ownId = brokerFigures.value?.brokerId
  return (
    <div class="shards">
      <Table
        label="Shards"
        columns={[[ownId === undefined ? 'Shard' : `Shard of broker ${ownId}`], ['Busy', 'num'], ['Journal', 'num']]}
        rows={newest.map((_, index) => [
          String(index),
          <Gauge key="" share={shown?.[index]?.busyShare ?? Number.NaN} isLoad />,
          <Gauge key="" share={shown?.[index]?.journalShare ?? Number.NaN} isLoad />,
        ])}
      />
    </div>
  )
}

export function Inside() {
  void newestShown.value
  const shares = { words: percentText, top: roundShare, minHigh: minShare }
  return (
    <section class="inside">
      {brokerFigures.value === undefined ? (
        <h2>Inside the broker</h2>
      ) : (
        <h2>
          Inside the brokers <span class="faint">rings and threads of the one that is worst off</span>
        </h2>
      )}
      <div class="panels small">
        <Latency
          label="Synced write, P99"
          metric="streambus_commit_duration_seconds"
          p99="commitP99Ms"
          p50="commitP50Ms"
        />
        <Panel label="Request rings in use" metric="streambus_ring_used_bytes" {...of('ringShare')} {...shares} />
        <Panel
          label="Main thread late, P99"
          metric="streambus_event_loop_delay_seconds"
          {...of('lateP99Ms')}
          words={latencyText}
          top={roundMs}
        />
        <Panel label="Garbage collection" metric="streambus_gc_pause_seconds" {...of('collectionShare')} {...shares} />
      </div>
      <Shards />
    </section>
  )
}
