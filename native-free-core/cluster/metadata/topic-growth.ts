/**
 * Checks whether a topic can get more partitions, and works out what to add.
 * Runs on: the metadata worker, front-end threads. Touches: nothing.
 */
import { factorOf, homeOf } from '../placement/partition-load.js'
import { keyIndexModeOf } from '#core/base/config/topic-config.js'
import { internalTopicRefusal, missingTopic } from './internal-topics.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { AddPartitions } from './metadata-command.js'
import type { MetadataImage, TopicImage } from './metadata-image.js'

interface Growth {
  readonly topic: TopicImage
  /** The number of partitions to add. */
  readonly partitions: number
  readonly replicationFactor: number
}

/** A plain copy keeps each key in its old partition, or mixes up its order. */
export const howToCopyTable = 'see "Copy a table" in docs/using/keys.md'

/** Throws if the topic can't grow to that many partitions. */
export function growthOf(image: MetadataImage, { name, partitions, assignment }: AddPartitions): Growth {
  const topic = image.topicByName(name)
  if (topic === undefined) throw missingTopic(name, `there is no topic ${name}`)
  if (topic.isInternal) throw internalTopicRefusal(`topic ${name} belongs to the broker`)
  const { kind } = topic.configs
  if (keyIndexModeOf(topic.configs) !== 'none') {
    const what = `with more partitions its ${kind === 'streams' ? 'streams' : 'keys'} could no longer be found`
    const how = kind === 'streams' ? '' : `; ${howToCopyTable}`
    throw new StreamBusError('INVALID_PARTITIONS', `topic ${name}: ${what}. Copy it to a larger topic${how}`)
  }
  const present = topic.partitions.length
  if (partitions <= present) {
    throw new StreamBusError(
      'INVALID_PARTITIONS',
      `topic ${name}: ${partitions} partitions; expected more than its ${present}`,
      { remedy: `Give a total above ${present}. Partitions can't be removed.` },
    )
  }
  const usualFactor = topic.wantedFactor ?? factorOf(image.cluster, homeOf(topic.partitions[0]!))
  return { topic, partitions: partitions - present, replicationFactor: assignment?.[0]?.length ?? usualFactor }
}
