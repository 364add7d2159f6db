/**
 * The options of a load, as given by users and profiles, with their validation and defaults.
 * Runs on: main. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { codecNames } from '#core/storage/log/record-batch.js'
import type { CodecName } from '#src/client/index.js'
import type { Load } from './run-result.js'
import { ValueSizes } from './value-sizes.js'

/** All but `kind` have defaults, those of `streambus bench`. */
export interface LoadOptions {
  readonly kind: Load['kind']
  /** The name of the result row; derived from the other options if absent. */
  readonly name?: string | undefined
  /**
   * Default bench-P for P partitions. Several topics are named NAME-0, NAME-1 and so on. Missing topics are created.
   */
  readonly topic?: string | undefined
  /** Default 1. */
  readonly topics?: number | undefined
  /** Partitions per created topic, default 1. */
  readonly partitions?: number | undefined
  /** The flush mode of created topics: commit (default), interval or os. */
  readonly flush?: string | undefined
  /** Deletes the topics that the run created, default false. */
  readonly deleteTopics?: boolean | undefined
  /** Default 1; connections are spread over them. */
  readonly threads?: number | undefined
  /**
   * Producer connections, or reader connections for `consume` and `fanout`; default one per thread. `e2e` adds as many
   * readers.
   */
  readonly connections?: number | undefined
  /** The size of values: 100 (default), a range such as 50..200, or weighted sizes such as 100:0.9,1000:0.1. */
  readonly recordBytes?: number | string | undefined
  /** The number of keys, used round-robin, that decide the partitions; default none. */
  readonly keys?: number | undefined
  /** Default 256 KiB. */
  readonly batchBytes?: number | undefined
  /** Default 1. */
  readonly lingerMs?: number | undefined
  /** Default none. With any other codec, values are words instead of random bytes. */
  readonly compression?: string | undefined
  /** Records per second over all connections, as an open loop. Default unlimited, or 1000 for `e2e` and `fanout`. */
  readonly rate?: number | undefined
  /** Records fall due together in steps of this many milliseconds, default 1. */
  readonly stepMs?: number | undefined
  /** For `e2e`: send each record only after the previous one was delivered. */
  readonly oneAtATime?: boolean | undefined
  /** For `fanout`, default 10. */
  readonly subscribers?: number | undefined
  /** For `consume`: decode every record instead of handling whole batches. */
  readonly decode?: boolean | undefined
  /** For `consume`: first fill each topic up to this many records. */
  readonly fill?: number | undefined
  /** Default 10. */
  readonly seconds?: number | undefined
  /** Seconds of the same load to run before measuring; default 0. */
  readonly warmUpSeconds?: number | undefined
  /** Reads back every acknowledged offset afterwards, default true. */
  readonly verify?: boolean | undefined
  /**
   * The run is void if the P99 of its own lateness exceeds this. Default: 1 or half the measured P99, whichever is
   * larger.
   */
  readonly maxLatenessMs?: number | undefined
  /** Polls the broker's metrics every second, default true. */
  readonly brokerMetrics?: boolean | undefined
}

/** The options with defaults applied and validated. Load threads receive this. */
export interface LoadPlan {
  readonly kind: Load['kind']
  readonly name: string
  readonly topicNames: readonly string[]
  readonly partitions: number
  readonly flush: string
  readonly deleteTopics: boolean
  readonly threads: number
  readonly connections: number
  readonly recordBytes: number | string
  readonly keys: number
  readonly batchBytes: number
  readonly lingerMs: number
  readonly compression: CodecName
  readonly rate: number | undefined
  readonly stepMs: number
  readonly oneAtATime: boolean
  readonly subscribers: number
  readonly decode: boolean
  readonly fill: number
  readonly seconds: number
  readonly warmUpSeconds: number
  readonly verify: boolean
  readonly maxLatenessMs: number | undefined
  readonly brokerMetrics: boolean
}

const defaultRate = 1000
const maxThreads = 64
const maxConnections = 10_000
const maxSubscribers = 100_000
const maxPartitions = 10_000

/** Throws USAGE for invalid options. */
export function planOf(options: LoadOptions): LoadPlan {
  const { kind, keys = 0, fill = 0, oneAtATime = false, verify = true, decode = false } = options
  const threads = whole('threads', options.threads ?? 1, 1, maxThreads)
  const partitions = whole('partitions', options.partitions ?? 1, 1, maxPartitions)
  const topics = whole('topics', options.topics ?? 1, 1, maxPartitions)
  const topic = options.topic ?? `bench-${partitions}`
  const isPaced = kind === 'e2e' || kind === 'fanout'
  const rate = options.rate ?? (isPaced && !oneAtATime ? defaultRate : undefined)
  if (oneAtATime && kind !== 'e2e') throw usage('--one-at-a-time is for e2e alone', 'Leave it out.')
  if (oneAtATime && (threads > 1 || (options.connections ?? 1) > 1)) {
    throw usage('--one-at-a-time has one thread and one connection', 'Leave --threads and --connections out.')
  }
  if (kind === 'replay' && rate !== undefined) throw usage('--replay is flat out', 'Leave --rate out.')
  if (kind === 'replay' && keys !== 0) throw usage('--replay sends no keys', 'Leave --keys or --replay out.')
  if (oneAtATime && options.rate !== undefined) {
    throw usage('--rate and --one-at-a-time contradict each other', 'Leave one of them out.')
  }
  const givenBytes = options.recordBytes ?? 100
  ValueSizes.parse(givenBytes)
  // Report a single size as a number, even if it was given as a string.
  const recordBytes = Number.isFinite(Number(givenBytes)) ? Number(givenBytes) : givenBytes
  const plan = {
    kind,
    topicNames: topics === 1 ? [topic] : Array.from({ length: topics }, (_, index) => `${topic}-${index}`),
    partitions,
    flush: options.flush ?? 'commit',
    deleteTopics: options.deleteTopics ?? false,
    threads,
    connections: whole('connections', options.connections ?? threads, threads, maxConnections),
    recordBytes,
    keys: whole('keys', keys, 0, 10_000_000),
    batchBytes: options.batchBytes ?? 262_144,
    lingerMs: options.lingerMs ?? (oneAtATime ? 0 : 1),
    compression: codecOf(options.compression ?? 'none'),
    rate: rate === undefined ? undefined : inRange('rate', rate, 0.001, 1e9),
    stepMs: inRange('step', options.stepMs ?? 1, 0.05, 1000),
    oneAtATime,
    subscribers: whole('subscribers', options.subscribers ?? 10, 1, maxSubscribers),
    decode,
    fill: whole('fill', fill, 0, 1e10),
    seconds: inRange('seconds', options.seconds ?? 10, 0.001, 1e6),
    warmUpSeconds: inRange('warm-up', options.warmUpSeconds ?? 0, 0, 1e6),
    verify,
    maxLatenessMs: options.maxLatenessMs,
    brokerMetrics: options.brokerMetrics ?? true,
  }
  return { name: options.name ?? nameOf(plan), ...plan }
}

function nameOf(plan: Omit<LoadPlan, 'name'>): string {
  const { kind, rate, oneAtATime, subscribers, decode } = plan
  if (kind === 'consume') return decode ? 'consume, each record' : 'consume, by batch'
  const what = kind === 'fanout' ? `fanout to ${subscribers} subscribers` : kind
  return `${what}, ${oneAtATime ? 'one at a time' : rate === undefined ? 'flat out' : `${rate} records/s`}`
}

/** What is kept with the result. `partitions`, `flush`: of the topics as they are. */
export function loadOf(plan: LoadPlan, partitions: number, flush: string): Load {
  const { kind, topicNames, connections, threads, recordBytes, batchBytes, lingerMs, compression } = plan
  return {
    kind,
    topics: topicNames.length,
    partitions,
    connections,
    threads,
    recordBytes,
    ...(plan.keys === 0 ? {} : { keys: plan.keys }),
    batchBytes,
    lingerMs,
    compression,
    ...(plan.rate === undefined ? {} : { rate: plan.rate, stepMs: plan.stepMs }),
    ...(kind === 'fanout' ? { subscribers: plan.subscribers } : {}),
    ...(plan.oneAtATime ? { oneAtATime: true } : {}),
    ...(kind === 'consume' ? { decode: plan.decode } : {}),
    flush,
  }
}

function codecOf(name: string): CodecName {
  const found = codecNames.find((known) => known === name)
  if (found !== undefined) return found
  throw usage(`--compression is "${name}"`, `Expected one of ${codecNames.join(', ')}.`)
}

function whole(name: string, value: number, min: number, max: number): number {
  if (Number.isSafeInteger(value)) return inRange(name, value, min, max)
  throw usage(`--${name} is ${value}`, `Expected a whole number from ${min} to ${max}.`)
}

function inRange(name: string, value: number, min: number, max: number): number {
  if (value >= min && value <= max) return value
  throw usage(`--${name} is ${value}`, `Expected ${min} to ${max}.`)
}

export function usage(message: string, remedy: string): StreamBusError {
  return new StreamBusError('USAGE', message, { remedy })
}
