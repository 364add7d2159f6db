/**
 * What the sets and the moves of one shard share.
 * Runs on: shard worker. Touches: types only.
 */
import type { Holder } from '#core/cluster/placement/replica-role.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { RaftInstance } from '#core/cluster/metadata/raft/raft-instance.js'
import type { SetLimits } from '#core/cluster/replica-set/leadership.js'
import type { PeerMessage } from '#core/cluster/replica-set/peer-message.js'
import type { RewriteCounter } from '#core/threads/mailbox/rewrite-counter.js'
import type { Journal } from '../../shared/journal.js'
import type { OpenCommit } from '../open-commit.js'
import type { Partition } from '../partition.js'
import type { Settler } from '../settler.js'
import type { UnopenedPartitions } from '../unopened-partitions.js'
import type { WriteGate } from '../write-gate.js'
import type { PullResponder } from './pull-responder.js'
import type { PullBudget } from './pull-budget.js'
import type { ShardLinks } from './shard-links.js'

/** What a shard needs to be part of a cluster. */
export interface Replication {
  readonly raft: RaftInstance
  /** The minimum across all shards of all brokers, because every copy must be able to store every entry. */
  readonly smallestJournalBytes: number
  /** The batch size that every journal can hold, if that is larger. */
  readonly largestBatchBytes?: number
  /** Replaces `peerLimits.followerLagMs` where the clock is coarse. */
  readonly lagMs?: number
  readonly network: PeerNetwork
  /** A clock that keeps advancing during a turn. */
  readonly clockMs: () => number
}

export interface PeerNetwork {
  /** Absent where the network is a model. */
  readonly links?: ShardLinks
  /** Copies the message before it returns. Returns false if the message was dropped. */
  send(message: PeerMessage): boolean
  /** Sends the queued messages right away. */
  flush(): void
  readonly hasMessages: boolean
  drain(receiver: PeerReceiver): void
}

export interface PeerReceiver {
  /** If false, the bytes of all earlier messages may be overwritten. */
  readonly keepsMessages: boolean
  receive(message: PeerMessage): void
  brokerDown(brokerId: number): void
  brokerSilent(brokerId: number, silentMs: number): void
}

/** The parts of their shard that sets use. */
export interface SetHost {
  readonly partitions: ReadonlyMap<number, Partition>
  readonly unopened: UnopenedPartitions
  readonly journal: Journal
  readonly commit: OpenCommit
  readonly settler: Settler
  readonly gate: WriteGate
  readonly rewrites: RewriteCounter
  takeOffline(error: unknown): void
}

export interface SetContext {
  readonly shard: SetHost
  readonly holder: Holder
  readonly network: PeerNetwork
  readonly limits: SetLimits
  readonly budget: PullBudget
  readonly pullAnswers: PullResponder
  /**
   * The newest image. Open partitions are in the sets that it names, but opening or deleting many takes several turns.
   */
  readonly image: MetadataImage
  /** The version of the newest image whose partitions are all open. */
  readonly openedVersion: number
}
