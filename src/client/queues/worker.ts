/**
 * A worker of a queue. It takes only as many jobs as it can start, and sends their outcomes with its next take.
 * Runs on: main thread of clients, browsers. Touches: the connection.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { JobSettlement } from '#core/wire/protocol/codecs.generated.js'
import type { Call, Connection } from '../connection.js'
import { RetryingRequests } from '../processing/retrying-requests.js'
import type { JobHandler } from '../queue-types.js'
import type { TypedTopic } from '../typed-topic.js'
import { delay } from '../waiter.js'
import { JobRunner, maxPerRequest, textOf } from './job-runner.js'
import { LockRenewal, lockMs } from './lock-renewal.js'
import { settleJobs, takeJobs } from './queue-calls.js'
import type { WorkPlan } from './work-plan.js'

/** While takes come back full, outcomes wait this long for the next one before they get a request of their own. */
const busyLingerMs = 5
/** How long a worker that stops keeps trying to reach the broker. By then its locks have run out anyway. */
const farewellMs = lockMs
/** Another broker may learn of a cluster's first queue a moment later. */
const newQueueMs = 5000
const confirmAfterMs = 1000
const warningPauseMs = 10_000

export class Worker<Value, Key> {
  private readonly connection: Connection
  private readonly name: { readonly group: string; readonly topic: string; readonly worker: string }
  private readonly concurrency: number
  private readonly runner: JobRunner<Value, Key>
  private readonly renewal: LockRenewal
  private readonly requests: RetryingRequests
  private readonly takes = new AbortController()
  private readonly settles = new AbortController()
  private readonly warnedMs = new Map<string, number>()
  private readonly startedMs = Date.now()
  private isStopping = false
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

  constructor(group: string, topic: TypedTopic<Value, Key>, plan: WorkPlan, handler: JobHandler<Value, Key>) {
    const { connection } = topic.client
    const { concurrency, timeoutMs } = plan
    const random = Array.from(crypto.getRandomValues(new Uint8Array(8)), (byte) => byte.toString(16).padStart(2, '0'))
    const names = [connection.clientName.slice(0, 30), connection.platform.processName?.() ?? '', random.join('')]
    const worker = names.join(' ').replace(/[^\w.-]+/g, '-')
    const onError =
      plan.onError ??
      ((error, { id, attempt }) => this.warn('failed', `attempt ${attempt} of job ${id} failed: ${textOf(error)}`))
    this.connection = connection
    this.name = { group, topic: topic.name, worker }
    this.concurrency = concurrency
    this.runner = new JobRunner({ group, topic, handler, timeoutMs, onError, onFinished: () => this.finished() })
    this.renewal = new LockRenewal(connection, { group, worker, timeoutMs }, () => this.hasJobs)
    this.requests = new RetryingRequests(connection, ({ message }) => this.warn('retry', `still trying: ${message}`))
  }

  private get hasJobs(): boolean {
    return this.runner.runningCount > 0 || this.runner.hasFinished || this.settling !== undefined
  }

  /** Resolves after `stop`, once the jobs under way have ended. */
  async run(): Promise<void> {
    try {
      await this.renewal.prepare()
      await this.takeUntilStopped().catch((error: unknown) => this.fail(error))
      this.isStopping = true
      this.settleSoon()
      while (this.runner.runningCount > 0 && this.connection.state !== 'closed') await this.change()
      await this.leave()
    } finally {
      clearTimeout(this.stopTimer)
      this.runner.close()
      this.renewal.end()
    }
    if (this.failure !== undefined) throw this.failure as Error
  }

  stop(): void {
    if (this.isStopping) return
    this.isStopping = true
    this.wake?.()
    if (!this.isTaking) return
    // With nothing to report, there is no reason to wait for a broker that is away.
    if (!this.connection.isReady && !this.hasJobs && this.isStored(this.carried)) return this.abandon()
    this.stopTimer = setTimeout(() => this.takes.abort(), farewellMs)
    const request = settleJobs({ ...this.name, settlements: [], endsWait: true, isLeaving: false })
    this.connection.request(request, { signal: this.takes.signal }).catch(() => this.takes.abort())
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
    const waitMs = Math.min(10_000, Math.floor(connection.requestTimeoutMs / 2))
    for (let number = 1; ; number = (number + 1) | 0 || 1) {
      while (runner.runningCount >= this.concurrency && !this.isStopping) await this.change()
      // Jobs that end in this turn go with the same request.
      if (runner.runningCount > 0) await new Promise<void>((resolve) => connection.platform.atEndOfTurn(resolve))
      if (this.isStopping) return
      const maxJobs = Math.min(this.concurrency - runner.runningCount, maxPerRequest)
      const settlements = runner.takeFinished()
      const request = takeJobs({ ...this.name, settlements, maxJobs, maxBytes: 0, waitMs, lockMs, number })
      this.isTaking = true
      this.carried = settlements
      this.settleSoon()
      const timer = settlements.length === 0 ? undefined : setTimeout(() => this.confirm(settlements), confirmAfterMs)
      const { taken } = await this.ask(request, settlements, this.takes.signal).finally(() => {
        this.isTaking = false
        clearTimeout(timer)
      })
      // Leaving gives these jobs back.
      if (this.isStopping) return
      this.isBusy = taken.reduce((sum, { locks }) => locks.reduce((all, { count }) => all + count, sum), 0) === maxJobs
      if (taken.length > 0) this.renewal.begin()
      for (const part of taken) runner.start(part)
    }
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
      if (!isNeeded()) return
      this.settling = this.settle(false)
        .catch((error: unknown) => this.fail(error))
        .then(() => {
          this.settling = undefined
          this.settleSoon()
        })
    }
    if (this.isBusy) setTimeout(settle, busyLingerMs)
    else this.connection.platform.atEndOfTurn(settle)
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
        this.settleSoon()
        await (this.settling ?? delay(1))
      }
      await this.settle(true).catch((error: unknown) => this.fail(error))
    } finally {
      clearTimeout(timer)
    }
  }

  private async ask<Answer extends { readonly stale: readonly number[] }>(
    call: Call<Answer>,
    settlements: readonly JobSettlement[],
    signal: AbortSignal,
  ): Promise<Answer> {
    let sentCount = 0
    const counted: Call<Answer> = { ...call, write: (writer) => (sentCount++, call.write(writer)) }
    for (;;) {
      try {
        const answer = await this.requests.ask(() => counted, signal)
        // In a repeat, settlements are stale because the first request has applied them.
        const late = sentCount === 1 && this.repeated !== settlements ? settlements[answer.stale[0] ?? -1] : undefined
        if (late !== undefined)
          this.warn('stale', `job ${late.partition}:${late.offset} ended after its lock, so it may run again`)
        return answer
      } catch (error) {
        const isNew =
          StreamBusError.is(error) && error.name === 'GROUP_ID_NOT_FOUND' && Date.now() - this.startedMs < newQueueMs
        if (isNew) await delay(100, signal)
        else {
          if (!this.isStored(settlements))
            this.warn('unsettled', 'the broker has not confirmed some finished jobs, so they may run again')
          throw error
        }
      }
    }
  }

  private fail(error: unknown): void {
    const wasEnded = this.connection.state === 'closed' || !StreamBusError.is(error)
    if (!wasEnded || !(this.takes.signal.aborted || this.settles.signal.aborted)) this.failure ??= error
    this.stop()
  }

  private warn(kind: string, text: string): void {
    const nowMs = Date.now()
    if (nowMs < (this.warnedMs.get(kind) ?? 0) + warningPauseMs) return
    this.warnedMs.set(kind, nowMs)
    console.warn(`streambus: queue ${this.name.group}: ${text}`)
  }
}
