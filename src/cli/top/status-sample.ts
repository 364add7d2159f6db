/**
 * The ClusterStatus document as `top` uses it. Missing or mistyped fields become NaN or empty.
 * Runs on: main. Touches: nothing.
 */
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { type Histogram, noHistogram } from '#core/threads/metrics/histogram.js'
import { printable } from '#src/terminal/text-width.js'
import type { AccountUsage } from '#core/frontend/quotas/account-usage.js'

export interface ShardSample {
  readonly shard: number
  readonly partitions: number
  readonly busyRatio: number
  readonly producedRecords: number
  readonly journalUsedBytes: number
  readonly journalCapacityBytes: number
  readonly settleLagBytes: number
}

export interface StatusSample {
  readonly version: string
  readonly node: string
  readonly frontEnd: string
  readonly brokerId: number
  readonly cluster: ClusterDocument | undefined
  readonly pid: number
  readonly uptimeMs: number
  /** The broker's clock for rates, which restarts with the broker. */
  readonly atMs: number
  readonly cpuSeconds: number
  readonly eventLoopDelayP99Ms: number
  readonly eventLoopDelayMaxMs: number
  readonly eventLoopUtilisation: number
  readonly residentBytes: number
  readonly connections: number
  readonly subscriptions: number
  readonly waitingRequestBytes: number
  readonly topics: number
  readonly partitions: number
  readonly shards: readonly ShardSample[]
  readonly accounts: readonly AccountUsage[]
  /** Keyed by partition id. Undefined if there are too many subscriptions for the broker to report. */
  readonly subscribed:
    | ReadonlyMap<number, { readonly subscriptions: number; readonly slowestOffset: number }>
    | undefined
  counter(name: string): number
  histogram(name: string): Histogram
}

type Json = Readonly<Record<string, unknown>>

export function readStatus(document: Json): StatusSample {
  const main = objectAt(document, 'main')
  const counters = objectAt(document, 'counters')
  const histograms = objectAt(document, 'histograms')
  return {
    version: textAt(document, 'version'),
    node: textAt(document, 'node'),
    frontEnd: textAt(document, 'frontEnd'),
    brokerId: numberAt(document, 'brokerId'),
    cluster: clusterOf(document),
    pid: numberAt(document, 'pid'),
    uptimeMs: numberAt(document, 'uptimeMs'),
    atMs: numberAt(main, 'atMs'),
    cpuSeconds: numberAt(main, 'cpuSeconds'),
    eventLoopDelayP99Ms: numberAt(main, 'eventLoopDelayP99Ms'),
    eventLoopDelayMaxMs: numberAt(main, 'eventLoopDelayMaxMs'),
    eventLoopUtilisation: numberAt(main, 'eventLoopUtilisation'),
    residentBytes: numberAt(document, 'residentBytes'),
    connections: numberAt(document, 'connections'),
    subscriptions: numberAt(document, 'subscriptions'),
    waitingRequestBytes: numberAt(document, 'waitingRequestBytes'),
    topics: numberAt(document, 'topics'),
    partitions: numberAt(document, 'partitions'),
    shards: listAt(document, 'shardDetails').map(readShard),
    accounts: listAt(document, 'accounts').map(readAccount),
    subscribed: readSubscribed(document['subscribedPartitions']),
    counter: (name) => numberAt(counters, name),
    histogram: (name) => readHistogram(objectAt(histograms, name)),
  }
}

/** Returns undefined for a standalone broker. */
export function clusterOf(document: Json): ClusterDocument | undefined {
  const cluster = objectAt(document, 'cluster')
  const isThere = ['brokers', 'sets', 'problems'].every((key) => Array.isArray(cluster[key]))
  // These lists have the fields that `top` needs.
  return isThere ? (cluster as unknown as ClusterDocument) : undefined
}

function readShard(shard: Json): ShardSample {
  return {
    shard: numberAt(shard, 'shard'),
    partitions: numberAt(shard, 'partitions'),
    busyRatio: numberAt(shard, 'busyRatio'),
    producedRecords: numberAt(shard, 'producedRecords'),
    journalUsedBytes: numberAt(shard, 'journalUsedBytes'),
    journalCapacityBytes: numberAt(shard, 'journalCapacityBytes'),
    settleLagBytes: numberAt(shard, 'settleLagBytes'),
  }
}

function readAccount(account: Json): AccountUsage {
  const waits = objectAt(account, 'waitShares')
  return {
    name: textAt(account, 'name'),
    timeShare: numberAt(account, 'timeShare'),
    receivedBytesPerSecond: numberAt(account, 'receivedBytesPerSecond'),
    sentBytesPerSecond: numberAt(account, 'sentBytesPerSecond'),
    waitShares: Object.fromEntries(Object.keys(waits).map((gate) => [gate, numberAt(waits, gate)])),
  }
}

function readSubscribed(list: unknown): StatusSample['subscribed'] {
  if (!Array.isArray(list)) return undefined
  return new Map(
    list.filter(isObject).map((entry) => {
      const [subscriptions, slowestOffset] = [numberAt(entry, 'subscriptions'), numberAt(entry, 'slowestOffset')]
      return [numberAt(entry, 'partitionId'), { subscriptions, slowestOffset }]
    }),
  )
}

function readHistogram(histogram: Json): Histogram {
  const [bounds, counts] = [numbersAt(histogram, 'bounds'), numbersAt(histogram, 'counts')]
  if (counts.length !== bounds.length + 1) return noHistogram
  return { bounds, counts, sum: numberAt(histogram, 'sum') }
}

function isObject(value: unknown): value is Json {
  return typeof value === 'object' && value !== null
}

export function objectAt(object: Json, key: string): Json {
  const value = object[key]
  return isObject(value) ? value : {}
}

export function listAt(object: Json, key: string): Json[] {
  const value = object[key]
  return Array.isArray(value) ? value.filter(isObject) : []
}

function numbersAt(object: Json, key: string): number[] {
  const value = object[key]
  return Array.isArray(value) && value.every((one) => typeof one === 'number') ? value : []
}

export function numberAt(object: Json, key: string): number {
  const value = object[key]
  return typeof value === 'number' ? value : Number.NaN
}

export function textAt(object: Json, key: string): string {
  const value = object[key]
  return typeof value === 'string' ? printable(value.slice(0, 100)) : '?'
}
