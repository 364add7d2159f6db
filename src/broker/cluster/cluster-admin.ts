/**
 * Serves ManageCluster on any broker: checks what an operator asks for, and writes it to the metadata.
 * Runs on: main. Touches: the metadata.
 */
import { PlacementIndex } from '#core/cluster/placement/placement-index.js'
import type { ClusterState } from '#core/cluster/placement/cluster-state.js'
import { checkCopies } from '#core/cluster/placement/copy-rules.js'
import { isLocalTopic } from '#core/cluster/placement/replica-role.js'
import type { ClusterManagement } from '#core/cluster/status/management.js'
import { factorOf, homeOf } from '#core/cluster/placement/partition-load.js'
import { holdsAnything, homesOf } from '#core/cluster/placement/placement-change.js'
import { previewRebalance } from '#core/cluster/planner/preview-rebalance.js'
import { listed } from '#core/cluster/status/partition-counts.js'
import { missingTopic } from '#core/cluster/metadata/internal-topics.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { PartitionImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { ManageClusterRequest } from '#core/wire/protocol/codecs.generated.js'
import type { ControlOptions } from './control-options.js'
import type { LoadBalancer } from './load-balancer.js'
import { SetRecovery } from './set-recovery.js'

const proposalsAtOnce = 32

function refusal(message: string): StreamBusError {
  return new StreamBusError('INVALID_REQUEST', message)
}

function partitionOf({ name, partitions }: TopicImage, text: string): PartitionImage {
  const partition = /^\d+$/.test(text) ? partitions[Number(text)] : undefined
  if (partition !== undefined) return partition
  throw refusal(`topic ${name} has no partition ${text.slice(0, 20)}. Use 0 to ${partitions.length - 1}`)
}

export class ClusterAdmin implements ClusterManagement {
  private readonly options: ControlOptions
  private readonly state: () => ClusterState
  private readonly recovery: SetRecovery
  private readonly balancer: LoadBalancer

  constructor(options: ControlOptions, state: () => ClusterState, balancer: LoadBalancer) {
    this.balancer = balancer
    this.options = options
    this.state = state
    this.recovery = new SetRecovery(options, state)
  }

  async run({ action, brokerId, copies, names }: ManageClusterRequest): Promise<object> {
    switch (action) {
      case 'drain':
        return this.drain(this.known(brokerId))
      case 'add':
        await this.options.propose({ type: 'endDrain', version: 1, brokerId: this.known(brokerId) })
        return this.rebalance()
      case 'remove':
        return this.remove(this.known(brokerId))
      case 'replace-disk':
        await this.options.replaceDisk(this.known(brokerId))
        return {}
      case 'replicate':
        return this.replicate(names, copies)
      case 'unassign':
        return this.unassign(names)
      case 'rebalance':
        return this.rebalance()
      case 'preview-rebalance':
        return this.preview()
      case 'preview-balance':
        return this.balancer.preview()
      case 'recover':
        return this.recovery.run(names)
      case 'preview-recover':
        return this.recovery.preview()
      default:
        throw refusal(`the action "${action.slice(0, 20)}" is unknown to this release`)
    }
  }

  private known(brokerId: number): number {
    const ids = this.options.image().brokers.map((broker) => broker.brokerId)
    if (ids.includes(brokerId)) return brokerId
    throw refusal(`there is no broker ${brokerId}; the cluster has ${listed('broker', ids)}`)
  }

  private staying(): number[] {
    return this.options.image().brokers.flatMap(({ brokerId, isDraining }) => (isDraining === true ? [] : [brokerId]))
  }

  private async drain(brokerId: number): Promise<object> {
    const { cluster, image } = this.state()
    const used = cluster.sets.filter((set) => PlacementIndex.of(image).at(set).length > 0)
    const needed = Math.max(1, ...used.map(({ replicationFactor }) => replicationFactor))
    const left = this.staying().filter((id) => id !== brokerId).length
    if (left < needed) {
      throw refusal(
        `the copies of broker ${brokerId} have nowhere to go: topics need ${needed} of the brokers, and ${left} ` +
          'would be left. Add a broker first. A restart needs no drain',
      )
    }
    await this.options.propose({ type: 'drainBroker', version: 1, brokerId })
    return {}
  }

  private async remove(brokerId: number): Promise<object> {
    if (holdsAnything(this.options.image(), brokerId)) {
      throw refusal(`broker ${brokerId} still has copies. Move them first: streambus cluster drain ${brokerId}`)
    }
    if (brokerId === this.options.config.brokerId) {
      throw refusal(`broker ${brokerId} can't remove itself. Stop it first, and ask another broker`)
    }
    await this.options.propose({ type: 'removeBroker', version: 1, brokerId })
    return {}
  }

  private async rebalance(): Promise<object> {
    await this.options.propose({ type: 'rebalance', version: 1 })
    return {}
  }

  private preview(): object {
    const { image, cluster } = this.state()
    const isChanging = cluster.sets.some(({ members }) => members.some(({ state }) => state !== 'voting'))
    if (!isChanging && PlacementIndex.of(image).moving.length === 0) return previewRebalance(image)
    throw refusal('copies are moving. Try again when `streambus cluster status` shows no moves')
  }

  /** Checks all topics before it changes any. */
  private async replicate(names: readonly string[], replicationFactor: number): Promise<object> {
    const image = this.options.image()
    const most = this.staying().length
    if (replicationFactor < 1 || replicationFactor > most) {
      throw new StreamBusError(
        'INVALID_REPLICATION_FACTOR',
        `${replicationFactor} copies; use 1 to ${most}, the number of brokers that aren't draining`,
      )
    }
    const meant = names.length > 0 ? [...new Set(names)].map((name) => this.topicNamed(name)) : image.topics
    const fits = ({ wantedFactor = replicationFactor, partitions }: TopicImage) =>
      wantedFactor === replicationFactor &&
      partitions.every(({ wanted }) => (wanted?.length ?? replicationFactor) === replicationFactor) &&
      partitions.flatMap(homesOf).every((home) => factorOf(image.cluster, home) === replicationFactor)
    const topics = meant.filter((topic) => !isLocalTopic(topic) && !fits(topic))
    for (const topic of topics) checkCopies(topic, replicationFactor)
    this.options.checkCapacity(topics, replicationFactor)
    for (let at = 0; at < topics.length; at += proposalsAtOnce) {
      const some = topics.slice(at, at + proposalsAtOnce)
      await Promise.all(
        some.map(({ topicId }) => this.options.propose({ type: 'wantCopies', version: 1, topicId, replicationFactor })),
      )
    }
    return { topics: topics.map(({ name }) => name) }
  }

  /** `numbers` are those of partitions. Without any, all partitions of the topic are meant. */
  private async unassign([name = '', ...numbers]: readonly string[]): Promise<object> {
    const { cluster } = this.options.image()
    const topic = this.topicNamed(name)
    const meant = numbers.length > 0 ? [...new Set(numbers)].map((text) => partitionOf(topic, text)) : topic.partitions
    const assigned = meant.filter((partition) => (partition.assigned ?? partition.wanted) !== undefined)
    const copies = Math.max(0, ...assigned.map((partition) => factorOf(cluster, homeOf(partition))))
    if (copies > (topic.wantedFactor ?? copies)) {
      throw refusal(
        `once unassigned, partitions of topic ${name} would go from ${copies} copies to ${topic.wantedFactor}. ` +
          `Choose the topic's number first: streambus cluster replicate ${name} -r ${copies}`,
      )
    }
    const partitions = assigned.map(({ partition }) => partition)
    if (partitions.length > 0) {
      const command = { type: 'unassignPartitions', version: 1, topicId: topic.topicId, partitions } as const
      await this.options.propose(command)
    }
    return { partitions }
  }

  private topicNamed(name: string): TopicImage {
    const topic = this.options.image().topicByName(name)
    if (topic === undefined) throw missingTopic(name, `there is no topic "${name.slice(0, 249)}"`)
    if (isLocalTopic(topic)) throw refusal(`every broker has its own ${name}. Leave it out`)
    return topic
  }
}
