/**
 * The part of the metadata that says which broker holds what. A broker on its own has none.
 * Runs on: every thread. Touches: nothing.
 */

export interface ClusterImage {
  /** A partition's slot is `partitionId % slotCount`, for good. Every broker's number of shards divides it. */
  readonly slotCount: number
  /** Rises when every broker knows the next level. */
  readonly featureLevel: number
  /** Of the last image that changed a set, or the set, broker or move of an existing partition. */
  readonly placementVersion: number
  readonly nextCopyNumber: number
  /** An operator asked for an even spread, and it is not reached yet. */
  readonly isRebalancing?: boolean
  /** By their ids, which count from 0. */
  readonly sets: readonly SetImage[]
}

export interface SetImage {
  readonly setId: number
  /** Of all its partitions. */
  readonly slot: number
  readonly replicationFactor: number
  /** Empty: the set is retired. It has no partitions, and gets none. */
  readonly members: readonly SetMember[]
  /** The raft ids that the set began with. After `recover-set`: the one survivor. */
  readonly founders: readonly number[]
  /** Of the image in which `recover-set` last gave up all other copies; 0: never. */
  readonly recoveredVersion: number
  /** The broker that takes the lead whenever it is in sync. */
  readonly preferredLeader: number
  /** It holds only partitions that an operator has assigned to its brokers. See assignments.ts. */
  readonly isPinned?: boolean
}

/** One copy of a set. Its broker deletes it when the image lists it no more. */
export interface SetMember {
  /** From `copyIdOf`. Never used for another copy. */
  readonly raftId: number
  /** A broker that runs on another data folder doesn't hold this copy. */
  readonly storageId: string
  /** The set's leader makes raft follow: it adds and promotes those that join, then removes those that leave. */
  readonly state: 'joining' | 'voting' | 'leaving'
}

/** A partition on its way to another set, or to one broker. It takes no writes while it is `closing`. */
export interface PartitionMove {
  readonly to: { readonly setId: number } | { readonly brokerId: number }
  readonly phase: 'copying' | 'closing'
  /** Of the image in which this phase began. */
  readonly version: number
  /** How often closing took too long. */
  readonly retries?: number
}

const brokerIds = 65_536

/** A copy's raft id names its broker, so messages find their way without metadata. `copyNumber` starts at 1. */
export function copyIdOf(copyNumber: number, brokerId: number): number {
  return copyNumber * brokerIds + brokerId
}

export function brokerOfCopy(raftId: number): number {
  return raftId % brokerIds
}
