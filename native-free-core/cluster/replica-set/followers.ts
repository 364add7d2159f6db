/**
 * What a leader knows about the other copies of its set, from what they report. Agreement never depends on it.
 * Runs on: shard worker. Touches: nothing.
 */
import { brokerOfCopy } from '../placement/cluster-image.js'
import type { Quiesce, FollowerStatus } from './peer-message.js'

/** A copy is in sync while it is less than this behind. */
export const inSyncMs = 1000

interface Follower {
  standing: FollowerStatus | Quiesce | undefined
  /** The last time at which the leader had nothing that this copy still lacks. */
  caughtUpMs: number
  hasCaughtUp: boolean
  /** The leader's index at an earlier time. Under load a copy never fully catches up, but it does pass such marks. */
  mark: { readonly index: number; readonly timeMs: number }
  behindRecords: number
}

export class Followers {
  private readonly byId = new Map<number, Follower>()

  of(raftId: number, leaderIndex: number, nowMs: number): Follower {
    let follower = this.byId.get(raftId)
    if (follower === undefined) {
      const mark = { index: leaderIndex, timeMs: nowMs }
      follower = { standing: undefined, caughtUpMs: nowMs, hasCaughtUp: false, mark, behindRecords: 0 }
      this.byId.set(raftId, follower)
    }
    return follower
  }

  note(raftId: number, standing: FollowerStatus | Quiesce, own: FollowerStatus, nowMs: number): void {
    const follower = this.of(raftId, own.appliedIndex, nowMs)
    follower.standing = standing
    follower.behindRecords = Math.max(0, own.records - standing.records)
    if (standing.appliedIndex < follower.mark.index) return
    follower.hasCaughtUp = true
    follower.caughtUpMs = standing.appliedIndex >= own.appliedIndex ? nowMs : follower.mark.timeMs
    follower.mark = { index: own.appliedIndex, timeMs: nowMs }
  }

  brokerDown(brokerId: number): void {
    for (const [raftId, follower] of this.byId) if (brokerOfCopy(raftId) === brokerId) follower.hasCaughtUp = false
  }

  /** Quiet copies send no reports, so they count as caught up until `timeMs`. */
  extendTo(timeMs: number): void {
    for (const follower of this.byId.values()) follower.caughtUpMs = timeMs
  }

  /** Undoes any extension by `extendTo` beyond this time. */
  limitTo(timeMs: number): void {
    for (const follower of this.byId.values()) follower.caughtUpMs = Math.min(follower.caughtUpMs, timeMs)
  }

  isLevel(raftId: number, leaderIndex: number, nowMs: number): boolean {
    return this.isInSync(raftId, nowMs) && this.byId.get(raftId)!.standing!.appliedIndex === leaderIndex
  }

  isInSync(raftId: number, nowMs: number): boolean {
    const follower = this.byId.get(raftId)
    return follower?.hasCaughtUp === true && nowMs - follower.caughtUpMs < inSyncMs
  }

  /** Returns the in-sync voter with this `wish` that was caught up most recently. */
  bestWith(wish: FollowerStatus['wish'], voters: readonly number[], nowMs: number): number | undefined {
    const able = voters.filter((id) => this.isInSync(id, nowMs) && this.byId.get(id)!.standing!.wish === wish)
    return able.sort((one, other) => this.byId.get(other)!.caughtUpMs - this.byId.get(one)!.caughtUpMs)[0]
  }
}
