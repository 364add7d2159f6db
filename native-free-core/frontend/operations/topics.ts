/**
 * Messages that create, change, delete and describe a topic.
 * Runs on: front-end threads. Touches: metadata through ClusterAccess, the rings through the guard.
 */
import { defaultFactor } from '#core/cluster/placement/copy-rules.js'
import { effectiveTopicConfig, plainTopicEntries } from '#core/base/config/topic-config.js'
import { checkCommand } from '#core/cluster/metadata/metadata-command.js'
import { growthOf } from '#core/cluster/metadata/topic-growth.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { configs, configsOf, integer, optional, topic } from '../requests/json-rules.js'
import { recordOf, shownConfigs } from '../requests/operation-texts.js'
import { partitionInfosOf } from '../requests/partition-leaders.js'
import { type Operation, writeNothing } from './operation.js'

type Nothing = Record<string, never>

export const createTopic: Operation<codecs.CreateTopicRequest, codecs.CreateTopicResponse> = {
  name: 'CreateTopic',
  read: codecs.readCreateTopicRequest,
  write: codecs.writeCreateTopicResponse,
  json: {
    rules: {
      topic,
      partitions: optional(integer(-(2 ** 31), 2 ** 31 - 1)),
      replicationFactor: optional(integer(-32_768, 32_767)),
      configs,
    },
    read: (fields) => ({
      name: fields['topic'] as string,
      partitions: (fields['partitions'] as number | undefined) ?? 1,
      replicationFactor: (fields['replicationFactor'] as number | undefined) ?? -1,
      configs: configsOf(fields),
    }),
    write: (response) => response,
  },
  run(services, caller, request) {
    const { name, partitions } = request
    const { cluster } = services.context
    const replicationFactor =
      request.replicationFactor === -1 ? defaultFactor(cluster.image()) : request.replicationFactor
    const details = { partitions, replicationFactor, configs: shownConfigs(request.configs) }
    return services.administer(caller, this.name, name, details, async () => {
      const topicId = cluster.newTopicId()
      const plain = plainTopicEntries(recordOf(request.configs))
      const given = { name, topicId, partitions, replicationFactor, configs: plain }
      await cluster.change({ type: 'createTopic', version: 1, ...given })
      return { topicId }
    })
  },
}

export const deleteTopic: Operation<codecs.DeleteTopicRequest, Nothing> = {
  name: 'DeleteTopic',
  read: codecs.readDeleteTopicRequest,
  write: writeNothing,
  json: {
    rules: { topic },
    read: (fields) => ({ name: fields['topic'] as string }),
    write: (response) => response,
  },
  run(services, caller, { name }) {
    return services.administer(caller, this.name, name, {}, async () => {
      await services.context.cluster.change({ type: 'deleteTopic', version: 1, name })
      return {}
    })
  },
}

export const alterTopicConfig: Operation<codecs.AlterTopicConfigRequest, Nothing> = {
  name: 'AlterTopicConfig',
  read: codecs.readAlterTopicConfigRequest,
  write: writeNothing,
  json: {
    rules: { topic, configs },
    read: (fields) => ({ name: fields['topic'] as string, configs: configsOf(fields) }),
    write: (response) => response,
  },
  run(services, caller, request) {
    const { name } = request
    return services.administer(caller, this.name, name, { configs: shownConfigs(request.configs) }, async () => {
      const plain = plainTopicEntries(recordOf(request.configs))
      await services.context.cluster.change({ type: 'alterTopicConfig', version: 1, name, configs: plain })
      return {}
    })
  },
}

export const addPartitions: Operation<codecs.AddPartitionsRequest, Nothing> = {
  name: 'AddPartitions',
  read: codecs.readAddPartitionsRequest,
  write: writeNothing,
  json: {
    rules: { topic, partitions: integer(1, 2 ** 31 - 1) },
    read: (fields) => ({
      name: fields['topic'] as string,
      partitions: fields['partitions'] as number,
      validateOnly: false,
    }),
    write: (response) => response,
  },
  run(services, caller, { name, partitions, validateOnly }) {
    return services.administer(caller, this.name, name, { partitions, validateOnly }, async () => {
      const { cluster } = services.context
      const command = { type: 'addPartitions', version: 1, name, partitions } as const
      checkCommand(command)
      if (validateOnly) growthOf(cluster.image(), command)
      else await cluster.change(command)
      return {}
    })
  },
}

export const describeTopic: Operation<codecs.DescribeTopicRequest, codecs.DescribeTopicResponse> = {
  name: 'DescribeTopic',
  read: codecs.readDescribeTopicRequest,
  write: codecs.writeDescribeTopicResponse,
  json: {
    rules: { topic },
    read: (fields) => ({ name: fields['topic'] as string }),
    write: ({ name, topicId, configs: entries, partitions }) => ({
      topic: name,
      topicId,
      configs: recordOf(entries),
      partitions,
    }),
  },
  async run(services, caller, request) {
    const found = services.topicNamed(caller, request.name)
    const { name, topicId, configs: changed } = found
    const partitions = partitionInfosOf(services.context.cluster, found)
    services.refuseTooMany(caller)
    const details = partitions.map(async ({ partition, partitionId, leader }): Promise<codecs.PartitionDetail> => {
      const shard = services.context.router.shardNumberOf(partitionId)
      const state = await services.questions.describe(partitionId)
      const { logStartOffset, highWatermark, sizeBytes, segmentCount } = state
      return { partition, partitionId, leader, logStartOffset, highWatermark, sizeBytes, segmentCount, shard }
    })
    const entries = Object.entries(effectiveTopicConfig(changed)).map(([key, value]) => ({ name: key, value }))
    return { name, topicId, configs: entries, partitions: await Promise.all(details) }
  },
}
