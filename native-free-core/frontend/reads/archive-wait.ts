/**
 * How a front end waits for records that are in the archive. It asks the shard again and again, because a request that
 * waited in the shard would keep its space in the reply ring, which producers need too.
 * Runs on: front-end threads. Touches: nothing.
 */

/** Well below the time after which clients and other brokers give up on a request. */
export const archivePatienceMs = 15_000

export function archivePauseMs(waitedMs: number): number {
  return Math.min(200, 2 + waitedMs / 8)
}
