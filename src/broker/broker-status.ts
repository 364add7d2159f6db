/**
 * The part of the ClusterStatus document that describes this broker's process and topics.
 * Runs on: main. Touches: nothing.
 */
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { releaseVersion } from '#core/version.js'
import type { BrokerFacts } from './broker-facts.js'

export function brokerStatusOf(facts: BrokerFacts, image: MetadataImage, uptimeMs: number): Record<string, unknown> {
  const ofUsers = image.topics.filter(({ isInternal }) => isInternal !== true)
  return {
    clusterId: facts.clusterId,
    brokerId: facts.brokerId,
    version: releaseVersion,
    node: process.version,
    pid: process.pid,
    uptimeMs,
    dataFolder: facts.dataFolder,
    durability: 'an acknowledged record is on disk (flush: commit)',
    commitLatencyMs: facts.commitLatencyMs,
    frontEnd: facts.frontEnd,
    shards: facts.shardCount,
    metadataVersion: image.version,
    topics: ofUsers.length,
    partitions: ofUsers.reduce((sum, topic) => sum + topic.partitions.length, 0),
    residentBytes: process.memoryUsage.rss(),
  }
}
