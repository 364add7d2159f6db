/**
 * What a shard in a cluster reports to main: four times a second, and at once when a leader changes or a move is ready.
 * Runs on: shards, main. Touches: types only.
 */

export interface ShardReport {
  readonly shard: number
  /**
   * The `placementVersion` that it has followed wholly: nothing is left of copies that it had to delete. A broker may
   * get a copy of an existing set or partition only while all its shards report the newest one.
   */
  readonly followedVersion: number
  /** Why it stores no records now. */
  readonly trouble: 'disk failed' | 'disk full' | undefined
  readonly copies: readonly CopyReport[]
  readonly moves: readonly MoveReport[]
  /** Since it started: what it fetched to catch up, and for moves. */
  readonly pulledBytes: number
}

export interface CopyReport {
  readonly setId: number
  readonly raftId: number
  readonly term: number
  /** The broker that leads in that term; -1: this copy knows of none. */
  readonly leader: number
  /** Of the last entry in its log. */
  readonly lastIndex: number
  readonly lastTerm: number
  /** The sum of the high watermarks of its partitions. */
  readonly records: number
  /** It votes, has a leader, and is less than a second behind it. */
  readonly isInSync: boolean
  /** How often it has become the leader since the shard started. */
  readonly elections: number
  /** Only while it leads and takes writes. */
  readonly lead?: LeadReport | undefined
}

export interface LeadReport {
  /** As raft has them, the leader included. */
  readonly members: readonly MemberProgress[]
  /** Members that were `leaving` and are out for good: the image may forget them. */
  readonly removed: readonly number[]
}

export interface MemberProgress {
  readonly raftId: number
  readonly isVoter: boolean
  /** It has answered lately, and is less than a second behind. */
  readonly isInSync: boolean
  readonly behindRecords: number
  /** How long ago it had everything; at most as long as this leader has led. */
  readonly behindMs: number
}

/**
 * A move may finish when a `source` and the `target` of every broker that it goes to are final, at the same offset and
 * for the move's present version. A broker can be both.
 */
export interface MoveReport {
  readonly partitionId: number
  /** Of the move. */
  readonly version: number
  readonly side: 'source' | 'target'
  readonly endOffset: number
  /** Source: no record can follow. Target: all up to `endOffset` is in synced segments. */
  readonly isFinal: boolean
  /** Source: its batches have no higher epoch. The partition's `leaderEpoch` after the move must be above it. */
  readonly leaderEpoch: number
}
