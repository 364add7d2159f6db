/**
 * Defines and checks the options of `run`, with their defaults.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import type { BackoffOptions } from '#core/client/backoff.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FailedAt } from '../batch-reader.js'
import { checkOptions, type OptionNames } from '../check-options.js'
import type { ConsumedBatch } from '../consumed-batch.js'
import type { ConsumedRecord } from '../consumed-record.js'
import type { ConsumerOptions } from '../consumer-options.js'
import { millisecondsAgo } from '../start-point.js'

/** How `run` retries your function after it fails. */
export interface RetryOptions {
  /** How many times your function is called for a record, including the first call. Default 5. */
  readonly attempts?: number | undefined
  /** The first and the longest wait between two calls, such as `1s..1m` (default). Each wait is twice the last. */
  readonly backoff?: string | undefined
}

/** The second argument of `eachRecord` and `eachBatch`. */
export interface RunAttempt {
  /** 1 for this consumer's first call with the record or batch, 2 for its first retry, and so on. */
  readonly attempt: number
  /** Fires when the `timeoutMs` of the run, or of `client.close`, is over. Pass it to `fetch` and the like. */
  readonly signal: AbortSignal
}

/** The options of `consumer.run`: either `eachRecord` or `eachBatch`. */
export interface RunOptions {
  /** Called for each record. The next record of its partition waits for the promise. */
  readonly eachRecord?: ((record: ConsumedRecord, attempt: RunAttempt) => unknown) | undefined
  /** Called for each batch. The next batch of its partition waits for the promise. */
  readonly eachBatch?: ((batch: ConsumedBatch, attempt: RunAttempt) => unknown) | undefined
  /**
   * A call that takes longer fails with REQUEST_TIMED_OUT, and is retried like any other. Your function keeps running
   * unless it obeys its `signal`. Default: no limit.
   */
  readonly timeoutMs?: number | undefined
  /** How many calls run at once. Default 1. See `orderBy`. */
  readonly concurrency?: number | undefined
  /**
   * Which records wait for each other: those of the same partition (default), or only those with the same key. With
   * `key`, up to 1,000 records of a partition can be finished before an earlier one is.
   */
  readonly orderBy?: 'partition' | 'key' | undefined
  /**
   * What happens when your function fails. With a `group` or `name`, it is called up to five times for a record while
   * other partitions continue. Otherwise, or with `false`, it is called once. Errors with `retriable: false` are never
   * retried.
   */
  readonly retry?: RetryOptions | false | undefined
  /**
   * The topic for records on which your function has failed permanently. Each record is stored there before the
   * consumer moves on, with its origin and the reason in its headers. Use the topic for dead letters only; the consumer
   * must not read it itself. If it doesn't exist, it is created, and keeps its records until you delete them.
   */
  readonly deadLetters?: string | undefined
  /**
   * Decides what happens if your function has failed permanently, or records can't be read. `skip` continues after
   * them, and `stop` ends the run with the error. Without a decision, the record moves to `deadLetters`. If that is not
   * set, the partition stops if the consumer has a `group` or `name`; otherwise the run ends.
   */
  readonly onError?: ((error: unknown, at: FailedAt) => ErrorDecision | Promise<ErrorDecision>) | undefined
  /**
   * With a `group` or `name`, the run ends on SIGTERM and SIGINT: it finishes the calls in progress, stores the
   * positions and leaves the group. Your own handlers for these signals run as always; without any, the process ends.
   * Default true. Node.js only.
   */
  readonly endOnSignal?: boolean | undefined
}

/** What `onError` of `run` decides. */
export type ErrorDecision = 'stop' | 'skip' | undefined | void

/** What a run does when its function fails. */
export interface RetryPlan {
  readonly attempts: number
  readonly backoff: BackoffOptions
}

const runOptionNames: OptionNames<RunOptions> = {
  eachRecord: 1,
  eachBatch: 1,
  timeoutMs: 1,
  concurrency: 1,
  orderBy: 1,
  retry: 1,
  deadLetters: 1,
  onError: 1,
  endOnSignal: 1,
}
const retryNames: OptionNames<RetryOptions> = { attempts: 1, backoff: 1 }
const once: RetryPlan = { attempts: 1, backoff: { firstMs: 0, maxMs: 0 } }

/** Throws USAGE. */
export function checkRunOptions(options: RunOptions): void {
  checkOptions('run()', options, runOptionNames)
  if (options.retry !== false) checkOptions('retry', options.retry, retryNames)
  const { eachRecord, eachBatch, orderBy = 'partition' } = options
  if ((eachRecord === undefined) === (eachBatch === undefined)) {
    throw new StreamBusError('USAGE', 'run() needs one of eachRecord and eachBatch', {
      remedy: 'Use run({ eachRecord: (record) => ... }).',
    })
  }
  if (orderBy !== 'partition' && orderBy !== 'key') {
    throw new StreamBusError('USAGE', `orderBy is "${String(orderBy)}"; expected partition or key`)
  }
  if (orderBy === 'key' && eachBatch !== undefined) {
    throw new StreamBusError('USAGE', "orderBy: 'key' works with eachRecord only: a batch has many keys", {
      remedy: 'Use eachRecord.',
    })
  }
  concurrencyOf(options)
}

/**
 * Throws USAGE if the consumer reads its own dead-letter topic. From that topic it takes only letters that were sent
 * back, so it would skip all other records.
 */
export function checkDeadLetterTopic(deadLetters: string, { topic, topics }: ConsumerOptions): void {
  if (typeof deadLetters !== 'string' || deadLetters === '') {
    throw new StreamBusError('USAGE', `deadLetters is ${JSON.stringify(deadLetters)}; expected the name of a topic`)
  }
  const isRead =
    topics instanceof RegExp
      ? // Without the flags g and y, which remember where the last search ended.
        new RegExp(topics, topics.flags.replace(/[gy]/g, '')).test(deadLetters)
      : topic === deadLetters || topics?.includes(deadLetters)
  if (!isRead) return
  throw new StreamBusError('USAGE', `deadLetters is "${deadLetters}", which the consumer reads itself`, {
    remedy: 'Name a topic that it does not read. Dead letters that are sent back come anyway.',
  })
}

/** Throws USAGE. */
export function concurrencyOf({ concurrency }: RunOptions): number {
  const value = concurrency ?? 1
  if (value >= 1) return value
  throw new StreamBusError('USAGE', `concurrency is ${value}; expected at least 1`)
}

/** Throws USAGE. */
export function retryPlanOf(retry: RunOptions['retry'], isDefault: boolean): RetryPlan {
  if (retry === false || (retry === undefined && !isDefault)) return once
  const { attempts = 5, backoff = '1s..1m' } = retry ?? {}
  if (!(attempts >= 1)) throw new StreamBusError('USAGE', `retry: attempts is ${attempts}; expected at least 1`)
  const [firstMs, maxMs] = String(backoff)
    .split('..')
    .map((text) => millisecondsAgo(`-${text}`))
  if (firstMs !== undefined && maxMs !== undefined && firstMs <= maxMs) return { attempts, backoff: { firstMs, maxMs } }
  throw new StreamBusError('USAGE', `retry: backoff is "${backoff}"; expected the first and the longest wait`, {
    remedy: "Use backoff: '1s..1m' (ms, s, m, h).",
  })
}
