/**
 * The part of ClusterStatus about the front end and the shards: levels, counters since the start, and histograms. Rates
 * and latencies can be computed from any two responses. docs/reference/protocol.md describes it.
 * Runs on: main. Touches: the metrics of all threads, reading.
 * The response must fit in a protocol string, so its lists are bounded.
 */
import { type MetricName, metricRows, requestKinds, slotsPerLabel } from '#core/threads/metrics/metric-table.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ThreadMetrics } from '#core/threads/metrics/prometheus.js'
import { metricIndex, metricNamesOf } from '#core/threads/metrics/shared-metrics.js'
import type { MainGauges } from './main-gauges.js'
import type { Session } from './session.js'
import type { ShardProxy } from '#core/frontend/shards/shard-proxy.js'

export interface StatusSources {
  readonly threads: readonly ThreadMetrics[]
  readonly proxies: readonly ShardProxy[]
  readonly sessions: ReadonlySet<Session>
  readonly subscriptionCount: number
  readonly waitingRequestBytes: number
  readonly damagedSegments: number
  readonly maxConnections: number
  /** Why the broker is not ready, or undefined if it is. */
  readonly problem: StreamBusError | undefined
  /** Undefined without TLS. */
  readonly tlsExpiresAtMs: number | undefined
  /** Undefined without `kafkaPort`. */
  readonly kafkaAddresses?: readonly string[] | undefined
  readonly gauges: MainGauges
}

/** Scanning more subscriptions would block the main thread for too long. */
const maxSubscriptionsLookedAt = 10_000
const maxPartitionsTold = 400

const counterNames = [
  'streambus_produce_records_total',
  'streambus_produce_bytes_total',
  'streambus_produce_requests_total',
  'streambus_produce_errors_total',
  'streambus_delivered_records_total',
  'streambus_delivered_bytes_total',
  'streambus_deliveries_total',
  'streambus_fetch_records_total',
  'streambus_fetch_bytes_total',
  'streambus_commits_total',
  'streambus_commit_bytes_total',
  'streambus_settled_bytes_total',
  'streambus_connections_opened_total',
  'streambus_connections_refused_total',
  'streambus_throttled_requests_total',
] as const satisfies readonly MetricName[]

const produceKind = requestKinds.indexOf('Produce')

interface HistogramCounts {
  /** Upper bounds, without infinity. */
  readonly bounds: readonly number[]
  /** Not cumulative. The last entry counts the values above all bounds. */
  readonly counts: readonly number[]
  readonly sum: number
}

/** The caller must publish the main thread's own counters first. */
export function statusDocument(sources: StatusSources): Record<string, unknown> {
  const { threads, sessions, subscriptionCount, waitingRequestBytes, damagedSegments, gauges, problem } = sources
  const values = valuesOf(threads)
  const counters: Record<string, number> = {}
  for (const name of counterNames) counters[name] = total(values, name)
  return {
    timeMs: Date.now(),
    problem: problem === undefined ? null : { name: problem.name, message: problem.message, remedy: problem.remedy },
    tlsExpiresAtMs: sources.tlsExpiresAtMs,
    kafkaAddresses: sources.kafkaAddresses,
    ...diskLevelsOf(values),
    maxConnections: sources.maxConnections,
    connections: sessions.size,
    subscriptions: subscriptionCount,
    waitingRequestBytes,
    damagedSegments,
    transactionWaitMs: 1000 * Math.max(0, ...values.map((one) => total([one], 'streambus_transaction_wait_seconds'))),
    main: gauges.recent(),
    shardDetails: shardDetails(values, sources.proxies),
    subscribedPartitions: subscribedPartitions(sessions, subscriptionCount),
    counters,
    histograms: {
      streambus_commit_duration_seconds: histogram(values, 'streambus_commit_duration_seconds'),
      streambus_produce_duration_seconds: histogram(values, 'streambus_request_duration_seconds', produceKind),
      streambus_gc_pause_seconds: histogram(values, 'streambus_gc_pause_seconds'),
    },
  }
}

export interface ThreadValues {
  readonly thread: ThreadMetrics
  readonly slots: Float64Array
}

export function valuesOf(threads: readonly ThreadMetrics[]): ThreadValues[] {
  return threads.map((thread) => ({ thread, slots: Float64Array.from(thread.reader.read()) }))
}

/** Sums a metric over all threads that have it, and over all its labels. */
export function total(values: readonly ThreadValues[], name: MetricName): number {
  let sum = 0
  for (const { thread, slots } of values) {
    if (!metricNamesOf(thread.owner).includes(name)) continue
    const first = metricIndex(thread.owner, name)
    for (let label = 0; label < (metricRows[name].labelValues?.length ?? 1); label++) sum += slots[first + label]!
  }
  return sum
}

/** Sums a histogram over all threads that have it. */
export function histogram(values: readonly ThreadValues[], name: MetricName, label = 0): HistogramCounts {
  const row = metricRows[name]
  const counts = new Array<number>(row.buckets!.length + 1).fill(0)
  let sum = 0
  for (const { thread, slots } of values) {
    if (!metricNamesOf(thread.owner).includes(name)) continue
    const first = metricIndex(thread.owner, name, label)
    for (let bucket = 0; bucket < counts.length; bucket++) counts[bucket]! += slots[first + bucket]!
    sum += slots[first + slotsPerLabel(row) - 1]!
  }
  return { bounds: row.buckets!, counts, sum }
}

export interface DiskLevels {
  readonly diskFreeBytes: number
  /** Writes stop when free space falls below this. */
  readonly diskReserveBytes: number
}

export function diskLevels(threads: readonly ThreadMetrics[]): DiskLevels {
  return diskLevelsOf(valuesOf(threads))
}

/** All shards sample the same disk, at different times. The lowest free space counts. */
export function diskLevelsOf(values: readonly ThreadValues[]): DiskLevels {
  const shards = values.filter(({ thread }) => thread.owner === 'shard')
  const levels = (name: MetricName) => shards.map(({ slots }) => slots[metricIndex('shard', name)]!)
  return {
    diskFreeBytes: Math.min(...levels('streambus_disk_free_bytes')),
    diskReserveBytes: Math.max(...levels('streambus_disk_reserve_bytes')),
  }
}

function shardDetails(values: readonly ThreadValues[], proxies: readonly ShardProxy[]): object[] {
  return values
    .filter(({ thread }) => thread.owner === 'shard')
    .map(({ thread, slots }) => {
      const value = (name: MetricName): number => slots[metricIndex('shard', name)]!
      const proxy = proxies[thread.shard!]!
      return {
        shard: thread.shard,
        partitions: value('streambus_partitions'),
        busyRatio: value('streambus_shard_busy_ratio'),
        producedRecords: value('streambus_produce_records_total'),
        journalUsedBytes: value('streambus_journal_used_bytes'),
        journalCapacityBytes: value('streambus_journal_capacity_bytes'),
        settleLagBytes: value('streambus_settle_lag_bytes'),
        ringUsedBytes: proxy.usedBytes,
        ringCapacityBytes: proxy.capacityBytes,
      }
    })
}

interface SubscribedPartition {
  readonly partitionId: number
  subscriptions: number
  /** The next offset of the subscription that is furthest behind. */
  slowestOffset: number
}

/** Returns undefined if there are too many subscriptions to scan. The field is then omitted. */
function subscribedPartitions(
  sessions: ReadonlySet<Session>,
  subscriptionCount: number,
): readonly SubscribedPartition[] | undefined {
  if (subscriptionCount > maxSubscriptionsLookedAt) return undefined
  const found = new Map<number, SubscribedPartition>()
  for (const session of sessions) {
    for (const { partitionId, nextOffset } of session.subscriptions.values()) {
      const entry = found.get(partitionId)
      if (entry === undefined) {
        if (found.size < maxPartitionsTold) {
          found.set(partitionId, { partitionId, subscriptions: 1, slowestOffset: nextOffset })
        }
        continue
      }
      entry.subscriptions++
      entry.slowestOffset = Math.min(entry.slowestOffset, nextOffset)
    }
  }
  return [...found.values()]
}
