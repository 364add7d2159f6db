/**
 * Messages between a front end and the thread that runs its filters. They are infrequent: a filter reports about ten
 * times a second, or when it has found enough for a frame.
 * Runs on: front-end threads, filter workers. Touches: types only.
 *
 *   open -> opened | refused      more -> found (one answer each) -> more ...      close, ended: nothing follows
 */
import type { FetchOptions, FetchResult } from '../reads/fetch.js'
import type { RingPair, ShardChannel } from '#core/threads/mailbox/control.js'
import type { AccountTag } from '../fair/account.js'

export interface FilterSettings {
  readonly doorbell: SharedArrayBuffer
  readonly shards: readonly ShardChannel[]
  readonly reader: Omit<RingPair, 'doorbell'> & { readonly doorbell: SharedArrayBuffer }
  /** The thread's counters. */
  readonly metrics: SharedArrayBuffer
  /** The length of the data folder's absolute path. */
  readonly dataFolderBytes: number
  readonly maxInFlightBytes: number
  readonly isInCluster?: boolean
  /** See FilterProgress. */
  readonly progress: SharedArrayBuffer
}

/**
 * Three words: a progress count that only grows, the id of the filter that the thread is running or 0 if none, and a 1
 * from main once the cluster has schemas.
 */
export const FilterProgress = { countIndex: 0, idIndex: 1, hasSchemasIndex: 2, sizeBytes: 12 } as const

/** In a cluster, main fetches what this broker's own copy doesn't have. */
export type FetchForFilter =
  | { readonly kind: 'fetch'; readonly id: number; readonly options: FetchOptions }
  | { readonly kind: 'cancelFetch'; readonly id: number }

export interface FetchedForFilter {
  readonly kind: 'fetched'
  readonly id: number
  readonly result: FetchResult
}

export type ToFilter =
  | {
      readonly kind: 'open'
      readonly id: number
      readonly filter: string
      /** Filters always look at decoded records. With this, the subscriber also receives them. */
      readonly decode?: boolean | undefined
      readonly payer: AccountTag
      readonly partitionId: number
      /** The partition's number in its topic. */
      readonly partition: number
      readonly offset: number
      /** The partition's current end. The filter sends a message when it reaches it. */
      readonly endOffset: number
    }
  /** The subscription can take the next matches. */
  | { readonly kind: 'more'; readonly id: number }
  | { readonly kind: 'close'; readonly id: number }
  | { readonly kind: 'decoded'; readonly id: number; readonly code: number; readonly decoded?: Uint8Array }

export type FromFilter =
  | { readonly kind: 'opened'; readonly id: number }
  | { readonly kind: 'decode'; readonly id: number; readonly batches: Uint8Array; readonly fromOffset: number }
  | { readonly kind: 'refused'; readonly id: number; readonly message: string }
  | {
      readonly kind: 'found'
      readonly id: number
      /** Batches from `headroomBytes` to `end`. The last one covers the offsets below `nextOffset`. */
      readonly memory: ArrayBuffer
      readonly end: number
      readonly recordCount: number
      readonly nextOffset: number
      readonly highWatermark: number
    }
  | { readonly kind: 'ended'; readonly id: number; readonly code: number; readonly logStartOffset: number }
