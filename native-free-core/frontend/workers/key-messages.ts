/**
 * Messages between main and the keys worker.
 * Runs on: main, the keys worker. Touches: types only.
 */
import type { FilterSettings } from './filter-messages.js'
import type { AccountTag } from '../fair/account.js'

export type KeysSettings = Pick<FilterSettings, 'doorbell' | 'shards' | 'reader' | 'metrics' | 'dataFolderBytes'> & {
  readonly journalMemoryBytes: number
}

export interface IndexedPartition {
  readonly partitionId: number
  readonly topic: string
  /** TOPIC-PARTITION. */
  readonly name: string
  readonly folder: string
  /** `due` indexes the due times of delayed records instead of keys. */
  readonly mode: 'latest' | 'all' | 'due'
  /** Changes whenever this broker's copy may have been replaced by another. */
  readonly copy: string
}

export type ToKeys =
  | { readonly kind: 'index'; readonly partition: IndexedPartition }
  /** Ends the partition's queries with the error code. With KEY_INDEX_OFF, it deletes the runs too. */
  | { readonly kind: 'close'; readonly partitionId: number; readonly code: number }
  /** Gets exactly one answer, even if it is cancelled. */
  | {
      readonly kind: 'query'
      readonly id: number
      readonly partitionId: number
      readonly bytes: Uint8Array
      readonly payer?: AccountTag
    }
  | { readonly kind: 'cancel'; readonly id: number }

export type FromKeys =
  | { readonly kind: 'answer'; readonly id: number; readonly code: number; readonly bytes: Uint8Array }
  | { readonly kind: 'warning'; readonly message: string }
