/**
 * The options and results of work queues.
 * Runs on: main thread of clients, browsers. Touches: types only.
 */
import type { CallOptions } from './connection.js'
import type { RetryOptions } from './processing/run-options.js'
import type { Headers } from './text-bytes.js'
import type { TopicCodecs, TypedRecord } from './typed-topic.js'

/** The options of `client.queue`. */
export interface QueueOptions<Value, Key> extends TopicCodecs<Value, Key> {
  /** The topic that has the jobs. Default: the queue's name. Each queue on a topic gets all its records. */
  readonly topic?: string | undefined
  /** How many partitions the topic gets if it has to be created. Default 1. */
  readonly partitions?: number | undefined
}

/** The options of `queue.add`. */
export interface AddOptions<Key> extends CallOptions {
  /** With `orderBy: 'key'`, jobs with the same key run one at a time, in their order. */
  readonly key?: Key | null | undefined
  /** How long the job waits: milliseconds, or text such as `30s`, `2h` or `3d`. At most 366 days; below 0 means now. */
  readonly delay?: number | string | undefined
  /** When the job is due, instead of `delay`: a Date, or milliseconds since 1970. A time in the past means now. */
  readonly at?: Date | number | undefined
  /** The record's headers. */
  readonly headers?: Headers | undefined
}

/** A job that is stored. */
export interface AddedJob {
  /** PARTITION:OFFSET. */
  readonly id: string
  /** The partition of its record. */
  readonly partition: number
  /** The offset of its record. */
  readonly offset: number
}

/** A job, as its worker gets it. The timestamp of a delayed job is its due time. */
export interface Job<Value, Key> extends TypedRecord<Value, Key> {
  /** PARTITION:OFFSET. It is the same in every attempt. */
  readonly id: string
}

/** The second argument of a job's handler. */
export interface JobAttempt {
  /** 1 for the first attempt. The broker counts, so attempts of other workers and crashes are included. */
  readonly attempt: number
  /** Fires when the attempt ends early: by `timeoutMs`, by a lost lock, or by the `timeoutMs` of `close`. */
  readonly signal: AbortSignal
}

/**
 * Does a job. If it throws, the job is tried again after the backoff, or after the error's `retryAfterMs`. An error
 * with `retriable: false` makes it a dead letter at once.
 */
export type JobHandler<Value, Key> = (job: Job<Value, Key>, attempt: JobAttempt) => unknown

/** The options of `queue.work`. The broker stores `orderBy`, `retry` and `deadLetters` for all workers of the queue. */
export interface WorkOptions {
  /** How many jobs run at once: 1 to 4000. Default 1. */
  readonly concurrency?: number | undefined
  /** With `key`, one job of a key is under way at a time, across all workers. A new queue has `none`. */
  readonly orderBy?: 'key' | 'none' | undefined
  /** A new queue has 5 attempts and a backoff of `1s..1m`. With `false`, a job has one attempt. */
  readonly retry?: RetryOptions | false | undefined
  /** The topic for jobs that have failed for good. A new queue has NAME.dead. With `false` they are dropped. */
  readonly deadLetters?: string | false | undefined
  /** An attempt that takes longer fails. Your function keeps running unless it obeys its `signal`. Default 300,000. */
  readonly timeoutMs?: number | undefined
  /** Called when an attempt fails. Default: up to ten warnings in ten seconds, and then a count of the rest. */
  readonly onError?: ((error: unknown, job: { readonly id: string; readonly attempt: number }) => void) | undefined
  /** Ends the work, as `queue.close` does. */
  readonly signal?: AbortSignal | undefined
  /** The work ends on SIGTERM and SIGINT, as `consumer.run` does. Default true. Node.js only. */
  readonly endOnSignal?: boolean | undefined
}

/** The options of `queue.redrive`. */
export interface RedriveOptions extends CallOptions {
  /** Only the letters that match this filter, in the language of docs/using/filters.md. */
  readonly filter?: string | undefined
  /** Adds a job to the topic again if the topic has deleted its record. All readers of the topic see that copy. */
  readonly toTopic?: boolean | undefined
}

/** The result of `queue.redrive`. */
export interface Redriven {
  /** Jobs that are in the queue again. */
  readonly sent: number
  /** Letters that stay, because the topic has deleted their jobs. */
  readonly missing: number
}
