/**
 * The consumer groups of a cluster, and their committed offsets.
 * Runs on: main. Touches: a cluster's connections.
 */
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import { retriableFailure } from '../failure.js'
import { groupedBy, slicesOf } from '../tasks.js'
import type { KafkaCluster, Place } from './cluster.js'
import { refusal } from './refusal.js'

export interface ListedGroup {
  readonly name: string
  /** Whether the group has members. */
  readonly isActive: boolean
  readonly isShareGroup: boolean
}

export interface GroupOffset extends Place {
  readonly offset: number
  readonly metadata: string
}

const offsetsPerRequest = 4096

export class Groups {
  private readonly cluster: KafkaCluster
  private readonly coordinators = new Map<string, number>()

  constructor(cluster: KafkaCluster) {
    this.cluster = cluster
  }

  /** Asks every broker, because each lists only the groups that it coordinates. */
  async list(): Promise<ListedGroup[]> {
    this.coordinators.clear()
    const { name, topics, brokers } = this.cluster
    if (topics.get('__consumer_offsets')?.partitions.some(({ leaderId }) => !brokers.has(leaderId)) === true) {
      throw retriableFailure(`some groups of ${name} have no coordinator`)
    }
    const lists = await Promise.all(Array.from(this.cluster.brokers.keys(), (id) => this.listAt(id)))
    return [...new Map(lists.flat().map((group) => [group.name, group])).values()]
  }

  private async listAt(brokerId: number): Promise<ListedGroup[]> {
    const { cluster } = this
    const { errorCode, groups } = await cluster.ask(brokerId, 'ListGroups', {})
    if (errorCode !== 0) throw refusal(cluster.name, 'to list groups', errorCode)
    // Before Kafka 2.6, the list has no states.
    const stateless = groups.filter(({ groupState }) => groupState === '').map(({ groupId }) => groupId)
    const described =
      stateless.length === 0 ? [] : (await cluster.ask(brokerId, 'DescribeGroups', { groups: stateless })).groups
    const states = new Map(described.map(({ groupId, groupState }) => [groupId, groupState]))
    return groups.map(({ groupId, groupState, groupType }) => {
      this.coordinators.set(groupId, brokerId)
      const isActive = !/^(empty|dead)$/i.test(states.get(groupId) ?? groupState)
      return { name: groupId, isActive, isShareGroup: /^share$/i.test(groupType) }
    })
  }

  private async coordinatorOf(group: string): Promise<number> {
    const known = this.coordinators.get(group)
    if (known !== undefined) return known
    const { errorCode, nodeId } = await this.cluster.askAny('FindCoordinator', { key: group })
    if (errorCode !== 0) throw refusal(this.cluster.name, 'to name its coordinator', errorCode)
    this.coordinators.set(group, nodeId)
    return nodeId
  }

  /** Returns the current offsets, even those that an open transaction is about to replace. */
  async offsetsOf(groupId: string): Promise<GroupOffset[]> {
    const { cluster } = this
    const { errorCode, topics } = await cluster.ask(await this.coordinatorOf(groupId), 'OffsetFetch', {
      groupId,
      topics: null,
    })
    const code =
      errorCode || (topics.flatMap(({ partitions }) => partitions).find((one) => one.errorCode !== 0)?.errorCode ?? 0)
    if (code !== 0) throw refusal(cluster.name, 'to show its offsets', code)
    return topics
      .flatMap(({ name: topic, partitions }) =>
        partitions.map(({ partitionIndex: partition, committedOffset: offset, metadata }) => {
          return { topic, partition, offset, metadata: metadata ?? '' }
        }),
      )
      .filter(({ offset }) => offset >= 0)
  }

  /**
   * The cluster refuses this while the group has members. No leader epoch is sent, because it would be meaningless on
   * that cluster.
   */
  async commit(groupId: string, offsets: readonly GroupOffset[]): Promise<void> {
    const { cluster } = this
    for (const some of slicesOf(offsets, offsetsPerRequest)) {
      const topics = Array.from(
        groupedBy(some, ({ topic }) => topic),
        ([name, items]) => ({
          name,
          topicId: zeroUuid,
          partitions: items.map(({ partition, offset, metadata }) => {
            return {
              partitionIndex: partition,
              committedOffset: offset,
              committedLeaderEpoch: -1,
              committedMetadata: metadata,
            }
          }),
        }),
      )
      const response = await cluster.ask(await this.coordinatorOf(groupId), 'OffsetCommit', { groupId, topics })
      const refused = response.topics.flatMap(({ partitions }) => partitions).find(({ errorCode }) => errorCode !== 0)
      if (refused !== undefined) throw refusal(cluster.name, 'its offsets', refused.errorCode)
    }
  }
}
