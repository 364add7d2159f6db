/**
 * Gives a front end's long-running work a few milliseconds in each turn of the event loop, shared by all callers. Work
 * that needs more continues in a later turn. Senders take turns, and each sender's work stays in order.
 * Runs on: front-end threads. Touches: nothing.
 */
import type { EventLoop } from '../event-loop.js'
import { RoundRobinQueue } from '#core/base/queues/round-robin-queue.js'

const turnMs = 4

export class TimeSlicer {
  private readonly loop: EventLoop
  private endsMs = 0
  private isUnderWay = false
  private readonly waiting = new RoundRobinQueue<() => void>()
  private readonly onTurn = (): void => {
    this.isUnderWay = false
    const next = this.waiting.shift()
    if (next === undefined) return
    this.begin()
    next()
  }

  constructor(loop: EventLoop) {
    this.loop = loop
  }

  /** Whether this turn's time is used up. */
  isOver(): boolean {
    if (!this.isUnderWay) this.begin()
    return this.loop.nowMs() >= this.endsMs
  }

  /** Resolves in a later turn. `sender` is as `senderOf` returns it. */
  next(sender: unknown): Promise<void> {
    if (!this.isUnderWay) this.begin()
    return new Promise((resolve) => this.waiting.push(sender, resolve))
  }

  private begin(): void {
    this.isUnderWay = true
    this.endsMs = this.loop.nowMs() + turnMs
    this.loop.nextTurn(this.onTurn)
  }
}
