/**
 * Samples the broker's statistics: turns what the threads counted between two readings into rates, shares and
 * percentiles.
 * Runs on: main. Touches: the metrics of all threads (reads), a monitor of main's event loop.
 */
import type { BrokerSample } from '#core/frontend/figures/add-samples.js'
import type { ShardProxy } from '#core/frontend/shards/shard-proxy.js'
import { countsBetween, type Histogram, percentileMs } from '#core/threads/metrics/histogram.js'
import { type MetricName, requestKinds } from '#core/threads/metrics/metric-table.js'
import type { ThreadMetrics } from '#core/threads/metrics/prometheus.js'
import { metricIndex } from '#core/threads/metrics/shared-metrics.js'
import type { ShardSample } from '#core/wire/protocol/codecs.generated.js'
import { eventLoop } from './event-loop.js'
import { LoopDelay } from './loop-delay.js'
import type { MainGauges } from './main-gauges.js'
import { diskLevelsOf, histogram, type ThreadValues, total, valuesOf } from './status-document.js'

export interface SamplerSources {
  readonly threads: () => readonly ThreadMetrics[]
  readonly proxies: readonly ShardProxy[]
  readonly gauges: MainGauges
  readonly connectionCount: () => number
  /** Counts the batches of every protocol. */
  readonly refusedWriteCount: () => number
  /** Publishes main's own counters. */
  readonly publish: () => void
  readonly nowMs: () => number
}

/** A snapshot of all cumulative counters. */
interface Reading {
  readonly atMs: number
  readonly values: readonly ThreadValues[]
  readonly written: number
  readonly writtenBytes: number
  readonly read: number
  readonly readBytes: number
  readonly refused: number
  readonly refusedBatches: number
  readonly produce: Histogram
  readonly commit: Histogram
  readonly collectionSeconds: number
  readonly cpuSeconds: number
}

const produceKind = requestKinds.indexOf('Produce')
const minSpanMs = 900
/** Over one second, the rate of a producer that sends in bursts is off by a fifth, and disagrees with its topic's. */
const maxSpanMs = 3500

export class BrokerSampler {
  private readonly sources: SamplerSources
  private readonly delay = new LoopDelay()
  /** The readings at the last history sample and at the one before it. */
  private sampled: Reading
  private sampledBefore: Reading
  /** The reading at the last live request, and those just before it, oldest first. */
  private looked: Reading
  private recent: Reading[] = []
  private latest: BrokerSample | undefined
  /** The slowest commit of the last sample, as the upper bound of its bucket. 0 if there was no commit. */
  slowestCommitMs = 0

  constructor(sources: SamplerSources) {
    this.sources = sources
    this.sampled = this.sampledBefore = this.looked = this.read()
  }

  start(): void {
    this.delay.enable()
  }

  stop(): void {
    this.delay.disable()
  }

  /** Returns the statistics since the last sample. */
  take(): BrokerSample {
    const reading = this.read()
    const sample = this.between(this.sampled, reading, this.delay.percentileMs(99))
    this.delay.reset()
    this.slowestCommitMs = slowestMs(countsBetween(this.sampled.commit, reading.commit))
    this.sampledBefore = this.sampled
    this.sampled = reading
    return sample
  }

  /** Returns the statistics of the last few seconds. They are read at most once a second, and shared by all callers. */
  now(): BrokerSample {
    if (this.latest !== undefined && this.sources.nowMs() - this.looked.atMs < minSpanMs) return this.latest
    const reading = this.read()
    // Threads publish their counts ten times a second, so a rate over a short span would be wrong.
    const sampled = reading.atMs - this.sampled.atMs < minSpanMs ? this.sampledBefore : this.sampled
    // If there has been no live request for a while, the history sample is more recent.
    const last = this.looked.atMs < sampled.atMs ? sampled : this.looked
    this.recent = this.recent.filter(({ atMs }) => reading.atMs - atMs < maxSpanMs)
    const before = this.recent[0] ?? last
    this.recent.push(reading)
    this.latest = this.between(before, reading, this.sources.gauges.recent().eventLoopDelayP99Ms)
    this.looked = reading
    return this.latest
  }

  private read(): Reading {
    const { threads, publish } = this.sources
    publish()
    const values = valuesOf(threads())
    const sum = (name: MetricName): number => total(values, name)
    const { user, system } = process.cpuUsage()
    const main = values.find(({ thread }) => thread.owner === 'main')!
    return {
      atMs: this.sources.nowMs(),
      values,
      written: sum('streambus_produce_records_total'),
      writtenBytes: sum('streambus_produce_bytes_total'),
      read: sum('streambus_delivered_records_total') + sum('streambus_fetch_records_total'),
      readBytes: sum('streambus_delivered_bytes_total') + sum('streambus_fetch_bytes_total'),
      refused: main.slots[metricIndex('main', 'streambus_request_errors_total', produceKind)]!,
      refusedBatches: this.sources.refusedWriteCount(),
      produce: histogram(values, 'streambus_request_duration_seconds', produceKind),
      commit: histogram(values, 'streambus_commit_duration_seconds'),
      collectionSeconds: histogram([main], 'streambus_gc_pause_seconds').sum,
      cpuSeconds: (user + system) / 1e6,
    }
  }

  private between(before: Reading, after: Reading, lateP99Ms: number): BrokerSample {
    const spanMs = Math.max(1, Math.round(after.atMs - before.atMs))
    const perS = (from: number, to: number): number => (Math.max(0, to - from) * 1000) / spanMs
    const produce = countsBetween(before.produce, after.produce)
    const commit = countsBetween(before.commit, after.commit)
    const rings = this.sources.proxies.map(({ usedBytes, capacityBytes }) => usedBytes / capacityBytes)
    return {
      timeMs: Math.round(eventLoop.timeMs()),
      spanMs,
      writtenPerS: perS(before.written, after.written),
      writtenBytesPerS: perS(before.writtenBytes, after.writtenBytes),
      readPerS: perS(before.read, after.read),
      readBytesPerS: perS(before.readBytes, after.readBytes),
      // The two overlap. Only the first has WebSocket requests that fail before they yield a batch.
      refused: Math.max(after.refused - before.refused, after.refusedBatches - before.refusedBatches),
      produceP50Ms: known(percentileMs(produce, 50)),
      produceP99Ms: known(percentileMs(produce, 99)),
      commitP50Ms: known(percentileMs(commit, 50)),
      commitP99Ms: known(percentileMs(commit, 99)),
      produce,
      commit,
      connections: this.sources.connectionCount() + total(after.values, 'streambus_kafka_connections'),
      ringShare: Math.max(0, ...rings),
      lateP99Ms,
      collectionShare: perS(before.collectionSeconds, after.collectionSeconds),
      cpuShare: perS(before.cpuSeconds, after.cpuSeconds),
      residentBytes: process.memoryUsage.rss(),
      diskFreeBytes: diskLevelsOf(after.values).diskFreeBytes,
      shards: after.values.filter(({ thread }) => thread.owner === 'shard').map(shardSample),
    }
  }
}

function shardSample({ slots }: ThreadValues): ShardSample {
  const value = (name: MetricName): number => slots[metricIndex('shard', name)]!
  return {
    busyShare: value('streambus_shard_busy_ratio'),
    journalShare: value('streambus_journal_used_bytes') / Math.max(1, value('streambus_journal_capacity_bytes')),
  }
}

function slowestMs({ bounds, counts }: Histogram): number {
  for (let bucket = counts.length - 1; bucket >= 0; bucket--) {
    if (counts[bucket]! > 0) return bounds[Math.min(bucket, bounds.length - 1)]! * 1000
  }
  return 0
}

/** Returns -1 if nothing was counted. */
function known(ms: number): number {
  return Number.isNaN(ms) ? -1 : ms
}
