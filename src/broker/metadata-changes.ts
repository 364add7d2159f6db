/**
 * Checks each change of the metadata against this broker's limits, and then proposes it. The commands of all front
 * ends pass through here, after those have checked the client's rights.
 * Runs on: main. Touches: the metadata, through `propose`.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { inRequiredVersion } from '#core/cluster/metadata/feature-level.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { CommandValue } from '#core/cluster/metadata/metadata-state.js'
import { growthOf } from '#core/cluster/metadata/topic-growth.js'
import { checkArchiveSetting } from '#core/frontend/requests/archive-setting.js'
import { checkBatchLimit } from '#core/frontend/requests/batch-size.js'
import { CaseCollisionCheck } from './case-collision-check.js'
import type { ClusterControl } from './cluster/cluster-control.js'
import { checkClusterSettings } from './config/cluster-settings.js'
import { PartitionLimit } from './partition-limit.js'
import { type ProducerIdBlock, ProducerIds } from './producer-ids.js'

const producerIdsPerBlock = 1000

export interface MetadataChangesOptions {
  readonly config: BrokerConfig
  readonly dataFolder: string
  readonly shardCount: number
  /** Returns undefined for a standalone broker. */
  readonly control: () => ClusterControl | undefined
  readonly image: () => MetadataImage
  /** Resolves when the shards have applied the command. */
  readonly propose: (command: MetadataCommand) => Promise<CommandValue>
}

export class MetadataChanges {
  readonly partitionLimit: PartitionLimit
  readonly producerIds = new ProducerIds(() => this.allocateProducerIds())
  private readonly options: MetadataChangesOptions
  private readonly caseCollisions: CaseCollisionCheck

  constructor(options: MetadataChangesOptions) {
    const { config, dataFolder, shardCount, image } = options
    this.options = options
    this.partitionLimit = new PartitionLimit(config.shardHeapBytes, shardCount, image)
    this.caseCollisions = new CaseCollisionCheck(dataFolder, image)
  }

  async change(given: MetadataCommand): Promise<CommandValue> {
    const { partitionLimit } = this
    const { config, shardCount, propose } = this.options
    const image = this.options.image()
    const command = inRequiredVersion(given)
    checkArchiveSetting(config, command)
    if (command.type === 'changeRows') checkClusterSettings(config, command.changes)
    checkBatchLimit({ config, shardCount, image }, command)
    partitionLimit.checkAssignments(command)
    // Internal topics are never refused: they are few and small, and no group could work without them.
    if (command.type !== 'createTopic' && command.type !== 'addPartitions') return propose(command)
    const control = this.options.control()
    const placed = control === undefined ? command : { ...command, downBrokers: control.unfitBrokers() }
    if (command.type === 'addPartitions') {
      const { partitions, replicationFactor } = growthOf(image, command)
      return partitionLimit.admitMore(command.name, partitions, () => propose(placed), replicationFactor)
    }
    const create = () => this.caseCollisions.admit(command.name, () => propose(placed))
    return partitionLimit.admit(command.name, command.partitions, create, command.replicationFactor)
  }

  /** Resolves when every shard knows of the block, because shards refuse ids that were never allocated. */
  private async allocateProducerIds(): Promise<ProducerIdBlock> {
    const { brokerId } = this.options.config
    const value = await this.change({ type: 'allocateProducerIds', version: 1, brokerId, count: producerIdsPerBlock })
    if (!('start' in value)) throw new StreamBusError('UNKNOWN_SERVER_ERROR', 'no block of producer ids was given')
    return value
  }
}
