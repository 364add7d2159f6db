/**
 * What the copies of a set send each other. Any message may be lost, late, out of order or delivered twice.
 * Runs on: shard worker. Touches: types only.
 */

export interface RaftParcel {
  readonly kind: 'raft'
  /** raftpb.Message; its entries hold references. */
  readonly bytes: Uint8Array
  /** One for each entry. */
  readonly bodies: readonly Uint8Array[]
}

export interface PartitionBounds {
  readonly partitionId: number
  readonly logStartOffset: number
  readonly highWatermark: number
}

/** From a copy that is behind what raft's log still has. */
export interface PullRequest {
  readonly kind: 'pull'
  /** Of the metadata image that `bounds` follows. */
  readonly imageVersion: number
  readonly bounds: readonly PartitionBounds[]
}

export interface PullAnswer {
  readonly kind: 'pulled'
  /** Of the request: the changes fit these and no others. */
  readonly bounds: readonly PartitionBounds[]
  readonly body: Uint8Array
  readonly reference: Uint8Array
  /** With these changes the partitions hold all entries up to this index; 0: there is more to pull. */
  readonly completeIndex: number
}

export type PeerContent = RaftParcel | PullRequest | PullAnswer

export interface PeerMessage {
  readonly setId: number
  /** Raft ids. */
  readonly from: number
  readonly to: number
  readonly content: PeerContent
}
