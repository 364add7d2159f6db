/**
 * Limits the memory that all clients hold together. At the limit, the sender that holds the most loses its oldest
 * request or socket.
 * Runs on: front-end threads. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'

interface Holder {
  /** Frees what it holds. */
  cutOff(): void
}

interface Share {
  readonly sender: unknown
  /** In the order in which they began to wait. */
  readonly held: Map<Holder, number>
  heldBytes: number
}

/** The limit on connections is enough to bound such amounts. */
const negligibleBytes = 16 * 1024

export class Backlog {
  private readonly bySender = new Map<unknown, Share>()
  private readonly byHolder = new Map<Holder, Share>()
  private heldBytes = 0

  /** `sender` is as `senderOf` returns it. */
  add(holder: Holder, sizeBytes: number, sender?: unknown): void {
    const share = this.byHolder.get(holder) ?? this.bySender.get(sender) ?? { sender, held: new Map(), heldBytes: 0 }
    this.bySender.set(share.sender, share)
    this.byHolder.set(holder, share)
    share.held.set(holder, this.sizeOf(holder) + sizeBytes)
    share.heldBytes += sizeBytes
    this.heldBytes += sizeBytes
    while (this.heldBytes > fixedLimits.httpBacklogBytes) this.cutOne()
  }

  /** For a holder that knows its total. */
  set(holder: Holder, sizeBytes: number, sender: unknown): void {
    if (sizeBytes <= negligibleBytes) this.delete(holder)
    else this.add(holder, sizeBytes - this.sizeOf(holder), sender)
  }

  delete(holder: Holder): void {
    const share = this.byHolder.get(holder)
    if (share === undefined) return
    const sizeBytes = this.sizeOf(holder)
    this.heldBytes -= sizeBytes
    share.heldBytes -= sizeBytes
    share.held.delete(holder)
    this.byHolder.delete(holder)
    if (share.held.size === 0) this.bySender.delete(share.sender)
  }

  private sizeOf(holder: Holder): number {
    return this.byHolder.get(holder)?.held.get(holder) ?? 0
  }

  private cutOne(): void {
    const largest = [...this.bySender.values()].reduce((one, other) => (other.heldBytes > one.heldBytes ? other : one))
    const oldest = largest.held.keys().next().value!
    this.delete(oldest)
    oldest.cutOff()
  }
}
