/**
 * What crosses the boundary of the raft module: entries, states, messages, as etcd's raft names them.
 * Runs on: the metadata worker, shards with sets. Touches: types and constants only.
 */

export const EntryType = { normal: 0, confChange: 1, confChangeV2: 2 } as const
export const RaftRole = { follower: 0, candidate: 1, leader: 2, preCandidate: 3 } as const
export const MessageType = {
  proposal: 2,
  append: 3,
  appendReply: 4,
  voteReply: 6,
  snapshot: 7,
  heartbeat: 8,
  heartbeatReply: 9,
  transferLeader: 13,
  preVote: 17,
  preVoteReply: 18,
} as const
export const ConfChangeType = { addNode: 0, removeNode: 1, updateNode: 2, addLearner: 3 } as const

export interface RaftEntry {
  readonly index: number
  readonly term: number
  /** An EntryType value. */
  readonly type: number
  readonly data: Uint8Array
}

export interface HardState {
  readonly term: number
  /** The node that this node voted for in the term, or 0 if it hasn't voted. */
  readonly vote: number
  readonly commit: number
}

export interface SoftState {
  /** 0 if no leader is known. */
  readonly leader: number
  /** A RaftRole value. */
  readonly role: number
}

export interface ConfState {
  readonly voters: readonly number[]
  readonly learners: readonly number[]
  readonly votersOutgoing: readonly number[]
  readonly learnersNext: readonly number[]
  readonly autoLeave: boolean
}

export interface RaftSnapshot {
  /** The index of the last entry that the snapshot covers. */
  readonly index: number
  readonly term: number
  readonly confState: ConfState
  readonly data: Uint8Array
}

export interface RaftMessage {
  readonly to: number
  readonly type: number
  /** raftpb.Message in protobuf. */
  readonly bytes: Uint8Array
}

export interface Ready {
  readonly softState: SoftState | undefined
  /** Persist this together with the entries. */
  readonly hardState: HardState | undefined
  /** A snapshot from the leader, which replaces the log and the state. */
  readonly snapshot: RaftSnapshot | undefined
  /** False if nothing in this Ready has to be on disk before the messages are sent. */
  readonly mustSync: boolean
  /** Persist these BEFORE sending the messages for which `waitsForDisk` is true. */
  readonly entries: readonly RaftEntry[]
  readonly messages: readonly RaftMessage[]
  /** Apply these after persisting. */
  readonly committed: readonly RaftEntry[]
}

/**
 * True for messages that vouch for what is on the sender's disk. All others, including a leader's appends, may be sent
 * at once.
 */
export function waitsForDisk(message: RaftMessage): boolean {
  const { type } = message
  return type === MessageType.appendReply || type === MessageType.voteReply || type === MessageType.preVoteReply
}

export interface ConfChange {
  readonly context?: Uint8Array
  readonly changes: readonly { readonly type: number; readonly id: number }[]
}

export interface RaftProgress {
  readonly id: number
  readonly match: number
  readonly next: number
  readonly pendingSnapshot: number
  readonly state: number
  readonly isLearner: boolean
  readonly isRecentlyActive: boolean
  readonly isPaused: boolean
}

export interface RaftStatus {
  readonly id: number
  readonly term: number
  readonly vote: number
  readonly commit: number
  readonly leader: number
  readonly applied: number
  readonly transferee: number
  readonly firstIndex: number
  readonly lastIndex: number
  readonly role: number
  /** On the leader only. */
  readonly progress: readonly RaftProgress[]
}

/** The settings that a node starts with. A limit of 0 bytes means no limit. `RaftWriter.config` has the defaults. */
export interface RaftConfig {
  /** Not 0. */
  readonly id: number
  readonly electionTicks?: number
  readonly heartbeatTicks?: number
  readonly maxMessageBytes?: number
  readonly maxUncommittedBytes?: number
  readonly maxInflightBytes?: number
  readonly maxInflightMessages?: number
  readonly checkQuorum?: boolean
  readonly preVote?: boolean
  readonly stepDownOnRemoval?: boolean
  /** 0 debug, 1 info, 2 warning, 3 error. */
  readonly logLevel?: number
  /** What the host has persisted. */
  readonly applied: number
  readonly hardState: HardState | undefined
  readonly snapshot: RaftSnapshot
  readonly entries: readonly RaftEntry[]
}

export function confStateOf(voters: readonly number[]): ConfState {
  return { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false }
}
