/**
 * LocateTopic: the replica set or the broker of each partition, for clients that follow the push Leaders.
 * Runs on: front-end threads. Touches: the metadata's image.
 */
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import type { Operation } from './operation.js'

export const locateTopic: Operation<codecs.LocateTopicRequest, codecs.LocateTopicResponse> = {
  name: 'LocateTopic',
  read: codecs.readLocateTopicRequest,
  write: codecs.writeLocateTopicResponse,
  run(services, caller, { name }) {
    services.admission.admit(caller, 'LocateTopic', name)
    const { partitions } = services.topicNamed(caller, name)
    return {
      placementVersion: services.context.cluster.image().cluster?.placementVersion ?? 0,
      partitions: partitions.map(({ partitionId, setId = -1, leader }) => ({
        partitionId,
        setId,
        brokerId: setId < 0 ? leader : -1,
      })),
    }
  },
}
