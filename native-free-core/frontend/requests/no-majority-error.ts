/**
 * The error that a broker without a majority returns to readers that would wait in vain.
 * Runs on: main. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FrontEndServices } from '../front-end-services.js'

/** Call this on a broker that is cut off. Returns undefined if it still reaches the leaders of all those partitions. */
export function noMajorityError(
  { context }: FrontEndServices,
  reads: Iterable<{ readonly partitionId: number }>,
): StreamBusError | undefined {
  for (const { partitionId } of reads) {
    if (context.router.forwarder?.obstacleOf(partitionId) === undefined) continue
    // Clients retry after this error, but may not know NO_MAJORITY.
    return new StreamBusError('NOT_LEADER_OR_FOLLOWER', 'this broker has no majority, so it gets no new records', {
      remedy: 'Connect to another broker. If all say this, run `streambus cluster status`.',
    })
  }
  return undefined
}
