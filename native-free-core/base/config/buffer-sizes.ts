/**
 * Sizes that the settings depend on, and that higher layers use too.
 * Runs on: every thread. Touches: constants only.
 */

/** A decoded batch may be this large unless the caller says otherwise. */
export const defaultMaxDecompressedBytes = 64 * 1024 * 1024

/** The size of each ring between a shard and the peer worker. */
export const peerRingBytes = 16 << 20

/** The size of the ring from the sockets on a shard's thread to that shard. */
export const ownRingBytes = 4 << 20

/** With this much unanswered, a shard returns Kafka's sockets, and takes one batch at a time from the others. */
export const borrowedInFlightBytes = 16 << 20
