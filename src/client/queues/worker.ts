/**
 * A worker of a queue. It takes only as many jobs as it can start, and sends their outcomes with its next take.
 * Runs on: main thread of clients, browsers. Touches: the connection.
 */
import { alignedWaitMs } from '#core/base/clock/long-wait.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { JobSettlement } from '#core/wire/protocol/codecs.generated.js'
import type { Call, Connection } from '../connection.js'
import { reasonOf } from '../processing/failure-reason.js'
import { RetryingRequests } from '../processing/retrying-requests.js'
import type { JobHandler } from '../queue-types.js'
import type { TypedTopic } from '../typed-topic.js'
import { delay } from '../waiter.js'
import { JobRunner, maxPerRequest, Outcome } from './job-runner.js'
import { LockRenewal, lockMs } from './lock-renewal.js'
import { settleJobs, takeJobs } from './queue-calls.js'
import type { WorkPlan } from './work-plan.js'

/** While takes come back full, outcomes wait this long for the next one before they get a request of their own. */
const busyLingerMs = 5
/** How long a worker that stops keeps trying to reach the broker. By then its locks have run out anyway. */
const farewellMs = lockMs
/** Someone has deleted the queue or its topic, or this broker has not yet learnt of them. */
const goneErrors = ['GROUP_ID_NOT_FOUND', 'UNKNOWN_TOPIC_OR_PARTITION', 'UNKNOWN_TOPIC_ID']
const reopenPauseMs = 100
/** A job starts within this time of the request that locked it, which leaves enough for the first renewal. */
const sureForMs = 0.6 * lockMs
/** Jobs that have blocked the thread for this long are reported before the next one starts. */
const maxBlockedMs = 50
const confirmAfterMs = 1000
const warningPauseMs = 10_000
/** Within one such pause. Further failures are only counted. */
const maxLoggedFailures = 10

export interface WorkedQueue<Value, Key> {
  readonly group: string
  readonly topic: TypedTopic<Value, Key>
  /** Creates what is missing. */
  open(signal: AbortSignal): Promise<void>
}

export class Worker<Value, Key> {
  private readonly queue: WorkedQueue<Value, Key>
  private readonly connection: Connection
  private readonly name: { readonly group: string; readonly topic: string; readonly worker: string }
  private readonly concurrency: number
  private readonly runner: JobRunner<Value, Key>
  private readonly renewal: LockRenewal
  private readonly requests: RetryingRequests
  private readonly takes = new AbortController()
  private readonly settles = new AbortController()
  private readonly warnedMs = new Map<string, number>()
  private readonly stopping = new AbortController()
  private isTaking = false
  /** The outcomes that went with the last take. */
  private carried: readonly JobSettlement[] = []
  private isBusy = false
  private isSettleDue = false
  private settling: Promise<void> | undefined
  private repeated: readonly JobSettlement[] | undefined
  private confirmed: readonly JobSettlement[] | undefined
  private failure: unknown
  private wake: (() => void) | undefined
  private stopTimer: ReturnType<typeof setTimeout> | undefined
  private failedCount = 0
  private failedTimer: ReturnType<typeof setTimeout> | undefined

  constructor(queue: WorkedQueue<Value, Key>, plan: WorkPlan, handler: JobHandler<Value, Key>) {
    const { group, topic } = queue
    const { connection } = topic.client
    const { concurrency, timeoutMs } = plan
    const random = Array.from(crypto.getRandomValues(new Uint8Array(8)), (byte) => byte.toString(16).padStart(2, '0'))
    const names = [connection.clientName.slice(0, 30), connection.platform.processName?.() ?? '', random.join('')]
    const worker = names.join(' ').replace(/[^\w.-]+/g, '-')
    const onError = plan.onError ?? ((error, { id, attempt }) => this.logFailure(error, id, attempt))
    this.queue = queue
    this.connection = connection
    this.name = { group, topic: topic.name, worker }
    this.concurrency = concurrency
    this.runner = new JobRunner({ group, topic, handler, timeoutMs, onError, onFinished: () => this.finished() })
    this.renewal = new LockRenewal(connection, {
      group,
      worker,
      timeoutMs,
      hasJobs: () => this.hasJobs,
      oldestTakeMs: () => this.runner.oldestTakeMs,
      renewed: (count, askedAtMs) => this.runner.noteLocks(count, askedAtMs),
    })
    this.requests = new RetryingRequests(connection, ({ message }) => this.warn('retry', `still trying: ${message}`))
  }

  get callCount(): number {
    return this.runner.runningCount
  }

  get closerCount(): number {
    return this.runner.closerCount
  }

  private get isStopping(): boolean {
    return this.stopping.signal.aborted
  }

  private get hasJobs(): boolean {
    const { runner } = this
    return runner.runningCount > 0 || runner.hasWaiting || runner.hasFinished || this.settling !== undefined
  }

  /** Resolves after `stop`, once the jobs under way have ended. */
  async run(): Promise<void> {
    try {
      await this.renewal.prepare()
      await this.takeUntilStopped().catch((error: unknown) => this.fail(error))
      this.stopping.abort()
      this.settleSoon()
      while (this.runner.runningCount > 0 && this.connection.state !== 'closed') await this.change()
      await this.leave()
    } finally {
      clearTimeout(this.stopTimer)
      this.runner.close()
      this.renewal.end()
      this.logFailedCount()
    }
    if (this.failure !== undefined) throw this.failure as Error
  }

  stop(): void {
    if (this.isStopping) return
    this.stopping.abort()
    this.wake?.()
    if (!this.isTaking) return
    // With nothing to report, there is no reason to wait for a broker that is away.
    if (!this.connection.isReady && !this.hasJobs && this.isStored(this.carried)) return this.abandon()
    this.stopTimer = setTimeout(() => this.takes.abort(), farewellMs)
    const request = settleJobs({ ...this.name, settlements: [], endsWait: true, isLeaving: false })
    this.connection.request(request, { signal: this.takes.signal }).catch(() => this.takes.abort())
  }

  /** Call `stop` first. */
  cancel(): void {
    const count = this.runner.cancel()
    if (count > 0) this.warn('cancelled', `the time to stop is over, so its jobs under way go back: ${count}`)
  }

  /** Call it when the connection is closed for good. Jobs that still run can't be settled any more. */
  abandon(): void {
    this.stop()
    this.takes.abort()
    this.settles.abort()
    this.wake?.()
  }

  private async takeUntilStopped(): Promise<void> {
    const { runner, connection } = this
    const maxWaitMs = Math.min(10_000, Math.floor(connection.requestTimeoutMs / 2))
    for (let number = 1; ; number = (number + 1) | 0 || 1) {
      while (runner.runningCount >= this.concurrency && !this.isStopping) await this.change()
      // Jobs that end in this turn go with the same request.
      if (runner.runningCount > 0) await new Promise<void>((resolve) => connection.platform.atEndOfTurn(resolve))
      if (this.isStopping) return
      const maxJobs = Math.min(this.concurrency - runner.runningCount, maxPerRequest)
      const settlements = runner.takeFinished()
      const waitMs = Math.ceil(alignedWaitMs(performance.now(), maxWaitMs))
      const request = takeJobs({ ...this.name, settlements, maxJobs, maxBytes: 0, waitMs, lockMs, number })
      this.isTaking = true
      this.carried = settlements
      this.settleSoon()
      const timer = settlements.length === 0 ? undefined : setTimeout(() => this.confirm(settlements), confirmAfterMs)
      const askedMs = Date.now()
      const answer = await this.ask(request, settlements, this.takes.signal).finally(() => {
        this.isTaking = false
        clearTimeout(timer)
      })
      const count = runner.accept(answer?.taken ?? [], askedMs)
      this.isBusy = count === maxJobs
      if (count === 0) continue
      this.renewal.begin(askedMs)
      await this.startJobs(askedMs + sureForMs).finally(() => runner.giveBackWaiting())
    }
  }

  /** The answer may have waited in a frozen process, and each job may block the thread, so the locks may be gone. */
  private async startJobs(sureUntilMs: number): Promise<void> {
    const { runner, requests } = this
    for (let reportedMs = Date.now(); runner.hasWaiting && !this.isStopping;) {
      const nowMs = Date.now()
      if (nowMs <= sureUntilMs && nowMs - reportedMs <= maxBlockedMs) {
        runner.startNext(nowMs, sureUntilMs)
        continue
      }
      await this.report()
      reportedMs = Date.now()
      if (reportedMs <= sureUntilMs) continue
      const settlements = runner.renewalsOfWaiting()
      const renewal = settleJobs({ ...this.name, settlements, endsWait: false, isLeaving: false })
      // The next take meets the same error.
      const renewed = await requests.ask(() => renewal, this.stopping.signal, goneErrors).catch(() => undefined)
      if (renewed?.stale.length !== 0) return
      sureUntilMs = reportedMs + sureForMs
    }
  }

  /** Resolves when the broker has the outcomes so far, or the worker stops. */
  private async report(): Promise<void> {
    await new Promise<void>((resolve) => this.connection.platform.atEndOfTurn(resolve))
    while (this.settling !== undefined && !this.isStopping) await this.change()
    if (this.runner.hasFinished && this.settling === undefined) this.beginSettling()
    while (this.settling !== undefined && !this.isStopping) await this.change()
  }

  /** A quota may hold a take back for long, and its settlements with it. Sending them twice does no harm. */
  private confirm(settlements: JobSettlement[]): void {
    const request = settleJobs({ ...this.name, settlements, endsWait: false, isLeaving: false })
    this.repeated = settlements
    this.connection.request(request, { signal: this.takes.signal }).then(
      () => (this.confirmed = settlements),
      () => {},
    )
  }

  private isStored(settlements: readonly JobSettlement[]): boolean {
    return settlements.length === 0 || settlements === this.confirmed
  }

  private change(): Promise<void> {
    return new Promise((resolve) => (this.wake = resolve))
  }

  private finished(): void {
    this.wake?.()
    this.wake = undefined
    this.settleSoon()
  }

  /** Sends outcomes that can't go with a take, because one is waiting or none will follow. */
  private settleSoon(): void {
    const isNeeded = (): boolean =>
      (this.isTaking || this.isStopping) && this.runner.hasFinished && this.settling === undefined
    if (this.isSettleDue || !isNeeded()) return
    this.isSettleDue = true
    const settle = (): void => {
      this.isSettleDue = false
      if (isNeeded()) this.beginSettling()
    }
    if (this.isBusy) setTimeout(settle, busyLingerMs)
    else this.connection.platform.atEndOfTurn(settle)
  }

  private beginSettling(): void {
    this.settling = this.settle(false)
      .catch((error: unknown) => this.fail(error))
      .then(() => {
        this.settling = undefined
        this.finished()
      })
  }

  private async settle(mayLeave: boolean): Promise<void> {
    const settlements = this.runner.takeFinished()
    const isLeaving = mayLeave && !this.runner.hasFinished
    await this.ask(
      settleJobs({ ...this.name, settlements, endsWait: false, isLeaving }),
      settlements,
      this.settles.signal,
    )
  }

  private async leave(): Promise<void> {
    const timer = setTimeout(() => this.settles.abort(), farewellMs)
    try {
      while (this.settling !== undefined || this.runner.hasFinished) {
        if (this.settling === undefined) this.beginSettling()
        await this.settling
      }
      await this.settle(true).catch((error: unknown) => this.fail(error))
    } finally {
      clearTimeout(timer)
    }
  }

  /** Resolves with nothing if the queue is gone and the worker stops. */
  private async ask<Answer extends { readonly stale: readonly number[] }>(
    call: Call<Answer>,
    settlements: readonly JobSettlement[],
    signal: AbortSignal,
  ): Promise<Answer | undefined> {
    let sentCount = 0
    const counted: Call<Answer> = { ...call, write: (writer) => (sentCount++, call.write(writer)) }
    for (;;) {
      try {
        const answer = await this.requests.ask(() => counted, signal, goneErrors)
        // In a repeat, settlements are stale because the first request has applied them.
        const late = sentCount === 1 && this.repeated !== settlements ? settlements[answer.stale[0] ?? -1] : undefined
        if (late !== undefined && late.outcome !== Outcome.giveBack)
          this.warn('stale', `job ${late.partition}:${late.offset} ended after its lock, so it may run again`)
        return answer
      } catch (error) {
        const isGone = StreamBusError.is(error) && goneErrors.includes(error.name)
        if (isGone && !this.isStopping) {
          await delay(reopenPauseMs, signal)
          await this.queue.open(this.stopping.signal)
          continue
        }
        if (!this.isStored(settlements))
          this.warn('unsettled', 'the broker has not confirmed some finished jobs, so they may run again')
        if (isGone) return undefined
        throw error
      }
    }
  }

  private fail(error: unknown): void {
    const wasEnded = this.connection.state === 'closed' || !StreamBusError.is(error)
    if (!wasEnded || !(this.takes.signal.aborted || this.settles.signal.aborted)) this.failure ??= error
    this.stop()
  }

  private logFailure(error: unknown, id: string, attempt: number): void {
    if (++this.failedCount === 1) this.failedTimer = setTimeout(() => this.logFailedCount(), warningPauseMs)
    if (this.failedCount <= maxLoggedFailures) this.log(`attempt ${attempt} of job ${id} failed: ${reasonOf(error)}`)
  }

  private logFailedCount(): void {
    const more = this.failedCount - maxLoggedFailures
    this.failedCount = 0
    clearTimeout(this.failedTimer)
    if (more > 0) this.log(`${more} more failed; pass onError to work() to see every failed attempt`)
  }

  private warn(kind: string, text: string): void {
    const nowMs = Date.now()
    if (nowMs < (this.warnedMs.get(kind) ?? 0) + warningPauseMs) return
    this.warnedMs.set(kind, nowMs)
    this.log(text)
  }

  private log(text: string): void {
    console.warn(`streambus: queue ${this.name.group}: ${text}`)
  }
}
