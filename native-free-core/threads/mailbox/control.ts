/**
 * Control messages between main and the workers: rare, structured, over MessagePorts.
 * Runs on: main and every worker. Touches: types only.
 * A shard never runs its event loop: it reads its port with receiveMessageOnPort after its doorbell rang.
 */
import type { JournalShape } from '#core/base/config/batch-limits.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { ShardReport } from '#core/cluster/reports/shard-report.js'
import type { NeedsReport } from '#core/coordinators/common/holds.js'
import type { ArchiveQuestion, FromArchive, PrimaryHold } from './archive-messages.js'
import type { LoanEnd, ProduceSocketEnd, ToBorrower } from './socket-loans.js'
import type { FromCompaction, ToCompaction } from './compaction-messages.js'
import type { PullRead, ReadPull } from './pull-messages.js'
import type { PeerRings } from './peer-frames.js'

/** One front-end thread's rings to one shard or to the read thread. */
export interface RingPair {
  readonly requests: SharedArrayBuffer
  readonly replies: SharedArrayBuffer
  /** The front end's doorbell: rung after a reply. */
  readonly doorbell: SharedArrayBuffer
  /** For the read thread, which writes one only between a request that names it and the reply. */
  readonly blocks?: readonly SharedArrayBuffer[]
}

/** What a shard shares with every front end. */
export interface ShardMemory {
  /** The shard's own bell: rung after a request. */
  readonly doorbell: SharedArrayBuffer
  /** The journal's memory and its shared positions (see journal-layout). */
  readonly journalMemory: SharedArrayBuffer
  readonly journalPositions: SharedArrayBuffer
  /** The same for the ring of topics that do not ask for synced writes. */
  readonly volatileMemory: SharedArrayBuffer
  readonly volatilePositions: SharedArrayBuffer
  readonly metrics: SharedArrayBuffer
  /** Figures of the shard's partitions; see PartitionBoard. */
  readonly board: SharedArrayBuffer
}

/** One shard as a front end sees it: its memory, and rings that are this front end's alone. */
export interface ShardChannel extends ShardMemory {
  readonly requests: SharedArrayBuffer
  readonly replies: SharedArrayBuffer
}

/** What every worker is started with. */
export interface WorkerSettings {
  readonly config: BrokerConfig
  /** Absolute. */
  readonly dataFolder: string
  /** Empty when the worker is spawned. It is read from the data folder, and arrives with the worker's first message. */
  readonly clusterId: Uuid
  /** A module that exports createDisk(), in place of the real disk; tests only. */
  readonly diskModule: string | undefined
  /** How many partition files the thread keeps open. Unlimited if absent. */
  readonly maxOpenFiles?: number
  /** The memory of a RewriteCounter that all threads share. Only tests without compaction leave it out. */
  readonly rewriteCounter?: SharedArrayBuffer
  /** The memory of a BrokerClock. Only tests leave it out. */
  readonly clock?: SharedArrayBuffer
  /** In a cluster: names the data folder. */
  readonly storageId?: string | undefined
}

export interface ShardSettings extends WorkerSettings, ShardMemory {
  readonly kind: 'shard'
  readonly shard: number
  readonly shardCount: number
  /** Without them, laps use all of the journals' memory. */
  readonly journalShape?: JournalShape
  readonly volatileShape?: JournalShape
  /** The front ends that exist from the start: main's. */
  readonly frontEnds: readonly RingPair[]
  /** The memory of an AppendCounter that all shards share. */
  readonly appendCounter: SharedArrayBuffer
  /** The memory of the BackgroundBudget. Tests without a read thread leave it out. */
  readonly backgroundBudget?: SharedArrayBuffer | undefined
  /** The memory of a DeletionProgress that all shards share. */
  readonly deletionProgress: SharedArrayBuffer
  /** To the sync thread: this shard's mailbox and the sync thread's doorbell. */
  readonly syncRequests: SharedArrayBuffer
  readonly syncReplies: SharedArrayBuffer
  readonly syncDoorbell: SharedArrayBuffer
  /** The core to pin the shard to, or undefined to leave it unpinned. */
  readonly core: number | undefined
  /**
   * If remains of a deleted topic last this long, the shard settles to clear them, however little there is to settle.
   */
  readonly clearAfterMs: number
  /** In a cluster. */
  readonly peerRings?: PeerRings | undefined
}

/** Front ends come and go while the broker runs, each in a thread of its own; main's is there from the start. */
export type FrontEndChange =
  | { readonly kind: 'openFrontEnd'; readonly id: number; readonly rings: RingPair }
  /** The front end's thread has ended, so nothing reads its replies. */
  | { readonly kind: 'closeFrontEnd'; readonly id: number }

export type ToShard =
  /** Sent to the first shard before it starts: prepare the folder if every journal was closed cleanly. */
  | { readonly kind: 'recover'; readonly clusterId: Uuid; readonly image: SharedArrayBuffer }
  /** Recovery is done, and this image applies. Partitions are placed by partitionId % shardCount. */
  | { readonly kind: 'start'; readonly clusterId: Uuid; readonly image: SharedArrayBuffer }
  /** The changes to the metadata, from `encodeChanges`. */
  | { readonly kind: 'changes'; readonly changes: string }
  /** Sent instead of changes if the shard missed some, or if they are not known. */
  | { readonly kind: 'image'; readonly image: SharedArrayBuffer }
  /** Keys of the configuration that change while the broker runs. */
  | { readonly kind: 'settings'; readonly settings: ShardLiveSettings }
  /** What queues and groups still need of the partitions. */
  | { readonly kind: 'needs'; readonly report: NeedsReport }
  /** Answered from the shard's loop, so a stuck shard doesn't answer. */
  | { readonly kind: 'ping'; readonly token: number }
  | FrontEndChange
  | FromCompaction
  | FromArchive
  | PrimaryHold
  | PullRead
  | ToBorrower
  /** Other brokers must lead all of the shard's replica sets from now on. */
  | { readonly kind: 'handOver' }
  | { readonly kind: 'stop' }

export interface ShardLiveSettings {
  readonly diskReserveBytes: number
  readonly retentionCheckIntervalMs: number
  readonly compactionCheckIntervalMs: number
  readonly producerIdExpirationMs: number
  readonly catchUpBytesPerSecond: number
}

export type FromShard =
  /** The report is undefined if there is something to replay, which the sync worker does. */
  | { readonly kind: 'recovered'; readonly report: RecoveryReport | undefined }
  | { readonly kind: 'ready'; readonly commitLatencyMs: number }
  /** The first task for the sync thread is waiting, so that thread has to run from now on. */
  | { readonly kind: 'needSync' }
  /** Changes of the metadata were missed: the next message about it must be the whole image. */
  | { readonly kind: 'needImage' }
  /** Partitions of this version are open here. */
  | { readonly kind: 'applied'; readonly version: number }
  /**
   * Nothing in this shard's journal or folders names a topic that images up to this version have deleted, nor will
   * after a power cut at any moment.
   */
  | { readonly kind: 'cleared'; readonly version: number }
  | { readonly kind: 'report'; readonly report: ShardReport }
  | ToCompaction
  | ArchiveQuestion
  | ReadPull
  | LoanEnd
  | ProduceSocketEnd
  | { readonly kind: 'pong'; readonly token: number }
  /** Everything is settled and synced; the thread ends. */
  | { readonly kind: 'stopped' }
  /** Writes are refused from now on: the disk failed. */
  | { readonly kind: 'offline'; readonly code: number; readonly message: string; readonly remedy: string }
  | { readonly kind: 'log'; readonly level: 'debug' | 'info' | 'warn' | 'error'; readonly message: string }
  | { readonly kind: 'fatal'; readonly code: number; readonly message: string; readonly remedy: string }

export interface SyncSettings extends WorkerSettings {
  readonly kind: 'sync'
  readonly doorbell: SharedArrayBuffer
  readonly shards: readonly {
    readonly requests: SharedArrayBuffer
    readonly replies: SharedArrayBuffer
    readonly shardDoorbell: SharedArrayBuffer
  }[]
}

export type ToSync =
  /** Replays, settles and empties every journal in the folder before any shard starts. */
  { readonly kind: 'recover'; readonly clusterId: Uuid; readonly image: SharedArrayBuffer } | { readonly kind: 'stop' }

export type FromSync =
  | { readonly kind: 'recovered'; readonly report: RecoveryReport }
  | { readonly kind: 'log'; readonly level: 'warn'; readonly message: string }
  | { readonly kind: 'fatal'; readonly code: number; readonly message: string; readonly remedy: string }

/** What a start found in the journals and did with it. */
export interface RecoveryReport {
  readonly journals: number
  readonly commits: number
  readonly entries: number
  readonly appendedBytes: number
  readonly tornTails: number
  /** Partitions whose segments hold records that are newer than the journals. */
  readonly newer: number
  readonly durationMs: number
}

export interface ReadSettings extends WorkerSettings {
  readonly kind: 'read'
  readonly doorbell: SharedArrayBuffer
  readonly frontEnds: readonly RingPair[]
}
/**
 * Reports a failed read for the log. It doesn't matter if the partition was deleted, because its files went with it.
 */
export interface ReadFailure {
  readonly kind: 'readFailed'
  readonly partitionId: number
  readonly message: string
}
export type FromRead = ReadFailure | PullRead
export type ToRead = FrontEndChange | ReadPull | { readonly kind: 'stop' }

/** Which shard owns a partition. */
export function shardOf(partitionId: number, shardCount: number): number {
  return partitionId % shardCount
}
