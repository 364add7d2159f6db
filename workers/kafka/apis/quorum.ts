/**
 * DescribeQuorum: the raft log of the metadata, under the name that it has in Kafka.
 * Runs on: Kafka worker. Touches: the leader of the metadata, through main.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import type { BrokerImage, MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { QuorumProgress } from '#core/cluster/quorum/quorum-progress.js'
import { listenerApi } from '../api.js'
import { failureOf, success } from '../kafka-errors.js'
import { clusterRefusal } from './lookup.js'

const metadataTopic = '__cluster_metadata'
const noLog = { leaderId: -1, leaderEpoch: -1, highWatermark: -1, currentVoters: [], observers: [] }

export const describeQuorum = listenerApi(kafka.describeQuorumMessage, {
  async handle({ topics: asked }, call) {
    const refusal = clusterRefusal(call, rowOf('ClusterStatus'))
    if (refusal !== undefined) return { ...refusal, topics: [], nodes: [] }
    const [first] = asked
    const isOnePartition = asked.length === 1 && first?.partitions.length === 1
    if (!isOnePartition || first.topicName !== metadataTopic || first.partitions[0]!.partitionIndex !== 0) {
      const unknown = { errorCode: errorTable.UNKNOWN_TOPIC_OR_PARTITION.code, errorMessage: null, ...noLog }
      const topics = asked.map((topic) => ({
        ...topic,
        partitions: topic.partitions.map((one) => ({ ...one, ...unknown })),
      }))
      return { ...success, topics, nodes: [] }
    }
    try {
      return responseOf(await call.broker.cluster.describeQuorum(), call.broker.image())
    } catch (error) {
      return { ...failureOf(error, 'admin'), topics: [], nodes: [] }
    }
  },
})

/** Raft counts entries from 1, so the last index equals the end offset of a log that counts from 0. */
function responseOf(progress: QuorumProgress, image: MetadataImage): kafka.DescribeQuorumResponse {
  const nowMs = Date.now()
  const timeOf = (agoMs: number): number => (agoMs < 0 ? -1 : nowMs - agoMs)
  const members = progress.members.map(({ brokerId, isVoter, lastIndex, heardAgoMs, caughtUpAgoMs }) => ({
    isVoter,
    replicaId: brokerId,
    replicaDirectoryId: (image.brokerById(brokerId)?.storageId ?? '').padEnd(32, '0'),
    logEndOffset: lastIndex || -1,
    lastFetchTimestamp: timeOf(heardAgoMs),
    lastCaughtUpTimestamp: timeOf(caughtUpAgoMs),
  }))
  const currentVoters = members.filter(({ isVoter }) => isVoter)
  const observers = members.filter(({ isVoter }) => !isVoter)
  const log = { leaderId: progress.leader, leaderEpoch: progress.term, highWatermark: progress.commitIndex }
  const partitions = [{ partitionIndex: 0, ...success, ...log, currentVoters, observers }]
  const voting = image.brokers.filter(({ brokerId }) => currentVoters.some(({ replicaId }) => replicaId === brokerId))
  const nodes = voting.map((broker) => ({ nodeId: broker.brokerId, listeners: peerListenersOf(broker) }))
  return { ...success, topics: [{ topicName: metadataTopic, partitions }], nodes }
}

/** A standalone broker has no peer port. */
function peerListenersOf({ peerAddress = '' }: BrokerImage): kafka.DescribeQuorumResponseListener[] {
  const [, host, port] = /^\[?(.+?)\]?:(\d+)$/.exec(peerAddress) ?? []
  return host === undefined ? [] : [{ name: 'PEER', host, port: Number(port) }]
}
