/**
 * AdminService: topics, groups and the cluster.
 * Runs on: main. Touches: what the operations touch.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { NewTopic } from '#core/frontend/admission/topic-admin.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import { placesOf } from '#core/frontend/http/records/partition-ranges.js'
import { commit } from '#core/frontend/http/routes/groups.js'
import { run, runJson } from '#core/frontend/http/run-operation.js'
import { partialGroupLag } from '#core/frontend/operations/group-history.js'
import { deleteGroup, describeGroup, fetchOffsets, groupLag, listGroups } from '#core/frontend/operations/groups.js'
import {
  addPartitions,
  alterTopicConfig,
  createTopic,
  deleteTopic,
  describeTopic,
  partialDescribeTopic,
} from '#core/frontend/operations/topics.js'
import { recordOf } from '#core/frontend/requests/operation-texts.js'
import { addressText } from '#core/frontend/workers/advertised.js'
import { codecs, type ConfigEntry } from '#core/wire/protocol/codecs.generated.js'
import { stopReasonOf } from '#src/client/processing/offset-metadata.js'
import { AdminService } from '../generated/streambus.generated.js'
import type { GrpcCall } from '../grpc-call.js'
import { askGroup, type GrpcMethod, unary } from '../method.js'
import { byPartition, startOf } from './subscribe.js'

const rpc = AdminService.method
const pageSize = (limit: number): number => Math.min(limit || 100, fixedLimits.listItems)

export const adminMethods: readonly GrpcMethod[] = [
  unary(rpc.createTopic, async (call, { name, partitions, replicationFactor, configs, ifNotExists }) => {
    const topic = {
      name,
      partitions: partitions || 1,
      replicationFactor: replicationFactor || -1,
      configs: entriesOf(configs),
    }
    return { topicId: (await (ifNotExists ? ensureTopic(call, topic) : run(call, createTopic, topic))).topicId }
  }),

  unary(rpc.alterTopic, async (call, { name, configs, partitions }) => {
    const hasConfigs = Object.keys(configs).length > 0
    call.require(hasConfigs ? 'AlterTopicConfig' : 'AddPartitions', name)
    const grows =
      !(hasConfigs && partitions === 0) &&
      ![0, call.services.topicNamed(call, name).partitions.length].includes(partitions)
    // Validate first, so that a wrong count leaves the settings unchanged.
    if (grows) await run(call, addPartitions, { name, partitions, validateOnly: true })
    if (hasConfigs) await run(call, alterTopicConfig, { name, configs: entriesOf(configs) })
    if (grows) await run(call, addPartitions, { name, partitions, validateOnly: false })
    return {}
  }),

  unary(rpc.deleteTopic, (call, { name }) => run(call, deleteTopic, { name })),

  unary(rpc.describeTopic, async (call, { name, partial }) => {
    const { topicId, configs, partitions } = await run(call, partial ? partialDescribeTopic : describeTopic, { name })
    const sizes = partitions.map(({ logStartOffset, highWatermark, sizeBytes }) => {
      return {
        startOffset: BigInt(logStartOffset),
        endOffset: BigInt(highWatermark),
        sizeBytes: BigInt(sizeBytes),
        missing: highWatermark < 0,
      }
    })
    return { topicId, configs: recordOf(configs), partitions: sizes }
  }),

  unary(rpc.listTopics, async (call, { after, limit }) => {
    const { admission, context } = call.services
    admission.admit(call, 'ListTopics')
    // The console's list comes from figures that may be a moment old. A program expects to see its own changes.
    const isListed = ({ name, isInternal }: TopicImage): boolean =>
      name > after && isInternal !== true && admission.rights.allows(call, rowOf('ListTopics'), name)
    const all = context.cluster
      .image()
      .topics.filter(isListed)
      .map(({ name }) => name)
    const names = all.sort().slice(0, pageSize(limit))
    return { names, next: names.length < all.length ? names.at(-1)! : '' }
  }),

  unary(rpc.listGroups, async (call, { after, limit }) => {
    const { groups, next } = await run(call, listGroups, { prefix: '', after, limit: pageSize(limit) })
    return { names: groups.map(({ group }) => group), next }
  }),

  unary(rpc.describeGroup, async (call, { name: group, partial }) => {
    const { state, members } = (await runJson(call, describeGroup, { group })) as {
      state: string
      members: { memberId: string }[]
    }
    const { offsets } = await askGroup(call, fetchOffsets, codecs.FetchOffsets, { group, topicIds: [] })
    const texts = new Map(offsets.map(({ topicId, partition, metadata }) => [`${topicId} ${partition}`, metadata]))
    const partitions = (await run(call, partial ? partialGroupLag : groupLag, { group })).partitions.map((lag) => ({
      ...lag,
      missing: lag.endOffset < 0,
      committedOffset: lag.committedOffset < 0 ? undefined : BigInt(lag.committedOffset),
      lagRecords: BigInt(lag.lagRecords),
      upperBound: lag.endOffset >= 0 && !lag.isExact,
      lagMs: BigInt(Math.round(lag.lagMs)),
      stopReason: stopReasonOf(texts.get(`${lag.topicId} ${lag.partition}`) || '{}') ?? '',
    }))
    return { state, memberIds: members.map(({ memberId }) => memberId), partitions }
  }),

  unary(rpc.resetOffsets, async (call, { group, topic: name, to, dryRun }) => {
    call.require('CommitOffsets', group)
    call.require('Subscribe', name)
    const topic = call.services.topicNamed(call, name)
    const start = startOf(call, topic, to)
    // Offsets for some partitions say nothing about the others.
    const meant = [...topic.partitions.keys()].filter(
      (one) => typeof start !== 'object' || !('offsets' in start) || one in start.offsets,
    )
    const places = (await placesOf(call, topic, meant, start)).map(({ partition, offset, startOffset }) => {
      return { partition, offset: Math.max(offset, startOffset) }
    })
    if (!dryRun) await commit(call, group, topic.topicId, places)
    return { offsets: { topicId: topic.topicId, next: byPartition(places, 'offset') } }
  }),

  unary(rpc.deleteGroup, (call, { name }) => runJson(call, deleteGroup, { group: name })),
]

export function describeCluster(grpcAddressOf: (brokerId: number) => string | undefined): GrpcMethod {
  return unary(rpc.describeCluster, async (call) => {
    call.require('Metadata')
    const { clusterId, brokers } = call.services.context.cluster.image()
    // Brokers behind one load balancer advertise the same address.
    const grpcAddresses = [...new Set(brokers.flatMap(({ brokerId }) => grpcAddressOf(brokerId) ?? []))]
    return { clusterId, brokers: brokers.map(addressText), grpcAddresses }
  })
}

export function entriesOf(configs: Readonly<Record<string, string | number>>): ConfigEntry[] {
  return Object.entries(configs).map(([name, value]) => ({ name, value: String(value) }))
}

/** A program needs no right to create a topic that exists. */
export async function ensureTopic(call: GrpcCall, topic: NewTopic): Promise<{ readonly topicId: string }> {
  const exists = (): boolean => call.services.context.cluster.image().topicByName(topic.name) !== undefined
  call.services.admission.rights.enforce(call, rowOf('DescribeTopic'), topic.name)
  try {
    if (!exists()) return await run(call, createTopic, topic)
  } catch (error) {
    // Another program may have been faster. Otherwise the name collides with that of another topic.
    if (StreamBusError.from(error).name !== 'TOPIC_ALREADY_EXISTS' || !exists()) throw error
  }
  return call.services.topicNamed(call, topic.name)
}
