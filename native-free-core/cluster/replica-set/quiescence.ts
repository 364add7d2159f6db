/**
 * When a raft group that has nothing to do stops its ticks and heartbeats. Replica sets and the metadata both use it.
 * Runs on: shard worker, the metadata worker. Touches: nothing.
 *
 * An idle leader adds an offer to each heartbeat. A follower that accepts stops ticking, and the leader does once all
 * have accepted. Meanwhile the peer worker's pings are the sign of life: when they stop, followers make up the ticks
 * that they left out. Only the time to an election depends on this, never agreement. See decision 0052.
 */

/** A quiet leader renews its offer this often. That repairs what a lost message has left wrong. */
export const renewalMs = 2000
/** A group is idle when it has had no entry for this long. */
export const idleAfterMs = 500

/** How long a follower stays quiet without a renewal. Pings that stop are noticed well before. */
export function leaseMsOf(electionTimeoutMs: number): number {
  return renewalMs + 2 * electionTimeoutMs
}

export class Quiescence {
  isQuiet = false
  /** The followers that have not accepted the leader's last offer yet. */
  private awaited: readonly number[] = []

  get isOffered(): boolean {
    return this.isQuiet || this.awaited.length > 0
  }

  /** For a leader. */
  offer(followers: readonly number[]): void {
    this.awaited = followers
    this.isQuiet = followers.length === 0
  }

  /** For a leader. Returns whether that was the last of them. */
  acceptedBy(follower: number): boolean {
    if (!this.awaited.includes(follower)) return false
    this.offer(this.awaited.filter((id) => id !== follower))
    return this.isQuiet
  }

  /** For a follower. */
  accept(): void {
    this.isQuiet = true
  }

  /** Also withdraws an offer. Returns whether it was quiet. */
  end(): boolean {
    const { isQuiet } = this
    this.isQuiet = false
    if (this.awaited.length > 0) this.awaited = []
    return isQuiet
  }
}
