/**
 * What main and the archive worker send each other.
 * Runs on: main, the archive worker. Touches: types only.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { ReasonFields } from '#core/base/errors/error-reasons.js'
import type { Holder } from '#core/cluster/placement/replica-role.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { ArchiveQuestion, FromArchive, PrimaryHold } from '#core/threads/mailbox/archive-messages.js'
import type { ArchiveStatus } from './archive-api.js'
import type { RegistryCopy } from '#core/wire/schemas/registry-rows.js'

/** The part of the status that only the archivist knows. */
export type ArchiveReport = Pick<
  ArchiveStatus,
  'wholeMs' | 'oldestMs' | 'storedBytes' | 'backlogBytes' | 'partitions' | 'holdMs' | 'missingObjects' | 'problems'
> &
  Pick<ArchiveStatus, 'undeleted' | 'keys' | 'verification'> &
  Pick<ArchiveStatus['region'], 'peer' | 'conflict' | 'followedMs'> & {
    readonly restore?: ArchiveStatus['restore']
    /** These end with the restore, or with the role of the standby. */
    readonly fillProblems?: ArchiveStatus['problems']
    /** The cluster had no archive of its own yet. */
    readonly isBeforeFirstPoint?: boolean
  }

/** Since the thread started. */
export interface ArchiveCounters {
  /** By "METHOD OUTCOME". */
  readonly requests: Record<string, number>
  requestMs: number
  readonly bytes: { up: number; down: number }
  readonly cacheReads: { hit: number; miss: number; failed: number }
}

/** The worker's data, besides the rings that every front end has. */
export interface ArchiveSettings {
  readonly config: BrokerConfig
  /** Absolute. */
  readonly dataFolder: string
  readonly holder: Holder
  readonly key: Uint8Array | undefined
  readonly image: SharedArrayBuffer
  readonly clock?: SharedArrayBuffer
  readonly backgroundBudget: SharedArrayBuffer | undefined
}

/** What the worker asks main to do. */
export type MainTask =
  | { readonly task: 'change'; readonly command: MetadataCommand }
  | ({ readonly task: 'ask'; readonly brokerId: number; readonly timeoutMs: number } & WorkerCall)
  | { readonly task: 'coordinate'; readonly partitionId: number; readonly api: number; readonly body: Uint8Array }
  | { readonly task: 'createGroupsTopic' }
  | { readonly task: 'readSchemas'; readonly known: string | undefined }
  | { readonly task: 'writeSchemas'; readonly copy: RegistryCopy }

export interface WorkerCall {
  readonly call: string
  readonly args: unknown
}

export type CallMessage<Request> =
  | { readonly kind: 'call'; readonly id: number; readonly request: Request }
  | { readonly kind: 'answer'; readonly id: number; readonly value: unknown }
  | ({
      readonly kind: 'refusal'
      readonly id: number
      readonly code: number
      readonly message: string
      readonly remedy: string
    } & ReasonFields)

export type ToArchiveWorker =
  | CallMessage<WorkerCall>
  | ArchiveQuestion
  | { readonly kind: 'changes'; readonly changes: string }
  | { readonly kind: 'image'; readonly image: SharedArrayBuffer }
  | { readonly kind: 'config'; readonly config: BrokerConfig }
  | { readonly kind: 'leader'; readonly isLeader: boolean }

export type FromArchiveWorker =
  | CallMessage<MainTask>
  | { readonly kind: 'toShard'; readonly shard: number; readonly message: FromArchive | PrimaryHold }
  | { readonly kind: 'report'; readonly report: ArchiveReport }
  /** The thread can't start. */
  | { readonly kind: 'failed'; readonly code: number; readonly message: string; readonly remedy: string }
  /** Once a second. */
  | { readonly kind: 'counters'; readonly counters: ArchiveCounters }
  | { readonly kind: 'log'; readonly level: 'info' | 'warn' | 'error'; readonly message: string }
