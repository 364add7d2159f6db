/**
 * The part of the metadata that says which broker holds what. A standalone broker has none.
 * Runs on: every thread. Touches: nothing.
 */

export interface ClusterImage {
  /**
   * A partition's slot is `partitionId % slotCount` and never changes. Every broker's shard count divides `slotCount`.
   */
  readonly slotCount: number
  /** Rises when every broker knows the next level. */
  readonly featureLevel: number
  /** The version of the last image that changed a set, or the set, broker or move of an existing partition. */
  readonly placementVersion: number
  readonly nextCopyNumber: number
  /** An operator has asked for an even spread that hasn't been reached yet. */
  readonly isRebalancing?: boolean
  /** Indexed by set id, from 0. */
  readonly sets: readonly SetImage[]
}

export interface SetImage {
  readonly setId: number
  /** The slot of all the set's partitions. */
  readonly slot: number
  readonly replicationFactor: number
  /** Empty if the set is retired. A retired set has no partitions and gets none. */
  readonly members: readonly SetMember[]
  /** The raft ids that the set began with or, after `recover-set`, that of the one survivor. */
  readonly founders: readonly number[]
  /** The version of the image in which `recover-set` last gave up all other copies, or 0 if it never has. */
  readonly recoveredVersion: number
  /** The broker that takes the lead whenever it is in sync. */
  readonly preferredLeader: number
  /** A pinned set holds only partitions that an operator has assigned to its brokers. See assignments.ts. */
  readonly isPinned?: boolean
}

/** One copy of a set. Its broker deletes the copy once it disappears from the image. */
export interface SetMember {
  /** From `copyIdOf`. Never used for another copy. */
  readonly raftId: number
  /** A broker that runs on another data folder doesn't hold this copy. */
  readonly storageId: string
  /**
   * The set's leader brings raft in line with this: it adds and promotes joining members, then removes leaving ones.
   */
  readonly state: 'joining' | 'voting' | 'leaving'
}

/** A partition on its way to another set, or to one broker. It takes no writes while it is `closing`. */
export interface PartitionMove {
  readonly to: { readonly setId: number } | { readonly brokerId: number }
  readonly phase: 'copying' | 'closing'
  /** The version of the image in which this phase began. */
  readonly version: number
  /** The number of times that closing took too long. */
  readonly retries?: number
}

const brokerIds = 65_536

/** A copy's raft id contains its broker id, so messages can be routed without metadata. `copyNumber` starts at 1. */
export function copyIdOf(copyNumber: number, brokerId: number): number {
  return copyNumber * brokerIds + brokerId
}

export function brokerOfCopy(raftId: number): number {
  return raftId % brokerIds
}
