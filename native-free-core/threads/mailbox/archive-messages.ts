/**
 * What a shard and the archive worker tell each other. Messages go through main, and requests through the rings.
 * Runs on: shards, main, the archive worker. Touches: constants only.
 */
import type { Hold } from '#core/coordinators/common/holds.js'

export const ArchiveStep = {
  /** Answers with the numbers of `cutFields`, once this broker is confirmed as the leader. */
  cut: 0,
  /** Like `cut`, and a topic that isn't synced at each write is synced soon. */
  cutAndSync: 1,
  /** Holds back the creation and release of forks until the partition's next cut. */
  holdForks: 2,
  /** Moves the local log start, also in a topic that is closed to clients. */
  trim: 3,
} as const

/** The flags are 0 or 1. */
export const cutFields = [
  /** The local log start. */
  'start',
  'stable',
  /** Where the records end that no power cut takes back. */
  'end',
  'highWatermark',
  'sizeBytes',
  /** Compaction has reached this offset, or is on its way there. */
  'cleanOffset',
  /** Changes whenever compaction replaces files. */
  'rewrites',
  'leaderEpoch',
  'isTiered',
  /** The shard takes no more records or offsets from clients. */
  'isClosed',
  'hadForksHeld',
  /** These three are its Hold. */
  'heldOffset',
  'heldMs',
  'heldTombstoneOffset',
] as const
export type Cut = Readonly<Record<(typeof cutFields)[number], number>>

/**
 * Means that the archive worker is getting the answer: ask again soon. A fetch gets it in place of an error code, and
 * a search gets its negative as the timestamp.
 */
export const archivePending = 0x7fff_0003

/** No end of a transaction, and no fork, waits longer for a cut. */
export const maxHoldMs = 1000

/** A file of the cache, which the read thread serves like a segment. */
export interface CachedChunk {
  readonly partitionId: number
  readonly baseOffset: number
  readonly endOffset: number
  readonly maxTimeMs: number
  readonly path: string
  readonly sizeBytes: number
}

/** With `timestamp` it asks for a search from `offset` on. Otherwise it asks for the chunk that holds `offset`. */
export interface ArchiveQuestion {
  readonly kind: 'archiveQuestion'
  readonly key: string
  readonly partitionId: number
  readonly offset: number
  readonly timestamp?: number | undefined
}

/** The first batch that may hold the wanted record, or -1. The search has covered the offsets below `endOffset`. */
export interface ArchiveFinding {
  readonly offset: number
  readonly timestamp: number
  readonly endOffset: number
}

/** The noted point's chunks have all records below `end`, as leaders up to `leaderEpoch` wrote them (-1: any). */
export type ArchivedEnd = readonly [partitionId: number, end: number, leaderEpoch: number]

/** On a standby: what the primary's partition keeps for its readers. */
export interface PrimaryHold {
  readonly kind: 'primaryHold'
  readonly partitionId: number
  readonly hold: Hold
}

export type FromArchive =
  | { readonly kind: 'archivedEnds'; readonly ends: readonly ArchivedEnd[] }
  | { readonly kind: 'chunkCached' | 'chunkEvicted'; readonly chunk: CachedChunk }
  /** The worker has ended, and its cache with it. */
  | { readonly kind: 'archiveEnded' }
  /** Without a finding, the archive has failed. */
  | { readonly kind: 'archiveAnswer'; readonly key: string; readonly finding?: ArchiveFinding | undefined }
