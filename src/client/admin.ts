/**
 * Topics, offsets, groups and the state of the cluster.
 * Runs on: main thread of clients, browsers. Touches: the connection.
 */
import type {
  AlterBrokerConfigResponse,
  BrokerConfigEntry,
  BrokerInfo,
  GroupInfo,
  TopicInfo,
} from '#core/wire/protocol/codecs.generated.js'
import type { AdminRequests } from './admin-requests.js'
import type {
  AlterTopicOptions,
  CountOptions,
  DescribeOptions,
  BrokerConfigChanges,
  NewTopic,
  OffsetAnswer,
  OffsetSpec,
  TopicCount,
  TopicDescription,
} from './admin-types.js'
import type { CallOptions, Connection } from './connection.js'
import type {
  GroupDescription,
  GroupLag,
  ListGroupsOptions,
  OffsetReset,
  ResetOffsetsOptions,
  WatchLagOptions,
} from './group-types.js'
import { inspect, type InspectArguments, inspectAs } from './inspect.js'
import { loadPart } from './load-part.js'
import { loadQueues } from './load-queues.js'
import type { QueueSummary } from '#core/wire/protocol/queue-documents.js'
import { loadTransactions } from './load-transactions.js'
import type { TransactionList, UnfinishedTransaction } from '#core/coordinators/transaction/transaction-list.js'
import type { GroupAdmin } from './processing/group-admin.js'
import type { StartPoint } from './start-point.js'
import type { TopicConfigs } from './topic-configs.js'
import type { Topics } from './topics.js'

/** Manages topics, offsets, consumer groups and the broker. Get one from `client.admin()`. */
export class Admin {
  private readonly connection: Connection
  private readonly topics: Topics

  constructor(connection: Connection, topics: Topics) {
    this.connection = connection
    this.topics = topics
  }

  /**
   * Creates a topic, and resolves when records can be sent to it. Rejects with TOPIC_ALREADY_EXISTS, unless
   * `ifNotExists` is true.
   * @example
   * await admin.createTopic({ name: 'orders', partitions: 3, ifNotExists: true, configs: { 'retention.ms': '7d' } })
   */
  async createTopic(topic: NewTopic, options: CallOptions = {}): Promise<{ topicId: string }> {
    return await (await this.requests()).createTopic(topic, options)
  }

  /**
   * Returns all topics sorted by name, or those in `names` that exist. Internal topics are listed only if you name
   * them.
   */
  async listTopics(options: CallOptions & { readonly names?: readonly string[] } = {}): Promise<readonly TopicInfo[]> {
    return await (await this.requests()).listTopics(options)
  }

  /** Returns the unfinished transactions, with the partitions whose readers they block. */
  async listTransactions(
    options: CallOptions & { readonly transactionalId?: string | undefined } = {},
  ): Promise<TransactionList> {
    return await (await loadTransactions()).listTransactions(this.connection, options)
  }

  /** Aborts a transaction returned by `listTransactions`. Rejects with INVALID_TXN_STATE if it is no longer open. */
  async abortTransaction(
    transaction: Pick<UnfinishedTransaction, 'producerId' | 'producerEpoch'>,
    options: CallOptions = {},
  ): Promise<void> {
    return await (await loadTransactions()).abortTransaction(this.connection, transaction, options)
  }

  /** Returns the brokers of the cluster. */
  async listBrokers(options: CallOptions = {}): Promise<readonly BrokerInfo[]> {
    return await (await this.requests()).listBrokers(options)
  }

  /** Returns the configuration of a topic, and the offsets and size of each partition. */
  async describeTopic(name: string, options: DescribeOptions = {}): Promise<TopicDescription> {
    return await (await this.requests()).describeTopic(name, options)
  }

  /**
   * Counts the records of a topic. Unlike a difference of offsets, the count leaves out transaction markers, aborted
   * records, and the gaps that compaction, a restore or a migration has left.
   * @example
   * const { records, isExact } = await admin.countRecords('orders')
   */
  async countRecords(name: string, options: CountOptions = {}): Promise<TopicCount> {
    return await (await this.requests()).countRecords(name, options)
  }

  /** Deletes a topic and all its records. */
  async deleteTopic(name: string, options: CallOptions = {}): Promise<void> {
    return await (await this.requests()).deleteTopic(name, options)
  }

  /**
   * Changes configuration entries of a topic; null resets one to its default.
   * @example
   * await admin.alterTopicConfig('orders', { 'retention.ms': '30d', 'max.message.bytes': null })
   */
  async alterTopicConfig(name: string, configs: TopicConfigs, options: AlterTopicOptions = {}): Promise<void> {
    return await (await this.requests()).alterTopicConfig(name, configs, options)
  }

  /**
   * Adds partitions until the topic has `partitions`. Most keys then map to a different partition.
   * @example
   * await admin.addPartitions('orders', { partitions: 12 })
   */
  async addPartitions(name: string, total: { partitions: number }, options: CallOptions = {}): Promise<void> {
    return await (await this.requests()).addPartitions(name, total, options)
  }

  /**
   * Deletes the records of a partition below an offset; `latest` deletes all that are there now.
   * @example
   * await admin.deleteRecords('orders', 0, 42)
   */
  async deleteRecords(
    topic: string,
    partition: number,
    beforeOffset: number | 'latest',
    options: CallOptions = {},
  ): Promise<{ logStartOffset: number }> {
    return await (await this.requests()).deleteRecords(topic, partition, beforeOffset, options)
  }

  /**
   * Finds an offset by time in each partition of a topic, or in those of `partitions`.
   * @example
   * await admin.listOffsets('orders', '-5m')
   */
  async listOffsets(
    topic: string,
    spec: OffsetSpec,
    options: CallOptions & { readonly partitions?: readonly number[] } = {},
  ): Promise<OffsetAnswer[]> {
    return await (await this.requests()).listOffsets(topic, spec, options)
  }

  /**
   * Returns the state of the broker: topics, disks, threads, memory. `streambus cluster status --json` prints the same.
   */
  async clusterStatus(options: CallOptions = {}): Promise<Record<string, unknown>> {
    return await (await this.requests()).clusterStatus(options)
  }

  /**
   * Lets the cluster choose the brokers of a topic's assigned partitions again, or of those in `partitions`. Returns
   * the partitions that had an assignment. The cluster moves them afterwards.
   */
  async unassignPartitions(
    topic: string,
    options: CallOptions & { readonly partitions?: readonly number[] | undefined } = {},
  ): Promise<{ partitions: number[] }> {
    return await (await this.requests()).unassignPartitions(topic, options)
  }

  /** Returns the configuration of the broker and where each value comes from: all keys, or those in `keys`. */
  async describeBrokerConfig(
    keys: readonly string[] = [],
    options: CallOptions = {},
  ): Promise<readonly BrokerConfigEntry[]> {
    return await (await this.requests()).describeBrokerConfig(keys, options)
  }

  /**
   * Changes configuration keys until the broker restarts. Either all changes apply or none: if one is invalid or needs
   * a restart, the call rejects with INVALID_CONFIG.
   * @example
   * await admin.alterBrokerConfig({ maxConnections: 20_000 })
   */
  async alterBrokerConfig(changes: BrokerConfigChanges, options: CallOptions = {}): Promise<AlterBrokerConfigResponse> {
    return await (await this.requests()).alterBrokerConfig(changes, options)
  }

  /**
   * Returns the consumer groups, sorted by name.
   * @example
   * await admin.listGroups({ prefix: 'shop' })
   */
  async listGroups(options: ListGroupsOptions = {}): Promise<readonly GroupInfo[]> {
    return (await this.groups()).list(options)
  }

  /** Returns the work queues with the counts of their jobs, sorted by name. `deleteGroup` deletes one. */
  async listQueues(options?: ListGroupsOptions): Promise<readonly QueueSummary[]> {
    return (await loadQueues()).listQueues(this.connection, options)
  }

  /** Returns the members of a group and its progress in each partition. */
  async describeGroup(group: string, options: DescribeOptions = {}): Promise<GroupDescription> {
    return (await this.groups()).describe(group, options)
  }

  /**
   * Yields a group's lag once a second until you leave the loop. The request is cheap for the broker.
   * @example
   * for await (const { lagMs, text } of admin.watchLag('shop')) console.log(lagMs, text)
   */
  async *watchLag(group: string, options: WatchLagOptions = {}): AsyncGenerator<GroupLag, void, undefined> {
    yield* (await this.groups()).watch(group, options)
  }

  /**
   * Moves a group to another position, in one topic or in all topics that it has read. Rejects with NON_EMPTY_GROUP if
   * the group has members. A group that does not exist is created.
   * @example
   * await admin.resetOffsets('shop', '-1h', { topic: 'orders' })
   */
  async resetOffsets(
    group: string,
    to: StartPoint,
    options: ResetOffsetsOptions = {},
  ): Promise<readonly OffsetReset[]> {
    return (await this.groups()).reset(group, to, options)
  }

  /** Deletes a group that has no members. A consumer that reuses the name starts as a new group. */
  async deleteGroup(group: string, options: CallOptions = {}): Promise<void> {
    return (await this.groups()).delete(group, options)
  }

  /** Deletes the positions of a group in a topic that its members don't read, or in some of the topic's partitions. */
  async deleteGroupOffsets(
    group: string,
    topic: string,
    options: CallOptions & { readonly partitions?: readonly number[] } = {},
  ): Promise<void> {
    return (await this.groups()).deleteOffsets(group, topic, options)
  }

  private async requests(): Promise<AdminRequests> {
    return new (await loadPart(import('./admin-requests.js'))).AdminRequests(this.connection, this.topics)
  }

  private async groups(): Promise<GroupAdmin> {
    return new (await loadPart(import('./processing/group-admin.js'))).GroupAdmin(this.connection, this.topics)
  }

  /** @internal */
  [inspect](...how: InspectArguments): string {
    return inspectAs('Admin', { server: this.connection.address.text, state: this.connection.state }, how)
  }
}
