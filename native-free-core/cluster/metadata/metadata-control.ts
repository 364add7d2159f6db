/**
 * Control messages between main and the metadata worker: rare, structured, over the worker's own port.
 * Runs on: main and the metadata worker. Touches: types only.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { FromQuorum, ToQuorum } from '../quorum/quorum-control.js'
import type { QuorumProgress } from '../quorum/quorum-progress.js'
import type { MetadataCommand } from './metadata-command.js'
import type { CommandValue } from './metadata-state.js'

export interface MetadataSettings {
  /** Absolute. */
  readonly dataFolder: string
  readonly brokerId: number
  /** For a folder that has none yet: made by main at every start. */
  readonly clusterId: Uuid
  /** A module that exports createDisk(), in place of the real disk; tests only. */
  readonly diskModule: string | undefined
  /** The fault board, with `chaos: true`. */
  readonly faults?: SharedArrayBuffer | undefined
  /** A BrokerClock's. Absent: no broker runs on the folder. */
  readonly clock?: SharedArrayBuffer
  /** Tells this start of a broker from others in the same process, in broker.lock. */
  readonly lockToken?: string
  /** Of brokers of this process of which no thread runs any more: what they left locked is free. */
  readonly endedLockTokens?: readonly string[]
  /** Absent: the broker is on its own. */
  readonly cluster?: {
    readonly electionTimeoutMs: number
    /** In place of a start: gives up the lost brokers. */
    readonly recover?: { readonly lost: readonly number[]; readonly isDryRun: boolean }
  }
}

export type ToMetadata =
  /** First, and once: until then the worker touches no file of anybody's. */
  | { readonly kind: 'open'; readonly settings: MetadataSettings }
  /** `token`: main's own number for the answer. */
  | { readonly kind: 'propose'; readonly token: number; readonly command: MetadataCommand }
  | { readonly kind: 'ping'; readonly token: number }
  | { readonly kind: 'describeQuorum' }
  | { readonly kind: 'quorum'; readonly message: ToQuorum }
  | { readonly kind: 'stop' }

export type FromMetadata =
  /** Once: everything that was committed before the start is applied; in a cluster, as far as this broker knows. */
  | {
      readonly kind: 'ready'
      readonly image: SharedArrayBuffer
      readonly version: number
      readonly clusterId: Uuid
    }
  /** What changed, of `encodeChanges`; always sent before the answers to the commands that changed it. */
  | { readonly kind: 'changes'; readonly changes: string }
  /** In place of changes, when some are not known: this broker was so far behind that the leader sent a snapshot. */
  | { readonly kind: 'image'; readonly image: SharedArrayBuffer }
  | {
      readonly kind: 'result'
      readonly token: number
      readonly ok: true
      readonly value: CommandValue
      /** The image that shows the change, or a newer one. */
      readonly version: number
    }
  | {
      readonly kind: 'result'
      readonly token: number
      readonly ok: false
      readonly code: number
      readonly message: string
    }
  | { readonly kind: 'quorum'; readonly message: FromQuorum }
  | { readonly kind: 'pong'; readonly token: number }
  | { readonly kind: 'quorumProgress'; readonly progress: QuorumProgress }
  | { readonly kind: 'log'; readonly level: 'debug' | 'info' | 'warn' | 'error'; readonly message: string }
  /** The log is closed; the thread ends. */
  | { readonly kind: 'stopped' }
  /** The thread ends: it can neither vote nor apply any more. */
  | { readonly kind: 'fatal'; readonly code: number; readonly message: string; readonly remedy: string }
