/**
 * Limits the work that one front end has under way in a shard, because a newcomer waits for all of that.
 * Runs on: front-end threads. Touches: the request ring (reads). Costs are milliseconds of the shard's time.
 *
 * An append counts until it is answered, since in a cluster it waits for the followers and not in the ring. Any other
 * request counts until the shard has read it. The shard then reports what it took, and its account pays the difference.
 * The sockets of a standalone shard end their appends earlier, with `endRead`.
 */
import { RequestType } from '#core/threads/mailbox/shard-frames.js'
import type { RingProducer } from '#core/threads/ring/ring.js'
import type { Account } from '../fair/account.js'

/** This is 1.5 MiB of batches. Twice as much doubled a quiet client's P99 beside bulk producers, who gained nothing. */
export const windowMs = 4
const appendBytesPerMs = 384 * 1024
const appendMs = 0.002
const otherBytesPerMs = 16 * 1024
const otherMs = 0.01
/** Each account may have this much under way beside the window, so a quiet client doesn't wait for room. */
const allowanceMs = 0.25
/** Added to an account's estimates until the shard has timed its requests. */
const firstSurchargeMs = 0.1
/** An append that the shard has read stops counting at this age, so that a stalled set doesn't stop the others. */
const patienceMs = 50
/** A shard that reads nothing for this long gets all that fits, so it sees the heartbeats before it ends sessions. */
const stalledMs = 1000

interface Use {
  readonly account: Account
  underWayMs: number
  /** By how much its recent timed requests exceeded their estimates. */
  surchargeMs: number
}

export interface Passage {
  readonly use: Use
  readonly type: number
  readonly mark: number
  readonly enteredMs: number
  readonly estimateMs: number
  readonly isInWindow: boolean
  readonly endsWithAnswer: boolean
  /** 0 once it has stopped counting. */
  countedMs: number
  next: Passage | undefined
}

export function isAppend(type: number): boolean {
  return type === RequestType.produce || type === RequestType.stream || type === RequestType.produceIf
}

export function estimateMsOf(type: number, bodyBytes: number): number {
  return isAppend(type) ? appendMs + bodyBytes / appendBytesPerMs : otherMs + bodyBytes / otherBytesPerMs
}

export class RingWindow {
  /** Less than `windowMs` while the threads of a listener divide one window. */
  sizeMs = windowMs
  private readonly ring: RingProducer
  private readonly charge: (account: Account, costMs: number) => void
  private readonly uses = new WeakMap<Account, Use>()
  private underWayMs = 0
  // One list, in the order of the ring.
  private oldest: Passage | undefined
  private firstUnread: Passage | undefined
  private newest: Passage | undefined
  private progressMs = 0

  constructor(ring: RingProducer, charge: (account: Account, costMs: number) => void) {
    this.ring = ring
    this.charge = charge
  }

  /** The last request may exceed the window, so none is too large. */
  hasRoom(account: Account, type: number, estimateMs: number, nowMs: number): boolean {
    if (this.underWayMs < this.sizeMs) return true
    this.review(nowMs)
    const use = this.useOf(account)
    if (this.underWayMs < this.sizeMs || use.underWayMs + expectedMs(use, type, estimateMs) <= allowanceMs) return true
    return this.firstUnread !== undefined && nowMs - this.progressMs >= stalledMs
  }

  /** Counts the request that was just published. Pass the result to `end` when it is answered. */
  enter(account: Account, type: number, estimateMs: number, hasAnswer: boolean, nowMs: number): Passage {
    const use = this.useOf(account)
    const countedMs = expectedMs(use, type, estimateMs)
    use.underWayMs += countedMs
    const isInWindow = use.underWayMs > allowanceMs
    if (isInWindow) this.underWayMs += countedMs
    const endsWithAnswer = hasAnswer && isAppend(type)
    const mark = this.ring.mark()
    const passage = {
      use,
      type,
      mark,
      enteredMs: nowMs,
      estimateMs,
      isInWindow,
      endsWithAnswer,
      countedMs,
      next: undefined,
    }
    if (this.oldest === undefined) this.oldest = passage
    else this.newest!.next = passage
    if (this.firstUnread === undefined) this.progressMs = nowMs
    this.firstUnread ??= passage
    return (this.newest = passage)
  }

  end(passage: Passage): void {
    passage.use.underWayMs -= passage.countedMs
    if (passage.isInWindow) this.underWayMs -= passage.countedMs
    passage.countedMs = 0
  }

  /** Stops counting the appends that the shard has read, without waiting for their answers. */
  endRead(nowMs: number): void {
    this.review(nowMs)
    for (let old = this.oldest; old !== undefined && old !== this.firstUnread; old = old.next) this.end(old)
  }

  get isEmpty(): boolean {
    return this.oldest === undefined
  }

  /** Takes note of what the shard has read since the last call. */
  review(nowMs: number): void {
    for (let read = this.firstUnread; read !== undefined && this.ring.isReleased(read.mark); read = read.next) {
      if (read.type !== RequestType.produce) this.correct(read)
      if (!read.endsWithAnswer) this.end(read)
      this.firstUnread = read.next
      this.progressMs = nowMs
    }
    for (let old = this.oldest; old !== undefined && old !== this.firstUnread; old = this.oldest) {
      if (old.countedMs > 0 && nowMs - old.enteredMs < patienceMs) return
      this.end(old)
      this.oldest = old.next
      // A request that stays unanswered must not keep all later ones in memory.
      old.next = undefined
    }
  }

  private correct({ use, type, mark, estimateMs }: Passage): void {
    const costMs = this.ring.costOf(mark)
    if (costMs < 0) return
    const excessMs = Math.max(0, costMs - estimateMs)
    use.surchargeMs += (excessMs - use.surchargeMs) / 4
    // The shard's time for an append leaves out the write, so it earns no refund.
    this.charge(use.account, isAppend(type) ? excessMs : costMs - estimateMs)
  }

  private useOf(account: Account): Use {
    let use = this.uses.get(account)
    if (use === undefined) this.uses.set(account, (use = { account, underWayMs: 0, surchargeMs: firstSurchargeMs }))
    return use
  }
}

function expectedMs(use: Use, type: number, estimateMs: number): number {
  return type === RequestType.produce ? estimateMs : estimateMs + use.surchargeMs
}
