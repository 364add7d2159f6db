/**
 * Limits of keyed streams that no setting changes. limit-table.ts documents them.
 * Runs on: every thread. Touches: nothing.
 */

export const streamLimits = {
  keyBytes: 1024,
  /** The size of a content type, a producer id or a Stream-Seq. */
  textBytes: 256,
  /** Messages of one append. */
  messages: 100_000,
  /**
   * The budget for one stream's producers, and again for its forks. Each entry counts as its name plus `entryBytes`.
   */
  listBytes: 48 * 1024,
  entryBytes: 24,
  /** A read ends with the append that reaches this size. */
  chunkBytes: 256 * 1024,
  /** Reads from storage that a broker has under way for one partition. */
  readsPerPartition: 4,
  /** The longest chain of forks of forks. */
  forkDepth: 100,
  /** Streams in memory may take this part of a shard's heap, roughly. */
  heapShare: 1 / 8,
  /** Forks that are being created in one partition. */
  reservations: 4096,
  /** Requests that a broker holds while their streams load or their answers are on the way. */
  heldBytes: 64 * 1024 * 1024,
  /** Unanswered writes on one broker: their bodies, and `messageOverheadBytes` for each message. */
  writeBytes: 128 * 1024 * 1024,
  writeBytesPerTicketUser: 8 * 1024 * 1024,
  /** A message of one byte still takes this much of the heap. */
  messageOverheadBytes: 128,
} as const
