/**
 * The requests behind Admin's topic and broker calls. Web pages load this file on first use.
 * Runs on: main thread of clients, browsers. Touches: the connection.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  type AlterBrokerConfigResponse,
  Api,
  type BrokerConfigEntry,
  type BrokerInfo,
  readAlterBrokerConfigResponse,
  readAlterTopicConfigResponse,
  readClusterStatusResponse,
  readCreateTopicResponse,
  readDeleteRecordsResponse,
  readDeleteTopicResponse,
  readDescribeBrokerConfigResponse,
  readDescribeTopicResponse,
  readManageClusterResponse,
  type TopicInfo,
  writeAlterBrokerConfigRequest,
  writeAddPartitionsRequest,
  writeAlterTopicConfigRequest,
  writeCreateTopicRequest,
  writeDeleteRecordsRequest,
  writeDeleteTopicRequest,
  writeDescribeBrokerConfigRequest,
  writeDescribeTopicRequest,
  writeManageClusterRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { missingOfTopic } from '#core/client/missing-partitions.js'
import type { OptionNames } from './check-options.js'
import type { Call, CallOptions, Connection } from './connection.js'
import { countCall } from './count-records.js'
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
import { timestampOf } from './start-point.js'
import { configEntriesOf, type TopicConfigs } from './topic-configs.js'
import { listOffsetsCall, metadataCall, type Topics, unknownPartition, unknownTopic } from './topics.js'

const newTopicNames: OptionNames<NewTopic> = {
  name: 1,
  partitions: 1,
  replicationFactor: 1,
  configs: 1,
  ifNotExists: 1,
}
const rangeNames = { partition: 1, fromOffset: 1, endOffset: 1 }
const listOffsetsNames = { signal: 1, partitions: 1 }

export class AdminRequests {
  private readonly connection: Connection
  private readonly topics: Topics

  constructor(connection: Connection, topics: Topics) {
    this.connection = connection
    this.topics = topics
  }

  async createTopic(topic: NewTopic, options: CallOptions): Promise<{ topicId: string }> {
    this.connection.checkOptions('createTopic()', topic, newTopicNames)
    const { ifNotExists = false } = topic
    // Check first, so that a program without permission to create topics can use an existing one, and the broker logs
    // no failure.
    const existing = ifNotExists ? await this.topicId(topic.name, options) : undefined
    if (existing !== undefined) return existing
    try {
      return await this.create(topic, options)
    } catch (error) {
      const isThere = ifNotExists && StreamBusError.is(error) && error.name === 'TOPIC_ALREADY_EXISTS'
      // Another program may have created it meanwhile. Otherwise the name collides with that of another topic.
      const created = isThere ? await this.topicId(topic.name, options) : undefined
      if (created === undefined) throw error
      return created
    }
  }

  /** Returns undefined if the topic doesn't exist. */
  private async topicId(name: string, options: CallOptions): Promise<{ topicId: string } | undefined> {
    const { topics } = await this.connection.request(metadataCall({ all: false, names: [name] }), options)
    const found = topics.find((topic) => topic.name === name)
    return found === undefined ? undefined : { topicId: found.topicId }
  }

  private create(topic: NewTopic, options: CallOptions): Promise<{ topicId: string }> {
    // -1 lets the broker choose.
    const { name, partitions = 1, replicationFactor = -1 } = topic
    checkPartitions(partitions)
    const configs = configEntriesOf(topic.configs)
    const write: Call<unknown>['write'] = (writer) =>
      writeCreateTopicRequest(writer, { name, partitions, replicationFactor, configs })
    const call = { api: Api.CreateTopic, write, read: readCreateTopicResponse, isRepeatable: false }
    return this.connection.request(call, options)
  }

  async listTopics(options: CallOptions & { readonly names?: readonly string[] }): Promise<readonly TopicInfo[]> {
    this.connection.checkOptions('listTopics()', options, { signal: 1, names: 1 })
    const { names, signal } = options
    const call = metadataCall({ all: names === undefined, names: names ?? [] })
    const { topics } = await this.connection.request(call, { signal })
    return [...topics].sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  async listBrokers(options: CallOptions): Promise<readonly BrokerInfo[]> {
    const { brokers } = await this.connection.request(metadataCall({ all: false, names: [] }), options)
    return brokers
  }

  async describeTopic(name: string, options: DescribeOptions): Promise<TopicDescription> {
    this.connection.checkOptions('describeTopic()', options, { signal: 1, partial: 1 })
    const { partial, signal } = options
    const answer = await this.forTopic(
      name,
      {
        api: partial ? Api.PartialDescribeTopic : Api.DescribeTopic,
        write: (writer) => writeDescribeTopicRequest(writer, { name }),
        read: readDescribeTopicResponse,
        isRepeatable: true,
      },
      { signal },
    )
    const configs = Object.fromEntries(answer.configs.map((entry) => [entry.name, entry.value]))
    return { ...answer, configs, missingPartitions: missingOfTopic(answer.partitions) }
  }

  countRecords(name: string, options: CountOptions): Promise<TopicCount> {
    const { ranges, signal } = options
    this.connection.checkOptions('countRecords()', options, { signal: 1, ranges: 1 })
    for (const range of ranges ?? []) this.connection.checkOptions('countRecords()', range, rangeNames)
    return this.forTopic(name, countCall(this.connection, name, ranges), { signal })
  }

  async deleteTopic(name: string, options: CallOptions): Promise<void> {
    this.topics.forget(name)
    await this.forTopic(
      name,
      {
        api: Api.DeleteTopic,
        write: (writer) => writeDeleteTopicRequest(writer, { name }),
        read: readDeleteTopicResponse,
        isRepeatable: false,
      },
      options,
    )
  }

  async alterTopicConfig(name: string, configs: TopicConfigs, options: AlterTopicOptions): Promise<void> {
    this.connection.checkOptions('alterTopicConfig()', options, { signal: 1, onProgress: 1 })
    const { onProgress, signal } = options
    const call: Call<unknown> = {
      api: Api.AlterTopicConfig,
      write: (writer) => writeAlterTopicConfigRequest(writer, { name, configs: configEntriesOf(configs) }),
      read: readAlterTopicConfigResponse,
      isRepeatable: true,
    }
    for (;;) {
      try {
        return void (await this.forTopic(name, call, { signal }))
      } catch (error) {
        if (!StreamBusError.is(error) || error.name !== 'KEY_INDEX_BUILDING') throw error
        onProgress?.(error.message)
      }
    }
  }

  async addPartitions(name: string, total: { partitions: number }, options: CallOptions): Promise<void> {
    this.connection.checkOptions('addPartitions()', total, { partitions: 1 })
    const { partitions } = total
    checkPartitions(partitions)
    await this.forTopic(
      name,
      {
        api: Api.AddPartitions,
        write: (writer) => writeAddPartitionsRequest(writer, { name, partitions, validateOnly: false }),
        read: () => undefined,
        isRepeatable: false,
      },
      options,
    )
    // Let this client's producers and consumers use the new partitions at once. If the refresh fails, they find them
    // later.
    const info = await this.topics.refresh(name, options).catch(() => undefined)
    if (info !== undefined) for (const watcher of this.topics.watchers) watcher.topicFound(info)
  }

  deleteRecords(
    topic: string,
    partition: number,
    beforeOffset: number | 'latest',
    options: CallOptions,
  ): Promise<{ logStartOffset: number }> {
    this.topics.forget(topic)
    return this.topics.use(topic, options, (info) => {
      const request = {
        partitionId: partitionIdOf(info, partition),
        beforeOffset: beforeOffset === 'latest' ? -1 : beforeOffset,
      }
      const write: Call<unknown>['write'] = (writer) => writeDeleteRecordsRequest(writer, request)
      const call = { api: Api.DeleteRecords, write, read: readDeleteRecordsResponse, isRepeatable: true }
      return this.connection.request(call, options)
    })
  }

  async listOffsets(
    topic: string,
    spec: OffsetSpec,
    options: CallOptions & { readonly partitions?: readonly number[] },
  ): Promise<OffsetAnswer[]> {
    this.connection.checkOptions('listOffsets()', options, listOffsetsNames)
    const { signal } = options
    const timestampMs = timestampOf(spec)
    // Partitions may have been added.
    this.topics.forget(topic)
    return this.topics.use(topic, { signal }, (info) => {
      const partitions = options.partitions ?? info.partitions.map(({ partition }) => partition)
      return Promise.all(
        partitions.map(async (partition) => {
          const call = listOffsetsCall({ partitionId: partitionIdOf(info, partition), timestampMs })
          const { offset, timestampMs: foundMs } = await this.connection.request(call, { signal })
          return { partition, offset, timestampMs: foundMs }
        }),
      )
    })
  }

  async clusterStatus(options: CallOptions): Promise<Record<string, unknown>> {
    const call = { api: Api.ClusterStatus, write: () => {}, read: readClusterStatusResponse, isRepeatable: true }
    const { json } = await this.connection.request(call, options)
    return JSON.parse(json) as Record<string, unknown>
  }

  async unassignPartitions(
    topic: string,
    options: CallOptions & { readonly partitions?: readonly number[] | undefined },
  ): Promise<{ partitions: number[] }> {
    this.connection.checkOptions('unassignPartitions()', options, listOffsetsNames)
    const { partitions, signal } = options
    // To the broker, an empty list means all partitions.
    if (partitions?.length === 0) return { partitions: [] }
    const request = { action: 'unassign', brokerId: -1, copies: 0, names: [topic, ...(partitions ?? []).map(String)] }
    const write: Call<unknown>['write'] = (writer) => writeManageClusterRequest(writer, request)
    const call = { api: Api.ManageCluster, write, read: readManageClusterResponse, isRepeatable: true }
    return JSON.parse((await this.connection.request(call, { signal })).json)
  }

  async describeBrokerConfig(
    keys: readonly string[] = [],
    options: CallOptions,
  ): Promise<readonly BrokerConfigEntry[]> {
    const call: Call<{ readonly entries: readonly BrokerConfigEntry[] }> = {
      api: Api.DescribeBrokerConfig,
      write: (writer) => writeDescribeBrokerConfigRequest(writer, { keys }),
      read: readDescribeBrokerConfigResponse,
      isRepeatable: true,
    }
    return (await this.connection.request(call, options)).entries
  }

  alterBrokerConfig(changes: BrokerConfigChanges, options: CallOptions): Promise<AlterBrokerConfigResponse> {
    const given = Object.entries(changes)
    const configs = given.flatMap(([name, value]) => (value === null ? [] : [{ name, value: textOf(value) }]))
    const reset = given.filter(([, value]) => value === null).map(([name]) => name)
    const call: Call<AlterBrokerConfigResponse> = {
      api: Api.AlterBrokerConfig,
      write: (writer) => writeAlterBrokerConfigRequest(writer, { configs, reset }),
      read: readAlterBrokerConfigResponse,
      isRepeatable: true,
    }
    return this.connection.request(call, options)
  }

  private async forTopic<Response>(name: string, call: Call<Response>, options: CallOptions): Promise<Response> {
    try {
      return await this.connection.request(call, options)
    } catch (error) {
      if (StreamBusError.is(error) && error.name === 'UNKNOWN_TOPIC_OR_PARTITION') throw unknownTopic(name)
      throw error
    }
  }
}

function textOf(value: string | number | boolean | readonly string[]): string {
  return typeof value === 'object' ? value.join(',') : String(value)
}

function partitionIdOf(info: TopicInfo, partition: number): number {
  const found = info.partitions[partition]
  if (found === undefined) throw unknownPartition(info, partition)
  return found.partitionId
}

/** The request would cut off a fraction. The broker checks the range. */
function checkPartitions(count: number): void {
  if (Number(count) % 1 !== 0) throw new StreamBusError('USAGE', `partitions is ${count}; expected a whole number`)
}
