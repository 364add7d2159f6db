/**
 * Messages that create, change, delete and describe a topic.
 * Runs on: front-end threads. Touches: metadata through ClusterAccess, the rings through FrontEndServices.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { missingOfTopic } from '#core/client/missing-partitions.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { keepLetters } from '../admission/letter-topics.js'
import { configs, configsOf, integer, optional, topic } from '../requests/json-rules.js'
import { recordOf, unknownTopic } from '../requests/operation-texts.js'
import { partitionInfosOf } from '../requests/partition-leaders.js'
import type { FrontEndServices } from '../front-end-services.js'
import type { Sender } from '../shards/sender.js'
import type { PartitionState } from '../shards/shard-queries.js'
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
  async run(services, caller, request) {
    const { topicId } = await services.topicAdmin.create(caller, request)
    return { topicId }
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
  async run(services, caller, { name }) {
    await services.topicAdmin.delete(caller, { name })
    return {}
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
  async run(services, caller, request) {
    await services.topicAdmin.alterConfigs(caller, request)
    return {}
  },
}

export const keepDeadLetters: Operation<codecs.KeepDeadLettersRequest, Nothing> = {
  name: 'KeepDeadLetters',
  read: codecs.readKeepDeadLettersRequest,
  write: writeNothing,
  async run(services, caller, { name }) {
    services.admission.admit(caller, 'KeepDeadLetters', name)
    if (services.context.cluster.image().topicByName(name) === undefined) throw unknownTopic(name)
    await keepLetters(services, caller, name)
    return {}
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
  async run(services, caller, request) {
    await services.topicAdmin.addPartitions(caller, request)
    return {}
  },
}

type Describe = Operation<codecs.DescribeTopicRequest, codecs.DescribeTopicResponse>
type State = Pick<PartitionState, 'logStartOffset' | 'highWatermark' | 'sizeBytes' | 'segmentCount'>

const unknown: State = { logStartOffset: -1, highWatermark: -1, sizeBytes: -1, segmentCount: -1 }

function describing(
  operation: 'DescribeTopic' | 'PartialDescribeTopic',
  stateOf: (services: FrontEndServices, caller: Sender, partitionId: number) => Promise<State>,
): Describe {
  return {
    name: operation,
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
        ...(operation === 'PartialDescribeTopic' && { missingPartitions: missingOfTopic(partitions) }),
      }),
    },
    async run(services, caller, request) {
      const found = services.topicNamed(caller, request.name)
      const { name, topicId } = found
      const partitions = partitionInfosOf(services.context.cluster, found)
      services.admission.capacity.enforce(caller, operation)
      const details = partitions.map(async ({ partition, partitionId, leader }): Promise<codecs.PartitionDetail> => {
        const shard = services.context.router.shardNumberOf(partitionId)
        const { logStartOffset, highWatermark, sizeBytes, segmentCount } = await stateOf(services, caller, partitionId)
        return { partition, partitionId, leader, logStartOffset, highWatermark, sizeBytes, segmentCount, shard }
      })
      const settings = services.admission.rights.visibleConfigs(caller, found)
      const entries = Object.entries(settings).map(([key, value]) => ({ name: key, value }))
      return { name, topicId, configs: entries, partitions: await Promise.all(details) }
    },
  }
}

/** Fails unless every partition answers, because its callers add up the figures or start to read at them. */
export const describeTopic = describing('DescribeTopic', ({ questions }, caller, partitionId) =>
  questions.of(caller).describe(partitionId),
)

export const partialDescribeTopic = describing('PartialDescribeTopic', async (services, caller, partitionId) => {
  if (services.context.router.forwarder?.reaches(partitionId) === false) return unknown
  try {
    return await services.questions.of(caller).describe(partitionId)
  } catch (error) {
    // These concern the whole request.
    if (['UNKNOWN_TOPIC_ID', 'THROTTLING_QUOTA_EXCEEDED'].includes(StreamBusError.from(error).name)) throw error
    return unknown
  }
})
