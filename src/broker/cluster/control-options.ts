/**
 * What ClusterControl needs from its broker.
 * Runs on: main. Touches: types only.
 */
import type { Peers } from '#core/cluster/reports/peers.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { MetadataImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { ShardMemory } from '#core/threads/mailbox/control.js'
import type { Log } from '../process/log-sink.js'

export interface ControlOptions {
  readonly config: BrokerConfig
  readonly storageId: string
  readonly shardCount: number
  readonly peers: Peers
  readonly log: Log
  image(): MetadataImage
  /** Returns -1 if the metadata has no leader. */
  metadataLeader(): number
  /** Raft ids. */
  metadataVoters(): readonly number[]
  propose(command: MetadataCommand): Promise<unknown>
  /** Replaces a broker's registered data folder with the empty one that it has started with. */
  replaceDisk(brokerId: number): Promise<void>
  /** The high watermark of this broker's copy. */
  endOf(partitionId: number): Promise<number>
  /** Empty until the shards run. */
  shards(): readonly Pick<ShardMemory, 'board' | 'metrics'>[]
  /** How many partitions this broker can hold. */
  maxPartitions(): number
  /** Throws TOO_MANY_PARTITIONS unless the brokers have capacity for that many copies of the topics. */
  checkCapacity(topics: readonly TopicImage[], replicationFactor: number): void
}
