/**
 * A front end's loop over its reply rings. When its doorbell rings, it drains replies for half a millisecond, lets
 * sessions send, advances the fan-out, and yields to the event loop.
 * Runs on: front-end threads. Touches: the front end's doorbell, a timer. Never blocks.
 */
import type { EventLoop } from '../event-loop.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'

/** How long one turn may drain, and how long it may fan out. */
const turnMs = 0.5
/** A lost wake-up would be a bug, and this bounds the delay that it causes. The timer also keeps the process alive. */
const watchdogIntervalMs = 1000
/** The retry interval while requests wait for space in a ring, because shards don't signal when they free some. */
const retryMs = 1

export interface ReplySource {
  drain(deadlineMs: number): boolean
  hasReplies(): boolean
  readonly hasWaiting: boolean
  pumpWaiting(): void
  flush(): void
}

export interface PumpWork {
  /** At the start of a turn. */
  onTurn(nowMs: number): void
  /** Called after replies were taken, so that acknowledgements go out first. */
  afterDrain(): void
  /** Advances deliveries until `deadlineMs`. Returns true if there is more to do. */
  fanOut(deadlineMs: number): boolean
}

export class ReplyPump {
  private readonly loop: EventLoop
  private readonly doorbell: Doorbell
  private readonly sources: readonly ReplySource[]
  private readonly work: PumpWork
  private isArmed = false
  private isScheduled = false
  /** Whether a turn is running. Its output is sent when it ends. */
  isRunning = false
  private isRetrying = false
  /** Undefined once the pump has stopped. */
  private stopWatchdog: (() => void) | undefined
  private readonly turn = (): void => {
    this.isScheduled = false
    this.run()
  }
  private readonly onRung = (): void => {
    this.isArmed = false
    if (!this.isScheduled) this.run()
  }

  constructor(loop: EventLoop, doorbell: SharedArrayBuffer, sources: readonly ReplySource[], work: PumpWork) {
    this.loop = loop
    this.doorbell = new Doorbell(doorbell)
    this.sources = sources
    this.work = work
  }

  start(): void {
    this.stopWatchdog = this.loop.every(watchdogIntervalMs, () => {
      if (this.sources.some((source) => source.hasReplies())) this.kick()
    })
    this.run()
  }

  stop(): void {
    this.stopWatchdog?.()
    this.stopWatchdog = undefined
    // Resolve the doorbell's last waiter, so that no promise is left pending.
    this.doorbell.ring()
  }

  /** Runs a turn soon. */
  kick(): void {
    if (this.isScheduled || this.stopWatchdog === undefined) return
    this.isScheduled = true
    this.loop.nextTurn(this.turn)
  }

  private run(): void {
    if (this.stopWatchdog === undefined) return
    this.isRunning = true
    const hasMore = this.oneTurn()
    this.isRunning = false
    if (hasMore) return this.kick()
    this.doorbell.park()
    if (this.sources.some((source) => source.hasReplies())) {
      this.doorbell.unpark()
      return this.kick()
    }
    this.arm()
  }

  private oneTurn(): boolean {
    let hasMore = false
    const nowMs = this.loop.nowMs()
    const deadlineMs = nowMs + turnMs
    this.work.onTurn(nowMs)
    for (const source of this.sources) if (source.drain(deadlineMs)) hasMore = true
    this.work.afterDrain()
    if (this.work.fanOut(this.loop.nowMs() + turnMs)) hasMore = true
    let isWaiting = false
    for (const source of this.sources) {
      if (source.hasWaiting) source.pumpWaiting()
      if (source.hasWaiting) isWaiting = true
      source.flush()
    }
    if (isWaiting) this.retrySoon()
    return hasMore
  }

  private retrySoon(): void {
    if (this.isRetrying) return
    this.isRetrying = true
    this.loop.after(retryMs, () => {
      this.isRetrying = false
      this.kick()
    })
  }

  /** At most one wait is outstanding. If the old one is still pending, the doorbell resolves that one. */
  private arm(): void {
    if (this.isArmed) return
    const rung = this.doorbell.wait()
    if (rung === undefined) return this.kick()
    this.isArmed = true
    void rung.then(this.onRung)
  }
}
