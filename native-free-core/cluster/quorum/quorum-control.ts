/**
 * The messages that main and the metadata worker exchange only in a cluster.
 * Runs on: main and the metadata worker. Touches: types only.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { Registration } from '../metadata/broker-commands.js'

export interface FolderFacts {
  /** `alone`: it holds the data of a broker on its own. `joining`: it has a raft id, but no metadata yet. */
  readonly state: 'empty' | 'alone' | 'joining' | 'member'
  /** Means nothing while the folder is empty. */
  readonly clusterId: Uuid
  readonly storageId: string
  /** In the metadata quorum; 0: none yet. */
  readonly raftId: number
  readonly generation: number
}

export interface QuorumStatus {
  /** A broker; -1: none. */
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
  /** `port`: the MessagePort to the peer worker. */
  | { readonly kind: 'connect'; readonly port: unknown }
  /** These three are answered with `folder`, once the change is on disk. */
  | { readonly kind: 'found'; readonly founders: readonly Registration[]; readonly slotCount: number }
  | { readonly kind: 'join'; readonly clusterId: Uuid; readonly raftId: number }
  | { readonly kind: 'nextGeneration' }
  /** Another broker is to lead from now on. */
  | { readonly kind: 'handOver' }

export type FromQuorum =
  /** Also the first message. */
  | { readonly kind: 'folder'; readonly facts: FolderFacts }
  | { readonly kind: 'status'; readonly status: QuorumStatus }
  | { readonly kind: 'recovered'; readonly recovery: MetadataRecovery }
