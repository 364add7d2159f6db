/**
 * How a front end asks a shard for committed records only.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
export const FetchFlag = {
  /** The last stable offset takes the place of the high watermark, and the reply names aborted transactions. */
  committed: 1,
  /** There is space only for a small reply, which counts the aborted transactions but doesn't list them. */
  probe: 2,
} as const

/** The maximum number of aborted transactions in one reply. They take the place of ranges. */
export const maxFetchAborted = 128

/** A special timestamp that asks for the last stable offset. */
export const latestStable = -100
