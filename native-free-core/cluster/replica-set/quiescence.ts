/**
 * Decides when an idle raft group stops its ticks and heartbeats. Replica sets and the metadata both use it.
 * Runs on: shard worker, the metadata worker. Touches: nothing.
 *
 * An idle leader adds an offer to each heartbeat. A follower that accepts stops ticking, and so does the leader once
 * all have accepted. Meanwhile the peer worker's pings serve as the sign of life: when they stop, followers run the
 * ticks that they skipped. This affects only the time to an election, never agreement. See decision 0052.
 */

/** A quiet leader renews its offer this often, which repairs any state left wrong by a lost message. */
export const renewalMs = 2000
/** A group is idle when it has had no entry for this long. */
export const idleAfterMs = 500

/** How long a follower stays quiet without a renewal. Missing pings are noticed well before that. */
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

  /** Called on a leader when it offers to go quiet. */
  offer(followers: readonly number[]): void {
    this.awaited = followers
    this.isQuiet = followers.length === 0
  }

  /** Called on a leader. Returns whether this was the last follower to accept. */
  acceptedBy(follower: number): boolean {
    if (!this.awaited.includes(follower)) return false
    this.offer(this.awaited.filter((id) => id !== follower))
    return this.isQuiet
  }

  /** Called on a follower when it accepts the offer. */
  accept(): void {
    this.isQuiet = true
  }

  /** Ends the quiet period and withdraws any offer. Returns whether the group was quiet. */
  end(): boolean {
    const { isQuiet } = this
    this.isQuiet = false
    if (this.awaited.length > 0) this.awaited = []
    return isQuiet
  }
}
