/**
 * Asks a partition's leader to append the marker that ends a transaction. TransactionMarkerWriter decides when.
 * Runs on: front-end threads. Touches: the rings, and other brokers through the forwarder.
 */
import type { Marker } from '#core/storage/transactions/marker.js'
import { MarkerRequest, RequestType } from '#core/threads/mailbox/shard-frames.js'
import type { BaseServices } from '../front-end-services.js'

/** `firstOffset`: see MarkerRequest. */
export function writeMarker(
  services: BaseServices,
  partitionId: number,
  marker: Marker,
  firstOffset = -1,
): Promise<unknown> {
  return services.questions.offsets(RequestType.marker, partitionId, MarkerRequest.sizeBytes, (view, at) => {
    view.setFloat64(at + MarkerRequest.producerIdAt, marker.producerId, true)
    view.setInt32(at + MarkerRequest.epochAt, marker.epoch, true)
    view.setInt32(at + MarkerRequest.serialAt, marker.serial, true)
    view.setUint32(at + MarkerRequest.isCommitAt, Number(marker.isCommit), true)
    view.setFloat64(at + MarkerRequest.firstOffsetAt, firstOffset, true)
  })
}
