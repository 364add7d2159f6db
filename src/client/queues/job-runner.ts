/**
 * Runs the jobs that a worker has taken, within their time limit, and collects what has become of them.
 * Runs on: main thread of clients, browsers. Touches: the program's handler, a timer.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { forEachBatch, RecordReader } from '#core/storage/log/record-batch.js'
import type { JobSettlement, TakenJobs } from '#core/wire/protocol/codecs.generated.js'
import { ConsumedRecord } from '../consumed-record.js'
import { maxReasonLength, reasonOf } from '../processing/dead-letters.js'
import type { Job, JobAttempt, JobHandler } from '../queue-types.js'
import type { TypedTopic } from '../typed-topic.js'
import type { WorkPlan } from './work-plan.js'

const Outcome = { done: 0, retry: 1, reject: 2 } as const
const maxRetryAfterMs = 86_400_000
/** The broker's limit, for the entries of a request and for the jobs of an entry. */
export const maxPerRequest = 1000

class Attempt implements JobAttempt {
  readonly attempt: number
  readonly record: ConsumedRecord
  readonly lock: number
  readonly deadlineMs: number
  private controller: AbortController | undefined

  constructor(record: ConsumedRecord, attempt: number, lock: number, deadlineMs: number) {
    this.record = record
    this.attempt = attempt
    this.lock = lock
    this.deadlineMs = deadlineMs
  }

  /** A signal costs more than a small job, so it is made on demand. */
  get signal(): AbortSignal {
    return (this.controller ??= new AbortController()).signal
  }

  abort(error: Error): void {
    ;(this.controller ??= new AbortController()).abort(error)
  }
}

export interface RunnerOptions<Value, Key> extends Pick<WorkPlan, 'timeoutMs'> {
  readonly group: string
  readonly topic: TypedTopic<Value, Key>
  readonly handler: JobHandler<Value, Key>
  readonly onError: NonNullable<WorkPlan['onError']>
  onFinished(): void
}

export class JobRunner<Value, Key> {
  private readonly options: RunnerOptions<Value, Key>
  /** The oldest comes first. */
  private readonly running = new Set<Attempt>()
  private readonly call: (record: ConsumedRecord, job: Job<Value, Key>, attempt: Attempt) => unknown
  private readonly finished: { -readonly [Field in keyof JobSettlement]: JobSettlement[Field] }[] = []
  private readonly reader = new RecordReader()
  private timer: ReturnType<typeof setTimeout> | undefined

  constructor(options: RunnerOptions<Value, Key>) {
    const { handler, topic, group } = options
    const call: typeof this.call = (_record, job, attempt) => handler(job, attempt)
    this.options = options
    this.call = topic.client.connection.platform.withProcessSpans?.(call, group) ?? call
  }

  get runningCount(): number {
    return this.running.size
  }

  get hasFinished(): boolean {
    return this.finished.length > 0
  }

  takeFinished(): JobSettlement[] {
    return this.finished.splice(0, maxPerRequest)
  }

  start({ partition, locks, batches }: TakenJobs): void {
    const { topic, timeoutMs } = this.options
    const origin = { topic: topic.name, partition, platform: topic.client.connection.platform }
    const deadlineMs = performance.now() + timeoutMs
    let index = 0
    forEachBatch(batches, 0, batches.length, (batch) => {
      for (const reader = this.reader.over(batch); reader.next();) {
        while (reader.offset >= locks[index]!.offset + locks[index]!.count) index++
        const attempt = new Attempt(
          new ConsumedRecord(origin, reader),
          locks[index]!.attempt,
          locks[index]!.lock,
          deadlineMs,
        )
        this.running.add(attempt)
        const preparing = topic.prepare(attempt.record)
        if (preparing === undefined) this.run(attempt)
        else
          preparing.then(
            () => this.running.has(attempt) && this.run(attempt),
            (error: unknown) => this.fail(attempt, error, true),
          )
      }
    })
    this.timer ??= setTimeout(() => this.endOverdue(), timeoutMs)
  }

  private run(attempt: Attempt): void {
    const { record } = attempt
    try {
      // A record that can't be decoded throws an error that is not retriable.
      const job = Object.assign(this.options.topic.decodePrepared(record), { id: idOf(record) })
      const result = this.call(record, job, attempt) as Partial<PromiseLike<unknown>> | undefined
      if (typeof result?.then !== 'function') return this.finish(attempt, Outcome.done)
      result.then(
        () => this.finish(attempt, Outcome.done),
        (error: unknown) => this.fail(attempt, error),
      )
    } catch (error) {
      this.fail(attempt, error)
    }
  }

  private fail(attempt: Attempt, error: unknown, isRetriable = false): void {
    if (!this.running.has(attempt)) return
    const { retriable, retryAfterMs } = Object(error) as { retriable?: unknown; retryAfterMs?: unknown }
    const delayMs =
      typeof retryAfterMs === 'number' && retryAfterMs >= 0 ? Math.ceil(Math.min(retryAfterMs, maxRetryAfterMs)) : -1
    const outcome = retriable === false && !isRetriable ? Outcome.reject : Outcome.retry
    this.finish(attempt, outcome, textOf(error), delayMs)
    // An error in the program's callback must not stop the other jobs of the take.
    queueMicrotask(() => this.options.onError(error, { id: idOf(attempt.record), attempt: attempt.attempt }))
  }

  private finish(attempt: Attempt, outcome: number, reason = '', delayMs = -1): void {
    if (!this.running.delete(attempt)) return
    const { lock, record } = attempt
    const { partition, offset } = record
    const last = this.finished.at(-1)
    const isNext = last?.lock === lock && last.partition === partition && last.offset + last.count === offset
    if (isNext && outcome === Outcome.done && last.outcome === outcome) last.count++
    else this.finished.push({ partition, offset, count: 1, lock, outcome, delayMs, reason })
    this.options.onFinished()
  }

  private endOverdue(): void {
    const { timeoutMs } = this.options
    this.timer = undefined
    for (const attempt of this.running) {
      const leftMs = attempt.deadlineMs - performance.now()
      if (leftMs > 0) return void (this.timer = setTimeout(() => this.endOverdue(), Math.ceil(leftMs)))
      const error = new StreamBusError('REQUEST_TIMED_OUT', `the job took longer than timeoutMs (${timeoutMs})`, {
        remedy: 'If it needs that long, raise timeoutMs.',
      })
      this.fail(attempt, error, true)
      attempt.abort(error)
    }
  }

  close(): void {
    clearTimeout(this.timer)
  }
}

function idOf({ partition, offset }: ConsumedRecord): string {
  return `${partition}:${offset}`
}

/** Programs throw anything, also objects that can't be turned into text. */
export function textOf(error: unknown): string {
  try {
    const text = reasonOf(error)
    const cause = error instanceof Error && error.cause instanceof Error ? error.cause.message : ''
    const withCause = text.includes(cause) ? text : `${text} (${cause})`
    const whole = text === '[object Object]' ? JSON.stringify(error) : withCause
    return whole.slice(0, maxReasonLength).replace(/\p{Surrogate}/gu, '\ufffd')
  } catch {
    return 'the handler threw a value that has no text'
  }
}
