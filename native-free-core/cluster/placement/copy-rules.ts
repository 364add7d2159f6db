/**
 * How many copies a topic gets by default, and which of its settings depend on that number.
 * Runs on: the metadata worker, front-end threads. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataImage, TopicImage } from '../metadata/metadata-image.js'
import { factorOf } from './partition-load.js'
import { homesOf } from './placement-change.js'

/** Three copies survive the loss of one broker. Two don't: both are needed for a majority. */
export function defaultFactor({ brokers }: MetadataImage): number {
  return brokers.length >= 3 ? 3 : 1
}

/** Throws INVALID_CONFIG unless the settings suit every number of copies that the topic has, or is going to have. */
export function checkTopicCopies({ cluster }: MetadataImage, topic: TopicImage): void {
  const factors = new Set(topic.partitions.flatMap(homesOf).map((home) => factorOf(cluster, home)))
  if (topic.wantedFactor !== undefined) factors.add(topic.wantedFactor)
  for (const { wanted } of topic.partitions) if (wanted !== undefined) factors.add(wanted.length)
  for (const factor of factors) checkCopies(topic, factor)
}

export function checkCopies({ name, configs }: Pick<TopicImage, 'name' | 'configs'>, factor: number): void {
  const { flush = 'commit', 'min.insync.replicas': least = '1' } = configs
  if (factor > 1 && flush !== 'commit') {
    const what = `flush is ${flush}, but ${factor} copies are always synced`
    const how = `For an existing topic: streambus topic alter ${name} --config flush=commit`
    throw new StreamBusError(
      'INVALID_CONFIG',
      `topic ${name}: ${what}; use flush=commit, or replication factor 1. ${how}`,
    )
  }
  const majority = Math.floor(factor / 2) + 1
  if (Number(least) <= majority) return
  const why = factor === 1 ? 'it has one copy' : `a majority of its ${factor} copies acknowledges every record`
  throw new StreamBusError(
    'INVALID_CONFIG',
    `topic ${name}: min.insync.replicas is ${least}, but ${why}; use at most ${majority}`,
  )
}
