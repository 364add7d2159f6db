/**
 * What the archive needs of a store: a folder, or a bucket that speaks S3.
 * Runs on: the archive worker. Touches: types only.
 *
 * A store retries what may pass, and gives every request a deadline. It then rejects with ARCHIVE_UNAVAILABLE, in
 * words that name the cause and the remedy. Keys are relative, such as objects/12-ab34.
 */
import type { Lease } from '#core/base/bytes/lease.js'

/** A store may write a backlog more slowly, to spare producers. */
export type Urgency = 'now' | 'backlog'

export interface ByteRange {
  readonly position: number
  readonly sizeBytes: number
}

export interface ObjectVersion {
  readonly key: string
  readonly id: string
  readonly isLatest: boolean
  /** It hides the older versions, and has no bytes. */
  readonly isMarker: boolean
}

/** A versioned bucket keeps what is deleted or replaced, until its versions are deleted too. */
export interface StoreVersions {
  /** Whether a response has shown that the bucket is versioned. */
  isOn(): boolean
  /** Yields all versions in the archive. Those of one key come together, but in any order. */
  list(): AsyncIterable<ObjectVersion>
  delete(version: ObjectVersion): Promise<void>
}

export interface ObjectStore {
  /** Names the store in messages. It has no secrets. */
  readonly url: string
  /** Resolves when the object is durable. Readers see all of it or nothing. It replaces an object with that key. */
  put(key: string, parts: readonly Uint8Array[], urgency?: Urgency): Promise<void>
  /**
   * Resolves with undefined if there is no such object. A range that passes the object's end returns fewer bytes.
   * With a `lease`, they are valid only until it ends.
   */
  get(key: string, range?: ByteRange, lease?: Lease): Promise<Uint8Array | undefined>
  /** Succeeds if there is no such object. */
  delete(key: string): Promise<void>
  /** Yields the keys below `prefix`, which ends with a slash, in any order. It may leave out new ones. */
  list(prefix: string): AsyncIterable<string>
  readonly versions?: StoreVersions | undefined
}
