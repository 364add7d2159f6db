/**
 * How a shard has the read thread collect the records that another copy lacks. Main passes the messages on.
 * Runs on: shards, main, read worker. Touches: types only.
 */

export interface PullRange {
  readonly partitionId: number
  readonly path: string
  readonly offset: number
  readonly highWatermark: number
  /** The end of the segment. */
  readonly endPosition: number
  readonly endOffset: number
  /** See RewriteCounter. */
  readonly rewrites: number
}

export interface ReadPull {
  readonly kind: 'readPull'
  readonly shard: number
  readonly ranges: readonly PullRange[]
  /** Receives the body. It belongs to the read thread until that has answered. */
  readonly memory: SharedArrayBuffer
}

export interface PullRead {
  readonly kind: 'pullRead'
  readonly shard: number
  readonly sizeBytes: number
  readonly reference: Uint8Array
  /** For each partition in the body, the offset after its last batch. */
  readonly ends: ReadonlyMap<number, number>
}
