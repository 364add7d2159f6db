/**
 * The APIs that consoles use besides topics and groups: log directories and their sizes, and config resources.
 * Runs on: Kafka worker. Touches: the shards' rings.
 */
import { isAbsolute, resolve } from 'node:path'
import { errorTable } from '#core/base/errors/error-table.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { measureDisk } from '../../shared/measure-disk.js'
import { listenerApi, type ListenerCall } from '../api.js'
import { failureOf, kafkaOnly } from '../kafka-errors.js'
import { configuredGroups } from '../share/group-settings.js'
import { clusterRefusal, mapPartitions, unknownTopic } from './lookup.js'
import { visibleTopics } from './metadata.js'
import { replicasOf } from './replicas.js'

/** Roughly the memory of the work for one partition. */
const partitionBytes = 256

/** Returns the visible topics with the requested partitions, or with all of them if `asked` is undefined. */
export function selectedTopics(call: ListenerCall, asked: (readonly [string, number[]])[] | undefined): TopicImage[] {
  if (asked === undefined) return visibleTopics(call)
  const byName = new Map(asked)
  return visibleTopics(call).map((topic) => ({
    ...topic,
    partitions: (byName.get(topic.name) ?? []).flatMap((index) => topic.partitions[index] ?? []),
  }))
}

export function nonEmpty<Item>(
  topics: readonly { name: string; partitions: Item[][] }[],
): { name: string; partitions: Item[] }[] {
  return topics
    .map(({ name, partitions }) => ({ name, partitions: partitions.flat() }))
    .filter(({ partitions }) => partitions.length > 0)
}

export const describeLogDirs = listenerApi(kafka.describeLogDirsMessage, {
  async handle(request, call) {
    const refusal = clusterRefusal(call, rowOf('ClusterStatus'))
    if (refusal !== undefined) return { throttleTimeMs: 0, ...refusal, results: [] }
    const { services, settings } = call.broker
    const asked = selectedTopics(
      call,
      request.topics?.map(({ topic, partitions }) => [topic, partitions]),
    )
    for (const { partitions } of asked) call.caller.hold(partitions.length * partitionBytes)
    const sizes = await mapPartitions(call, asked, async (_topic, { partition, partitionId }) => {
      // It fails if this broker has no copy.
      const state = await services.questions
        .of(call.caller)
        .describe(partitionId)
        .catch(() => undefined)
      return state
        ? [{ partitionIndex: partition, partitionSize: state.sizeBytes, offsetLag: 0, isFutureKey: false }]
        : []
    })
    const { totalBytes, freeBytes } = measureDisk(settings.dataFolder)
    const disk = { logDir: settings.dataFolder, totalBytes, usableBytes: freeBytes }
    const results = [{ errorCode: 0, ...disk, topics: nonEmpty(sizes), isCordoned: false }]
    return { throttleTimeMs: 0, errorCode: 0, results }
  },
})

export const alterReplicaLogDirs = listenerApi(kafka.alterReplicaLogDirsMessage, {
  note: 'A broker has one folder, so nothing moves.',
  handle({ dirs }, call) {
    const refusal = clusterRefusal(call, rowOf('ManageCluster'))
    const results = dirs.flatMap(({ path, topics }) => {
      const isKnown = isAbsolute(path) && resolve(path) === call.broker.settings.dataFolder
      const failure = refusal?.errorCode ?? (isKnown ? undefined : kafkaOnly.LOG_DIR_NOT_FOUND)
      return topics.map(({ name, partitions }) => ({
        topicName: name,
        partitions: partitions.map((partitionIndex) => ({
          partitionIndex,
          errorCode: failure ?? codeOfCopy(call, name, partitionIndex),
        })),
      }))
    })
    return { throttleTimeMs: 0, results }
  },
})

/** A copy that is being moved here counts as present. Kafka's tool retries until it gets no error. */
function codeOfCopy({ broker }: ListenerCall, name: string, index: number): number {
  const image = broker.image()
  const partition = image.topicByName(name)?.partitions[index]
  if (partition === undefined) return unknownTopic
  const isHere = replicasOf(image.cluster, partition).replicas.includes(broker.config.brokerId)
  return isHere ? 0 : kafkaOnly.REPLICA_NOT_AVAILABLE
}

const ResourceType = { topic: 2, broker: 4, brokerLogger: 8, clientMetrics: 16, group: 32 } as const

export const listConfigResources = listenerApi(kafka.listConfigResourcesMessage, {
  note: 'Topics, brokers, and groups with settings of their own. Loggers and client metrics have none.',
  async handle({ resourceTypes }, call) {
    const known: number[] = Object.values(ResourceType)
    const types = call.version === 0 ? [ResourceType.clientMetrics] : resourceTypes.length > 0 ? resourceTypes : known
    const unsupported = types.every((type) => known.includes(type)) ? 0 : errorTable.UNSUPPORTED_VERSION.code
    const errorCode = clusterRefusal(call, rowOf('DescribeBrokerConfig'))?.errorCode ?? unsupported
    const brokers = call.broker.cluster.nodesFor(call.caller)
    const configResources: kafka.ListConfigResourcesResponseConfigResource[] = [
      ...brokers.map(({ nodeId }) => ({ resourceType: ResourceType.broker, resourceName: String(nodeId) })),
      ...visibleTopics(call).map(({ name }) => ({ resourceType: ResourceType.topic, resourceName: name })),
    ].filter(({ resourceType }) => errorCode === 0 && types.includes(resourceType))
    try {
      const groups = errorCode === 0 && types.includes(ResourceType.group) ? await configuredGroups(call) : []
      for (const resourceName of groups) configResources.push({ resourceType: ResourceType.group, resourceName })
      return { throttleTimeMs: 0, errorCode, configResources }
    } catch (error) {
      return { throttleTimeMs: 0, ...failureOf(error, 'admin'), configResources: [] }
    }
  },
})
