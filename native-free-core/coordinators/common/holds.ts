/**
 * The request with which a broker learns what readers still need: the unfinished jobs of queues, which retention keeps,
 * and the positions of groups in compacted topics, above which tombstones stay.
 * Runs on: main and shard workers. Touches: nothing.
 */
import { bool, i64, list, struct, type ValueOf } from './shapes.js'

/** An offset or a time that holds nothing. Infinity has no encoding. */
export const unheld = Number.MAX_SAFE_INTEGER

const partitionNeeds = struct({
  partitionId: i64,
  /** The first job that is unfinished and not delayed. */
  jobOffset: i64,
  /** Delayed jobs below that offset are unfinished if they are due at this time or later. */
  jobDueMs: i64,
  /** A queue runs the partition's jobs in order by key. */
  isOrdered: bool,
  /** The lowest offset that a group has committed. */
  groupOffset: i64,
})
export type PartitionNeeds = ValueOf<typeof partitionNeeds>

/** Its number is in the range of queues, so that a coordinator of an older release refuses it with an error. */
export const needsMessage = { api: 0x1_0330, response: list(partitionNeeds) } as const

/** The needs of many readers, merged for each partition. */
export class NeedsTable {
  readonly rows = new Map<number, PartitionNeeds>()

  add(partitionId: number, needs: Partial<PartitionNeeds>): void {
    const known = this.rows.get(partitionId)
    const least = (field: 'jobOffset' | 'jobDueMs' | 'groupOffset'): number =>
      Math.min(needs[field] ?? unheld, known?.[field] ?? unheld)
    this.rows.set(partitionId, {
      partitionId,
      jobOffset: least('jobOffset'),
      jobDueMs: least('jobDueMs'),
      isOrdered: needs.isOrdered === true || known?.isOrdered === true,
      groupOffset: least('groupOffset'),
    })
  }
}

/** What main sends to the shards, from the answers of all coordinators. */
export interface NeedsReport {
  /** When the oldest of the answers was asked for, or 0 if a coordinator has never answered. */
  readonly knownMs: number
  /** The answers may lack partitions with this id or a higher one. */
  readonly nextPartitionId: number
  readonly rows: ReadonlyMap<number, PartitionNeeds>
}

/** What a partition keeps for its readers, however old it is. */
export interface Hold {
  /** Records at this offset or above don't expire. */
  readonly heldOffset: number
  /** Records from this time or later don't expire. */
  readonly heldMs: number
  /** Tombstones at this offset or above stay. */
  readonly heldTombstoneOffset: number
}

export const holdOfAll: Hold = { heldOffset: 0, heldMs: 0, heldTombstoneOffset: 0 }
