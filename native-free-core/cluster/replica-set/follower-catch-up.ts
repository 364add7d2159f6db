/**
 * Catches up a copy that is behind the start of its leader's log. Raft's snapshot message holds no records, so the copy
 * holds it back and pulls what its partitions lack. It passes the message to raft only once they have everything up to
 * its index.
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

  /** Whether no leader seems to be waiting for this catch-up any more. */
  isAbandoned(nowMs: number): boolean {
    return nowMs - this.offeredMs > abandonedAfterMs
  }

  get isComplete(): boolean {
    return this.completeIndex >= this.snapshot.index
  }

  /** Call this once the last pull answer is written and applied. */
  applied(nowMs: number): void {
    this.completeIndex = Math.max(this.completeIndex, this.pulling.taken(nowMs).completeIndex)
  }
}
