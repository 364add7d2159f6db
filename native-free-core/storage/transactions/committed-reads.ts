/**
 * How a front end asks a shard for committed records only.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
export const FetchFlag = {
  /** The last stable offset takes the place of the high watermark, and the reply names aborted transactions. */
  committed: 1,
  /** There is space only for a small reply, which counts the aborted transactions but doesn't list them. */
  probe: 2,
  /** For the archive worker: only the local log counts, and a topic that is being restored can be read. */
  local: 4,
} as const

/** The maximum number of aborted transactions in one reply. They take the place of ranges. */
export const maxFetchAborted = 128

/** A special timestamp that asks for the last stable offset. */
export const latestStable = -100
/** These ask where the log begins on the disk, and where it ends in the archive. Both are -1 unless it is tiered. */
export const localStart = -101
export const archivedEnd = -102
