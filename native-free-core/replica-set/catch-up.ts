/**
 * A copy that is behind what its leader's log still has. Raft's snapshot message holds no records, so the copy keeps it
 * back, pulls what its partitions lack, and hands it to raft only when they hold everything up to its index.
 * Runs on: shard worker. Touches: nothing.
 */
import { refersTo } from './entry-body.js'
import type { PartitionBounds, PullAnswer } from './peer-message.js'

export interface HeldSnapshot {
  readonly from: number
  readonly index: number
  readonly message: Uint8Array
}

const askAgainMs = 200
/** A leader repeats its snapshot message this often, until the copy has taken it. */
export const snapshotRepeatMs = 1000

export class CatchUp {
  snapshot: HeldSnapshot
  private offeredMs: number
  private nextRequestMs = 0
  private answer: PullAnswer | undefined
  private completeIndex = 0

  constructor(snapshot: HeldSnapshot, nowMs: number) {
    this.snapshot = snapshot
    this.offeredMs = nowMs
  }

  offer(snapshot: HeldSnapshot, nowMs: number): void {
    this.snapshot = snapshot
    this.offeredMs = nowMs
  }

  /** No leader seems to wait for it any more. */
  isAbandoned(nowMs: number): boolean {
    return nowMs - this.offeredMs > 3 * snapshotRepeatMs
  }

  get isComplete(): boolean {
    return this.completeIndex >= this.snapshot.index
  }

  /** True when a request is to be sent now. */
  takeRequest(nowMs: number): boolean {
    if (this.answer !== undefined || nowMs < this.nextRequestMs) return false
    this.nextRequestMs = nowMs + askAgainMs
    return true
  }

  receive(answer: PullAnswer): void {
    if (refersTo(answer.reference, answer.body)) this.answer = answer
  }

  /** The changes that wait to be written. They are dropped if the partitions have moved since they were asked for. */
  bodyIf(isCurrent: (bounds: PartitionBounds) => boolean): Uint8Array | undefined {
    if (this.answer?.bounds.every(isCurrent) !== true) this.answer = undefined
    return this.answer?.body
  }

  /** Those changes are written and applied. */
  applied(): void {
    const { body, completeIndex } = this.answer!
    this.answer = undefined
    this.completeIndex = Math.max(this.completeIndex, completeIndex)
    if (body.length > 0) this.nextRequestMs = 0
  }
}
