/**
 * Refuses a client's change of a topic that would corrupt a table or the order of a queue. That depends on the topic's
 * records and readers, so the metadata can't decide it.
 * Runs on: main. Touches: the partitions (reads), the coordinators.
 */
import { isCompacted, isMigrating, keyIndexModeOf } from '#core/base/config/topic-config.js'
import { keepingRecords } from '#core/base/config/topic-tables.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { hasQueues } from '#core/cluster/metadata/internal-topics.js'
import type { AddPartitions, AlterTopicConfig } from '#core/cluster/metadata/metadata-command.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { growthOf, howToCopyTable } from '#core/cluster/metadata/topic-growth.js'
import type { BaseServices } from '#core/frontend/front-end-services.js'
import { askForNeeds } from '#core/frontend/groups/ask-for-needs.js'
import { checkKeyPlaces } from './key-places.js'

type Change = AddPartitions | AlterTopicConfig

/** Resolves with the command to propose. */
export async function guarded(services: BaseServices, command: Change): Promise<Change> {
  const image = services.context.cluster.image()
  if (command.type === 'addPartitions') {
    await checkGrowth(services, growthOf(image, command).topic)
    return command
  }
  const topic = image.topicByName(command.name ?? '')
  if (topic === undefined) return command
  const configs = keepingRecords(topic.configs, command.configs)
  const merged = Object.entries({ ...topic.configs, ...configs }).filter(([, text]) => text !== '')
  if (keyIndexModeOf(topic.configs) === 'none' || isMigrating(topic.configs))
    await checkKeyPlaces(services, { ...topic, configs: Object.fromEntries(merged) })
  return { ...command, configs }
}

async function checkGrowth(services: BaseServices, { name, configs, partitions }: TopicImage): Promise<void> {
  const image = services.context.cluster.image()
  if (isMigrating(configs)) return
  for (const { partitionId } of isCompacted(configs) ? partitions : []) {
    const { logStartOffset, highWatermark } = await services.questions.describe(partitionId)
    if (highWatermark === logStartOffset) continue
    const what = `topic ${name} is compacted and has records, and more partitions would split the history of its keys`
    throw new StreamBusError('INVALID_PARTITIONS', `${what}. Copy it to a larger topic; ${howToCopyTable}`)
  }
  const needs = hasQueues(image) ? (await Promise.all(askForNeeds(services, image))).flat() : []
  if (!needs.some(({ partitionId, isOrdered }) => isOrdered && partitionId === partitions[0]!.partitionId)) return
  const what = `a queue runs the jobs of ${name} in order by key, and more partitions would let new jobs pass old ones`
  // Clients get only the message, so it has the advice.
  const advice = 'Let the queue finish its jobs, and set queue.order=none while you add the partitions'
  throw new StreamBusError('INVALID_PARTITIONS', `${what}. ${advice}`)
}
