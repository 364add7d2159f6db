/**
 * Asks the coordinators what their queues and groups still need.
 * Runs on: front-end threads. Touches: the coordinators, on whichever brokers they are.
 */
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { needsMessage, type PartitionNeeds } from '#core/coordinators/common/holds.js'
import { decode } from '#core/coordinators/common/shapes.js'
import type { BaseServices } from '../front-end-services.js'
import { brokerCaller } from './broker-caller.js'

/** Returns an answer for each coordinator, in the order of their partitions. */
export function askForNeeds(services: BaseServices, image: MetadataImage): Promise<readonly PartitionNeeds[]>[] {
  const topic = image.topicByName('__consumer_offsets')
  return (topic?.isInternal === true ? topic.partitions : []).map(async (coordinator) => {
    const answer = await services.queues.link.send(brokerCaller, coordinator, needsMessage.api, new Uint8Array(0))
    return decode(needsMessage.response, answer)
  })
}
