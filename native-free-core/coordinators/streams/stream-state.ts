/**
 * The state of one stream. Every batch stores the state that results from it.
 * Runs on: every thread. Touches: nothing.
 */

export interface ForkOrigin {
  /** The source, which is in the same topic. */
  readonly key: string
  /** The source's `firstOffset`, which distinguishes it from other streams with that name. */
  readonly firstOffset: number
  /** The fork inherits everything below this position. */
  readonly position: number
}

export interface ForkSource extends ForkOrigin {
  /** The source counts the fork under this id. */
  readonly forkId: number
  /** 1 if the source is not a fork itself. */
  readonly depth: number
}

/** At most one of the two is set. */
export interface Lifetime {
  readonly ttlSeconds?: number | undefined
  readonly expiresAtMs?: number | undefined
}

export interface StreamState extends Lifetime {
  /** A `deleted` stream is kept only for its forks. A `gone` stream has a tombstone, and its key is free. */
  readonly life: 'live' | 'deleted' | 'gone'
  /**
   * Distinguishes the stream from earlier ones with its name. A fork has its source's generation. Never 0, and at most
   * 16 digits.
   */
  readonly generation: number
  /** The end: in messages if the type is JSON, otherwise in bytes. */
  readonly position: number
  readonly isClosed: boolean
  readonly contentType: string
  /** The log offsets of its first and its last record. Earlier records with its key belong to other streams. */
  readonly firstOffset: number
  readonly lastOffset: number
  /** When its last record was written, in ms since 1970. */
  readonly writtenMs: number
  /** The last Stream-Seq. */
  readonly seq: string | undefined
  readonly source: ForkSource | undefined
  /** A hash of the name of the principal that created it. */
  readonly owner: number
}

export interface ProducerClaim {
  readonly id: string
  readonly epoch: number
  readonly seq: number
}

/** 0 if unknown. */
export interface Checksums {
  readonly first: number
  readonly last: number
}

export interface StreamProducer extends ProducerClaim {
  readonly writtenMs: number
  /** Its last append closed the stream. */
  readonly hasClosed: boolean
  /** Of its first and its last append in this epoch. They tell a repeat from other data with the same sequence. */
  readonly checksums?: Checksums | undefined
}

export interface CountedFork {
  readonly key: string
  readonly forkId: number
}

/** The state with the lists that only the machine needs. */
export interface Stream {
  readonly state: StreamState
  /** Ordered by last write, with the most recent last. */
  readonly producers: readonly StreamProducer[]
  readonly forks: readonly CountedFork[]
}

/** Returns the content type in lower case and without parameters. */
export function mediaTypeOf(contentType: string): string {
  const end = contentType.indexOf(';')
  return (end < 0 ? contentType : contentType.slice(0, end)).trim().toLowerCase()
}

export function isJsonType(contentType: string): boolean {
  return mediaTypeOf(contentType) === 'application/json'
}

/** How far the messages move the position of a stream of this type. */
export function extentOf(contentType: string, messages: readonly Uint8Array[]): number {
  return isJsonType(contentType) ? messages.length : messages.reduce((sum, { length }) => sum + length, 0)
}

/** From this time on, a read renews the TTL with a record. Earlier reads renew it in memory only. */
export function renewalDueMs({ ttlSeconds, writtenMs }: StreamState): number {
  return ttlSeconds === undefined ? Number.POSITIVE_INFINITY : writtenMs + ttlSeconds * 100
}

/** Returns when the stream expires. `usedMs` defaults to the latest use that could have left no record. */
export function expiryMs(state: StreamState, usedMs = renewalDueMs(state)): number {
  if (state.ttlSeconds !== undefined) return usedMs + state.ttlSeconds * 1000
  return state.expiresAtMs ?? Number.POSITIVE_INFINITY
}
