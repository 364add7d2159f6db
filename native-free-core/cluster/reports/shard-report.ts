/**
 * What a shard in a cluster reports to main: four times a second, and at once when a leader changes or a move is ready.
 * Runs on: shards, main. Touches: types only.
 */

export interface ShardReport {
  readonly shard: number
  /**
   * The `placementVersion` that the shard has fully applied, with nothing left of the copies that it had to delete. A
   * broker may get a copy of an existing set or partition only while all its shards report the newest version.
   */
  readonly followedVersion: number
  /** Why the shard can't store records, if it can't. */
  readonly trouble: 'disk failed' | 'disk full' | undefined
  readonly copies: readonly CopyReport[]
  readonly moves: readonly MoveReport[]
  /** The bytes that the shard has fetched for catching up and for moves since it started. */
  readonly pulledBytes: number
}

export interface CopyReport {
  readonly setId: number
  readonly raftId: number
  readonly term: number
  /** The broker that leads in that term, or -1 if this copy knows of none. */
  readonly leader: number
  /** The index and term of the last entry in the copy's log. */
  readonly lastIndex: number
  readonly lastTerm: number
  /** The sum of the high watermarks of its partitions. */
  readonly records: number
  /** The copy is a voter, has a leader, and is less than a second behind it. */
  readonly isInSync: boolean
  /** How often it has become the leader since the shard started. */
  readonly elections: number
  /** Set only while the copy leads and accepts writes. */
  readonly lead?: LeadReport | undefined
}

export interface LeadReport {
  /** The members according to raft, including the leader. */
  readonly members: readonly MemberProgress[]
  /** Members that were `leaving` and are permanently removed, so the image may drop them. */
  readonly removed: readonly number[]
}

export interface MemberProgress {
  readonly raftId: number
  readonly isVoter: boolean
  /** The member has responded recently, and is less than a second behind. */
  readonly isInSync: boolean
  readonly behindRecords: number
  /** The time since the member last had everything, capped at how long this leader has led. */
  readonly behindMs: number
}

/**
 * A move may finish once a `source` report and the `target` report of every destination broker are final, at the same
 * offset and for the move's current version. A broker can be both source and target.
 */
export interface MoveReport {
  readonly partitionId: number
  /** The version of the move. */
  readonly version: number
  readonly side: 'source' | 'target'
  readonly endOffset: number
  /** On a source, no more records can follow. On a target, everything up to `endOffset` is in synced segments. */
  readonly isFinal: boolean
  /** On a source, no batch has a higher epoch. The partition's `leaderEpoch` after the move must be greater. */
  readonly leaderEpoch: number
}
