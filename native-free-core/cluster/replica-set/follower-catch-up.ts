/**
 * A copy that is behind what its leader's log still has. Raft's snapshot message holds no records, so the copy keeps it
 * back, pulls what its partitions lack, and hands it to raft only when they hold everything up to its index.
 * Runs on: shard worker. Touches: nothing.
 */
import { RecordPuller } from './record-puller.js'

export interface HeldSnapshot {
  readonly from: number
  readonly index: number
  readonly message: Uint8Array
}

const abandonedAfterMs = 3000
/** A leader repeats its snapshot message this often, until the copy has taken it. */
export const snapshotRepeatMs = 200

export class FollowerCatchUp {
  readonly pulling = new RecordPuller()
  snapshot: HeldSnapshot
  private offeredMs: number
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
    return nowMs - this.offeredMs > abandonedAfterMs
  }

  get isComplete(): boolean {
    return this.completeIndex >= this.snapshot.index
  }

  /** The last answer is written and applied. */
  applied(nowMs: number): void {
    this.completeIndex = Math.max(this.completeIndex, this.pulling.taken(nowMs).completeIndex)
  }
}
