/**
 * Control messages between main and the metadata worker: rare, structured, over the worker's own port.
 * Runs on: main and the metadata worker. Touches: types only.
 */
import type { ReasonFields } from '#core/base/errors/error-reasons.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { FromQuorum, ToQuorum } from '../quorum/quorum-control.js'
import type { QuorumProgress } from '../quorum/quorum-progress.js'
import type { MetadataCommand } from './metadata-command.js'
import type { CommandValue } from './metadata-state.js'

export interface MetadataSettings {
  /** An absolute path. */
  readonly dataFolder: string
  readonly brokerId: number
  /** Used only if the folder has no cluster id yet. Main generates one at every start. */
  readonly clusterId: Uuid
  /** A module that exports createDisk(), in place of the real disk; tests only. */
  readonly diskModule: string | undefined
  /** The fault board, with `chaos: true`. */
  readonly faults?: SharedArrayBuffer | undefined
  /** The memory of a BrokerClock. Absent if no broker is running on the folder. */
  readonly clock?: SharedArrayBuffer
  /** Distinguishes this start of a broker from others in the same process, in broker.lock. */
  readonly lockToken?: string
  /** The tokens of brokers in this process whose threads have all ended. Any locks that they left are free. */
  readonly endedLockTokens?: readonly string[]
  /** Absent for a standalone broker. */
  readonly cluster?: {
    readonly electionTimeoutMs: number
    /** Gives up the lost brokers instead of starting. */
    readonly recover?: { readonly lost: readonly number[]; readonly isDryRun: boolean }
  }
}

export type ToMetadata =
  /** Sent first, and only once. The worker touches no files until then. */
  | { readonly kind: 'open'; readonly settings: MetadataSettings }
  /** Main chooses `token` to match the reply to the proposal. */
  | { readonly kind: 'propose'; readonly token: number; readonly command: MetadataCommand }
  | { readonly kind: 'ping'; readonly token: number }
  | { readonly kind: 'describeQuorum' }
  | { readonly kind: 'quorum'; readonly message: ToQuorum }
  | { readonly kind: 'stop' }

export type FromMetadata =
  /** Sent once, when everything committed before the start is applied (in a cluster, as far as this broker knows). */
  | {
      readonly kind: 'ready'
      readonly image: SharedArrayBuffer
      readonly version: number
      readonly clusterId: Uuid
    }
  /** The output of `encodeChanges`. Always sent before the replies to the commands that caused the changes. */
  | { readonly kind: 'changes'; readonly changes: string }
  /**
   * Sent instead of changes when some are unknown, because this broker lagged so far that the leader sent a snapshot.
   */
  | { readonly kind: 'image'; readonly image: SharedArrayBuffer }
  | {
      readonly kind: 'result'
      readonly token: number
      readonly ok: true
      readonly value: CommandValue
      /** The version of the image that shows the change, or of a newer one. */
      readonly version: number
    }
  | ({
      readonly kind: 'result'
      readonly token: number
      readonly ok: false
      readonly code: number
      readonly message: string
    } & ReasonFields)
  | { readonly kind: 'quorum'; readonly message: FromQuorum }
  | { readonly kind: 'pong'; readonly token: number }
  | { readonly kind: 'quorumProgress'; readonly progress: QuorumProgress }
  | { readonly kind: 'log'; readonly level: 'debug' | 'info' | 'warn' | 'error'; readonly message: string }
  /** The log is closed; the thread ends. */
  | { readonly kind: 'stopped' }
  /** The thread is ending because it can neither vote nor apply entries. */
  | { readonly kind: 'fatal'; readonly code: number; readonly message: string; readonly remedy: string }
