/**
 * Shares one thread's time between accounts. Work runs in steps, and the steps of one turn of the event loop get a few
 * milliseconds together. Then sockets and replies are read again, and the account that has had the least goes first.
 * Runs on: front-end threads, filter and keys workers, one for each. Touches: the event loop, the accounts' meters.
 *
 * A step lasts until the next one begins, or until the promises that it has resolved have run.
 */
import type { stepLabels } from '#core/threads/metrics/metric-table.js'
import type { EventLoop } from '../event-loop.js'
import { type Account, brokerAccount, type Meter } from './account.js'
import type { Sliced } from '#core/base/queues/sliced.js'
import { Gate } from './gate.js'

export type StepKind = (typeof stepLabels)[number]

interface Step {
  readonly account: Account
  readonly kind: StepKind
  readonly task: () => void
  /** Whether it waits in its account's lane, rather than in a connection's. */
  readonly isOwnLane: boolean
}

export const turnMs = 4
/** Where a turn ends for busy accounts while several principals use the thread. A request may need ten turns. */
export const busyTurnMs = 0.5
/** The thread counts as shared for this long after two principals have used it. */
const sharedMs = 1000
/** A step is long if it runs this far beyond its time. */
const overrunMs = 4
/** A step that begins at the end of a turn still gets something done. */
const minStepMs = 0.25
/** The clock also counts garbage collection and other processes. Such a pause must not put a quiet client in debt. */
const creditMs = 100
/** Roughly what it costs to read a byte from a socket. */
export const receiveMsPerByte = 1e-6

const resolved = Promise.resolve()

export class ThreadGate {
  private readonly loop: EventLoop
  private readonly onLongStep: (kind: StepKind) => void
  private readonly gate: Gate<Step>
  /** The account whose step is running. */
  private account: Account | undefined
  /** The same account, if the step came from its own lane. */
  private resumed: Account | undefined
  private kind: StepKind = 'other'
  private startMs = 0
  private endMs = 0
  /** How much of this turn is used, without the running step. */
  private spentMs = 0
  private lastMeter: Meter | undefined
  private sharedUntilMs = Number.NEGATIVE_INFINITY
  private isTurnDue = false
  private isEndDue = false

  constructor(loop: EventLoop, onLongStep: (kind: StepKind) => void = () => undefined) {
    this.loop = loop
    this.onLongStep = onLongStep
    this.gate = new Gate({ name: 'thread', window: Infinity, credit: creditMs, nowMs: () => loop.nowMs() })
  }

  /** Begins or continues a step, if the turn has time left and the account is next. */
  tryEnter(account: Account, kind: StepKind): boolean {
    if (!this.tryEnterBriefly(account, kind)) return false
    this.requestEnd()
    return true
  }

  /** A cheaper `tryEnter` for work without promises. `leave` must follow. */
  tryEnterBriefly(account: Account, kind: StepKind): boolean {
    if (account === this.account) return !this.isOver()
    const nowMs = this.loop.nowMs()
    const leftMs = this.leftMs(account, nowMs)
    if (leftMs <= 0 || !this.gate.tryPass(account, 0)) return false
    this.begin(account, kind, nowMs, Math.max(minStepMs, leftMs))
    return true
  }

  /** Begins a step that can't wait. The account pays for it afterwards. */
  enter(account: Account, kind: StepKind): void {
    if (account === this.account) return
    const nowMs = this.loop.nowMs()
    this.begin(account, kind, nowMs, this.gate.tryPass(account, 0) ? this.leftMs(account, nowMs) : 0)
    this.requestEnd()
  }

  /** Ends the step early, so that its account doesn't pay for what the thread does next. */
  leave(): void {
    if (this.account !== undefined) this.end(this.loop.nowMs())
  }

  /** Whether the running step should stop, and wait for another. */
  isOver(): boolean {
    return this.account === undefined || this.loop.nowMs() >= this.endMs
  }

  /** Shortens this turn by an estimate of work that happens outside of steps, such as reading sockets. */
  reserve(estimateMs: number): void {
    this.spentMs += estimateMs
    this.endMs -= estimateMs
    this.requestTurn()
  }

  /** Runs the task as a step of its own, never before this returns. The lanes of one payer take turns. */
  wait(account: Account, kind: StepKind, task: () => void, lane: unknown = account.holder): void {
    this.gate.wait(account, { account, kind, task, isOwnLane: lane === account.holder }, 0, 0, lane)
    this.requestEnd()
  }

  /** Resolves in a step of its own. */
  next(account: Account, kind: StepKind): Promise<void> {
    return new Promise((resolve) => this.wait(account, kind, resolve))
  }

  /** Returns undefined if the account may work now, or a promise that resolves when it may. */
  turn(account: Account, kind: StepKind): Promise<void> | undefined {
    return this.tryEnter(account, kind) ? undefined : this.resume(account, kind)
  }

  /** Runs the work to its end. Its first slice runs at once, so short work needs no promise. */
  finish<Result>(account: Account, kind: StepKind, work: Sliced<Result>): Result | Promise<Result> {
    do {
      const slice = work.next()
      if (slice.done) return slice.value
    } while (this.tryEnter(account, kind))
    return this.resume(account, kind).then(() => this.finish(account, kind, work))
  }

  /** Work that has waited once goes on before its account's newer work, which keeps few results half built. */
  private resume(account: Account, kind: StepKind): Promise<void> {
    if (account !== this.resumed || account === brokerAccount) return this.next(account, kind)
    this.resumed = undefined
    return new Promise((task) => this.gate.waitAgain(account, { account, kind, task, isOwnLane: true }))
  }

  private leftMs(account: Account, nowMs: number): number {
    const limitMs = nowMs < this.sharedUntilMs && !this.gate.hasCredit(account) ? busyTurnMs : turnMs
    return limitMs - this.spentMs - (this.account === undefined ? 0 : nowMs - this.startMs)
  }

  private begin(account: Account, kind: StepKind, nowMs: number, allowedMs: number): void {
    if (account.meter !== this.lastMeter && account !== brokerAccount) {
      if (this.lastMeter !== undefined) this.sharedUntilMs = nowMs + sharedMs
      this.lastMeter = account.meter
    }
    if (this.account !== undefined) this.end(nowMs)
    this.account = account
    this.kind = kind
    this.startMs = nowMs
    this.endMs = nowMs + allowedMs
  }

  private end(nowMs: number): void {
    const account = this.account!
    const tookMs = nowMs - this.startMs
    this.account = this.resumed = undefined
    this.spentMs += tookMs
    this.gate.charge(account, tookMs)
    account.meter.timeMs += tookMs
    account.timeLimit?.spend(tookMs)
    if (nowMs - Math.max(this.startMs, this.endMs) > overrunMs) this.onLongStep(this.kind)
    this.requestTurn()
  }

  private requestEnd(): void {
    if (this.isEndDue) return
    this.isEndDue = true
    if (this.loop.afterPromises === undefined) void resolved.then(this.onEnd)
    else this.loop.afterPromises(this.onEnd)
  }

  private readonly onEnd = (): void => {
    this.isEndDue = false
    this.leave()
    this.runNext()
  }

  /** A thread with little to do lets several turns count as one, which saves a callback for each request. */
  private requestTurn(): void {
    if (this.isTurnDue || this.spentMs < busyTurnMs / 2) return
    this.isTurnDue = true
    this.loop.nextTurn(this.onTurn)
  }

  private readonly onTurn = (): void => {
    this.leave()
    this.isTurnDue = false
    this.spentMs = 0
    this.runNext()
  }

  private runNext(): void {
    const step = this.gate.peek()
    if (step === undefined) return
    const nowMs = this.loop.nowMs()
    const leftMs = this.leftMs(step.account, nowMs)
    if (leftMs <= 0) return
    this.gate.take()
    this.begin(step.account, step.kind, nowMs, Math.max(minStepMs, leftMs))
    if (step.isOwnLane) this.resumed = step.account
    this.requestEnd()
    step.task()
  }
}
