/**
 * The messages that main and the metadata worker exchange only in a cluster.
 * Runs on: main and the metadata worker. Touches: types only.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { Registration } from '../metadata/broker-commands.js'

export interface FolderFacts {
  /**
   * `alone` means that the folder holds a standalone broker's data. `joining` means that it has a raft id but no
   * metadata yet.
   */
  readonly state: 'empty' | 'alone' | 'joining' | 'member'
  /** Means nothing while the folder is empty. */
  readonly clusterId: Uuid
  readonly storageId: string
  /** The id in the metadata quorum, or 0 if there is none yet. */
  readonly raftId: number
  readonly generation: number
}

export interface QuorumStatus {
  /** The leader's broker id, or -1 if there is none. */
  readonly leader: number
  /** Raft ids. */
  readonly voters: readonly number[]
  readonly isCaughtUp: boolean
}

export interface MetadataRecovery {
  /** The last entry of the survivor's log. */
  readonly term: number
  readonly index: number
  readonly survivors: readonly number[]
  readonly topicCount: number
}

export type ToQuorum =
  /** `port` is the MessagePort to the peer worker. */
  | { readonly kind: 'connect'; readonly port: unknown }
  /** These three are answered with `folder`, once the change is on disk. */
  | { readonly kind: 'found'; readonly founders: readonly Registration[]; readonly slotCount: number }
  | { readonly kind: 'join'; readonly clusterId: Uuid; readonly raftId: number }
  | { readonly kind: 'nextGeneration' }
  /** Hands the leadership to another broker. */
  | { readonly kind: 'handOver' }

export type FromQuorum =
  /** Also sent as the first message. */
  | { readonly kind: 'folder'; readonly facts: FolderFacts }
  | { readonly kind: 'status'; readonly status: QuorumStatus }
  | { readonly kind: 'recovered'; readonly recovery: MetadataRecovery }
