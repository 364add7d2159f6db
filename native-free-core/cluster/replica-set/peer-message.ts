/**
 * What the copies of a set send each other. Any message may be lost, late, out of order or delivered twice.
 * Runs on: shard worker. Touches: types only.
 */

export interface RaftEnvelope {
  readonly kind: 'raft'
  /** raftpb.Message; its entries hold references. */
  readonly bytes: Uint8Array
  /** One for each entry. */
  readonly bodies: readonly Uint8Array[]
  /** The sender marks appends and their replies, which may take a shard link. The mark doesn't travel. */
  readonly isReplicating?: boolean
}

export interface PartitionBounds {
  readonly partitionId: number
  readonly logStartOffset: number
  readonly highWatermark: number
}

/** Sent by a copy that is behind the start of raft's log. */
export interface PullRequest {
  readonly kind: 'pull'
  /** The version of the metadata image on which `bounds` is based. */
  readonly imageVersion: number
  readonly bounds: readonly PartitionBounds[]
}

export interface PullAnswer {
  readonly kind: 'pulled'
  /** The bounds from the request. The changes apply to these bounds only. */
  readonly bounds: readonly PartitionBounds[]
  readonly body: Uint8Array
  readonly reference: Uint8Array
  /**
   * With these changes the partitions hold all entries up to this index. 0 means that there is more to pull. For a
   * move, it means that they hold everything and are closed as of this placement version.
   */
  readonly completeIndex: number
}

export const leadershipPreferences = ['declines', 'accepts', 'claims'] as const

/** From each copy to its leader, as often as heartbeats. */
export interface FollowerStatus {
  readonly kind: 'standing'
  readonly appliedIndex: number
  /** The sum of its high watermarks. */
  readonly records: number
  /** Whether it wants to lead. */
  readonly wish: (typeof leadershipPreferences)[number]
}

/** A leader's offer to stop ticking, or a follower's acceptance. */
export interface Quiesce extends Omit<FollowerStatus, 'kind'> {
  readonly kind: 'quiesce'
}

/** From each copy to all others, now and then. */
export interface ExpiredTombstones {
  readonly kind: 'expired'
  readonly placementVersion: number
  /** For each partition, the offset below which the sender has no more use for tombstones. */
  readonly offsets: readonly { readonly partitionId: number; readonly offset: number }[]
}

/** `inSync` is the leader's reply to the status of a copy that is in sync. */
export type PeerContent =
  RaftEnvelope | PullRequest | PullAnswer | FollowerStatus | Quiesce | ExpiredTombstones | { readonly kind: 'inSync' }

/** The set id of pulls for partitions that move. */
export const noSet = -1

export interface PeerMessage {
  readonly slot: number
  readonly setId: number
  /** Raft ids; with `noSet`, broker ids. */
  readonly from: number
  readonly to: number
  readonly content: PeerContent
}
