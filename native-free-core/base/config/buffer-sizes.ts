/**
 * Sizes that the settings depend on, and that higher layers use too.
 * Runs on: every thread. Touches: constants only.
 */

/** A decoded batch may be this large unless the caller says otherwise. */
export const defaultMaxDecompressedBytes = 64 * 1024 * 1024

/** The size of each ring between a shard and the peer worker. */
export const peerRingBytes = 16 << 20

/** The size of each ring between main and a socket thread. The ring to main can also take one frame of any size. */
export const socketRingBytes = 2 << 20

/** With this much unanswered, a shard returns the sockets that send more. The Kafka listener then slows them down. */
export const borrowedInFlightBytes = 16 << 20
