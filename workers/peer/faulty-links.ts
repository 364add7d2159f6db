/**
 * Injected faults between two brokers. In each direction, frames are either dropped or delayed in order.
 * Runs on: peer worker. Touches: a timer.
 */
import { peerLimits } from '#core/base/config/peer-limits.js'
import type { NetworkFault } from '#core/threads/mailbox/peer-messages.js'

interface Delayed {
  readonly dueMs: number
  readonly body: Buffer
  readonly deliver: (body: Buffer) => void
}

const overheadBytes = 256

export class FaultyDirection {
  /** Their end times are on the monotonic clock. */
  private faults: readonly NetworkFault[] = []
  private readonly delayed: Delayed[] = []
  private delayedBytes = 0

  /** Whether frames must go through `pass`. */
  get isActive(): boolean {
    if (this.faults.length > 0) this.faults = this.faults.filter(({ untilMs }) => untilMs > performance.now())
    return this.faults.length > 0 || this.delayed.length > 0
  }

  get isCut(): boolean {
    return this.isActive && this.faults.some(({ delayMs }) => delayMs === undefined)
  }

  replace(faults: readonly NetworkFault[]): void {
    this.faults = faults.map((fault) => ({ ...fault, untilMs: fault.untilMs - Date.now() + performance.now() }))
  }

  /** Returns false if the frame is dropped. */
  pass(body: Uint8Array, deliver: (body: Buffer) => void): boolean {
    if (this.isCut || this.delayedBytes > 2 * peerLimits.queueBytes) return false
    const nowMs = performance.now()
    const dueMs = Math.max(nowMs, ...this.faults.map(({ delayMs = 0, untilMs }) => Math.min(nowMs + delayMs, untilMs)))
    this.delayedBytes += body.length + overheadBytes
    if (this.delayed.push({ dueMs, body: Buffer.from(body), deliver }) === 1) this.schedule()
    return true
  }

  private schedule(): void {
    setTimeout(() => this.deliverDue(), this.delayed[0]!.dueMs - performance.now()).unref()
  }

  private deliverDue(): void {
    const { delayed } = this
    const nowMs = performance.now()
    const firstLater = delayed.findIndex(({ dueMs }) => dueMs > nowMs)
    const due = delayed.splice(0, firstLater < 0 ? delayed.length : firstLater)
    if (delayed.length > 0) this.schedule()
    for (const { body, deliver } of due) {
      this.delayedBytes -= body.length + overheadBytes
      deliver(body)
    }
  }
}

/** Both directions between this broker and one other. */
export class FaultyLink {
  readonly inbound = new FaultyDirection()
  readonly outbound = new FaultyDirection()

  get isCut(): boolean {
    return this.inbound.isCut || this.outbound.isCut
  }
}

export class FaultyLinks {
  private readonly links = new Map<number, FaultyLink>()

  of(brokerId: number): FaultyLink {
    if (!this.links.has(brokerId)) this.links.set(brokerId, new FaultyLink())
    return this.links.get(brokerId)!
  }

  replace(all: readonly NetworkFault[]): void {
    for (const brokerId of new Set([...this.links.keys(), ...all.flatMap(({ brokers }) => brokers)])) {
      const own = all.filter(({ brokers }) => brokers.includes(brokerId))
      this.of(brokerId).inbound.replace(own.filter(({ direction }) => direction !== 'out'))
      this.of(brokerId).outbound.replace(own.filter(({ direction }) => direction !== 'in'))
    }
  }
}
