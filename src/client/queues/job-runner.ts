/**
 * Runs the jobs that a worker has taken, within their time limit, and collects what has become of them.
 * Runs on: main thread of clients, browsers. Touches: the program's handler, the thread's clock.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { forEachBatch, RecordReader } from '#core/storage/log/record-batch.js'
import type { JobSettlement, TakenJobs } from '#core/wire/protocol/codecs.generated.js'
import { ConsumedRecord } from '../consumed-record.js'
import { reasonOf } from '../processing/failure-reason.js'
import { endLimit, startLimit, type TimedCall } from '../processing/thread-clock.js'
import { cancelledError, timeLimitError } from '../processing/time-limit.js'
import type { Job, JobAttempt, JobHandler } from '../queue-types.js'
import { type Caller, cancelGraceMs } from '../runs.js'
import type { TypedTopic } from '../typed-topic.js'
import type { WorkPlan } from './work-plan.js'

export const Outcome = { done: 0, retry: 1, reject: 2, renew: 3, giveBack: 4 } as const
const maxRetryAfterMs = 86_400_000
/** The broker's limit, for the entries of a request and for the jobs of an entry. */
export const maxPerRequest = 1000

/** `queue work` throws this for a job that goes back without losing an attempt. */
export const interrupted = new Error('the worker stops, and the job is not to blame')

interface AttemptOwner {
  timedOut(attempt: Attempt): void
  waitsForClose(attempt: Attempt): (() => void) | undefined
}

class Attempt implements JobAttempt, TimedCall, Caller {
  readonly attempt: number
  readonly record: ConsumedRecord
  readonly lock: number
  deadlineMs = 0
  /** When the job was asked for, and when it was started, by `Date.now`. */
  takeMs = 0
  startedMs = 0
  readonly #owner: AttemptOwner
  #controller: AbortController | undefined

  constructor(owner: AttemptOwner, record: ConsumedRecord, attempt: number, lock: number) {
    this.#owner = owner
    this.record = record
    this.attempt = attempt
    this.lock = lock
  }

  /** A signal costs more than a small job, so it is made on demand. */
  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal
  }

  abort(error: Error): void {
    ;(this.#controller ??= new AbortController()).abort(error)
  }

  timedOut(): void {
    this.#owner.timedOut(this)
  }

  waitsForClose(): (() => void) | undefined {
    return this.#owner.waitsForClose(this)
  }
}

export interface RunnerOptions<Value, Key> extends Pick<WorkPlan, 'timeoutMs'> {
  readonly group: string
  readonly topic: TypedTopic<Value, Key>
  readonly handler: JobHandler<Value, Key>
  readonly onError: NonNullable<WorkPlan['onError']>
  onFinished(): void
}

export class JobRunner<Value, Key> implements AttemptOwner {
  private readonly options: RunnerOptions<Value, Key>
  /** Taken, but not started. The next one comes last. */
  private waiting: Attempt[] = []
  /** The oldest comes first. */
  private readonly running = new Set<Attempt>()
  private readonly closers = new Set<Attempt>()
  private readonly call: (record: ConsumedRecord, job: Job<Value, Key>, attempt: Attempt) => unknown
  private readonly finished: { -readonly [Field in keyof JobSettlement]: JobSettlement[Field] }[] = []
  private readonly reader = new RecordReader()
  /** Set once the jobs are cancelled. */
  private cancelTimer: ReturnType<typeof setTimeout> | undefined

  constructor(options: RunnerOptions<Value, Key>) {
    const { handler, topic, group } = options
    const { asCaller, withProcessSpans } = topic.client.connection.platform
    const call: typeof this.call = (_record, job, attempt) =>
      asCaller === undefined ? handler(job, attempt) : asCaller(attempt, () => handler(job, attempt))
    this.options = options
    this.call = withProcessSpans?.(call, group) ?? call
  }

  get runningCount(): number {
    return this.running.size
  }

  get closerCount(): number {
    return this.closers.size
  }

  get oldestTakeMs(): number | undefined {
    return this.running.values().next().value?.takeMs
  }

  get hasWaiting(): boolean {
    return this.waiting.length > 0
  }

  get hasFinished(): boolean {
    return this.finished.length > 0
  }

  takeFinished(): JobSettlement[] {
    return this.finished.splice(0, maxPerRequest)
  }

  /** Settlements that renew the locks of the jobs that have not started. */
  renewalsOfWaiting(): JobSettlement[] {
    const renewal = { count: 1, outcome: Outcome.renew, delayMs: -1, reason: '' }
    return this.waiting.map(({ lock, record: { partition, offset } }) => ({ ...renewal, partition, offset, lock }))
  }

  /** The jobs of the last take must have been started or given back. Returns the number of jobs. */
  accept(taken: readonly TakenJobs[], takeMs: number): number {
    const { topic } = this.options
    const attempts: Attempt[] = []
    for (const { partition, locks, batches } of taken) {
      const origin = { topic: topic.name, partition, platform: topic.client.connection.platform }
      let index = 0
      forEachBatch(batches, 0, batches.length, (batch) => {
        for (const reader = this.reader.over(batch); reader.next();) {
          while (reader.offset >= locks[index]!.offset + locks[index]!.count) index++
          const { attempt, lock } = locks[index]!
          attempts.push(new Attempt(this, new ConsumedRecord(origin, reader), attempt, lock))
        }
      })
    }
    for (const attempt of attempts) attempt.takeMs = takeMs
    this.waiting = attempts.reverse()
    return attempts.length
  }

  /** The job's lock is certain until `sureUntilMs`. */
  startNext(nowMs: number, sureUntilMs: number): void {
    const attempt = this.waiting.pop()!
    attempt.startedMs = nowMs
    this.running.add(attempt)
    startLimit(attempt, this.options.timeoutMs)
    const preparing = this.options.topic.prepare(attempt.record)
    if (preparing === undefined) return this.run(attempt)
    const run = (): void => {
      if (Date.now() > sureUntilMs || this.cancelTimer !== undefined) this.finish(attempt, Outcome.giveBack)
      else if (this.running.has(attempt)) this.run(attempt)
    }
    preparing.then(run, (error: unknown) => this.fail(attempt, error, true))
  }

  giveBackWaiting(): void {
    while (this.hasWaiting) this.note(this.waiting.pop()!, Outcome.giveBack)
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
    if (this.cancelTimer !== undefined || error === interrupted) return this.finish(attempt, Outcome.giveBack)
    const { retriable, retryAfterMs } = adviceOf(error)
    const delayMs =
      typeof retryAfterMs === 'number' && retryAfterMs >= 0 ? Math.ceil(Math.min(retryAfterMs, maxRetryAfterMs)) : -1
    const outcome = retriable === false && !isRetriable ? Outcome.reject : Outcome.retry
    this.finish(attempt, outcome, reasonOf(error), delayMs)
    const { onError, group } = this.options
    // An error in the program's callback must not end the other jobs.
    Promise.resolve()
      .then(() => onError(error, { id: idOf(attempt.record), attempt: attempt.attempt }))
      .catch((thrown: unknown) => console.warn(`streambus: queue ${group}: onError has failed: ${reasonOf(thrown)}`))
  }

  private finish(attempt: Attempt, outcome: number, reason = '', delayMs = -1): void {
    if (!this.running.delete(attempt)) return
    endLimit(attempt)
    this.closers.delete(attempt)
    // A cancelled handler may return without having done its job.
    this.note(attempt, this.cancelTimer === undefined ? outcome : Outcome.giveBack, reason, delayMs)
  }

  private note({ lock, record }: Attempt, outcome: number, reason = '', delayMs = -1): void {
    const { partition, offset } = record
    const last = this.finished.at(-1)
    const isNext = last?.lock === lock && last.partition === partition && last.offset + last.count === offset
    if (isNext && reason === '' && last.outcome === outcome) last.count++
    else this.finished.push({ partition, offset, count: 1, lock, outcome, delayMs, reason })
    this.options.onFinished()
  }

  timedOut(attempt: Attempt): void {
    const error = timeLimitError('job', this.options.timeoutMs)
    this.fail(attempt, error, true)
    attempt.abort(error)
  }

  /** The wait for its neighbours doesn't count against the job's time. */
  waitsForClose(attempt: Attempt): (() => void) | undefined {
    if (!this.running.has(attempt)) return undefined
    this.closers.add(attempt)
    endLimit(attempt)
    return () => {
      if (this.closers.delete(attempt)) startLimit(attempt, this.options.timeoutMs)
    }
  }

  /** Fires the signals of the jobs whose locks are gone. One renewal covers all locks, so those are the oldest. */
  noteLocks(lockCount: number, askedMs: number): void {
    if (lockCount >= this.running.size) return
    const older = [...this.running].filter(({ startedMs }) => startedMs < askedMs)
    for (const attempt of older.slice(0, Math.max(0, older.length - lockCount))) {
      const message = `job ${idOf(attempt.record)} has lost its lock, so another worker may have it`
      const remedy = 'Look for a pause of this process, or for a fault of the network.'
      attempt.abort(new StreamBusError('INVALID_RECORD_STATE', message, { remedy }))
    }
  }

  /** Returns the number of jobs that this call has cancelled. */
  cancel(): number {
    if (this.cancelTimer !== undefined) return 0
    this.cancelTimer = setTimeout(() => this.giveBackRunning(), cancelGraceMs)
    for (const attempt of this.running) attempt.abort(cancelledError())
    return this.running.size
  }

  private giveBackRunning(): void {
    for (const attempt of this.running) this.finish(attempt, Outcome.giveBack)
  }

  close(): void {
    this.cancel()
    this.giveBackRunning()
    clearTimeout(this.cancelTimer)
  }
}

function idOf({ partition, offset }: ConsumedRecord): string {
  return `${partition}:${offset}`
}

/** A getter or a proxy may throw. */
function adviceOf(error: unknown): { readonly retriable?: unknown; readonly retryAfterMs?: unknown } {
  try {
    const { retriable, retryAfterMs } = Object(error) as Record<string, unknown>
    return { retriable, retryAfterMs }
  } catch {
    return {}
  }
}
