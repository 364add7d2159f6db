/**
 * How a front end asks a shard for committed records only.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
export const FetchFlag = {
  /** The last stable offset takes the place of the high watermark, and the reply names aborted transactions. */
  committed: 1,
  /** Only a small reply has room: it counts the aborted transactions, but doesn't name them. */
  probe: 2,
} as const

/** The most aborted transactions in one reply. They take the place of ranges. */
export const maxFetchAborted = 128

/** In place of a timestamp: asks for the last stable offset. */
export const latestStable = -100
