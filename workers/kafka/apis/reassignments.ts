/**
 * AlterPartitionReassignments and ListPartitionReassignments. The request is stored in the metadata, and the planner
 * makes the moves.
 * Runs on: Kafka worker. Touches: the metadata, through main.
 */
import { whyNotAssignable } from '#core/cluster/placement/assignments.js'
import { checkCopies } from '#core/cluster/placement/copy-rules.js'
import { isLocalTopic } from '#core/cluster/placement/replica-role.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import type { MetadataImage, PartitionImage, PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import { listenerApi, type ListenerCall } from '../api.js'
import { failureOf, kafkaOnly, type KafkaOutcome, success, outcomeOf } from '../kafka-errors.js'
import { nonEmpty, selectedTopics } from './inspection.js'
import { clusterRefusal, distinct, mapWithYields, noSuchPartition } from './lookup.js'
import { copyCountOf, replicasOf } from './replicas.js'

type AskedPartition = kafka.AlterPartitionReassignmentsRequestReassignablePartition

/** The most partitions in one command, and so in one audit log entry. */
const partitionsPerCommand = 100

export function invalidAssignment(errorMessage: string): KafkaOutcome {
  return { errorCode: kafkaOnly.INVALID_REPLICA_ASSIGNMENT, errorMessage }
}

export const alterPartitionReassignments = listenerApi(kafka.alterPartitionReassignmentsMessage, {
  note: "Moves that the cluster began by itself can't be cancelled.",
  async handle({ topics, allowReplicationFactorChange }, call) {
    const head = { throttleTimeMs: 0, allowReplicationFactorChange }
    const refusal = clusterRefusal(call, rowOf('ManageCluster'))
    if (refusal !== undefined) return { ...head, ...refusal, responses: [] }
    const responses: kafka.AlterPartitionReassignmentsResponseReassignableTopicResponse[] = []
    // One command at a time, so that the limits count what the earlier ones have assigned.
    for (const { name, partitions: asked } of topics) {
      const outcomes = await mapWithYields(call, asked, (one) =>
        refusalOf(call.broker.image(), name, one, allowReplicationFactorChange),
      )
      const accepted = asked.flatMap((_, index) => (outcomes[index] === undefined ? [index] : []))
      for (let start = 0; start < accepted.length && !call.caller.isClosed; start += partitionsPerCommand) {
        const indexes = accepted.slice(start, start + partitionsPerCommand)
        const outcome = await outcomeOf(
          reassign(
            call,
            name,
            indexes.map((index) => asked[index]!),
          ),
        )
        for (const index of indexes) outcomes[index] = outcome
      }
      responses.push({
        name,
        partitions: asked.map(({ partitionIndex }, index) => ({
          partitionIndex,
          ...(outcomes[index] ?? notAttempted),
        })),
      })
    }
    return { ...head, ...success, responses }
  },
})

const notAttempted = { errorCode: kafkaOnly.OPERATION_NOT_ATTEMPTED, errorMessage: null }

function refusalOf(
  image: MetadataImage,
  name: string,
  { partitionIndex, replicas }: AskedPartition,
  mayChangeCount: boolean,
): KafkaOutcome | undefined {
  const topic = image.topicByName(name)
  const partition = topic?.partitions[partitionIndex]
  if (topic === undefined || partition === undefined || isLocalTopic(topic)) return noSuchPartition
  if (replicas === null) return whyNotCancelled(image, partition)
  const problem = whyNotAssignable(image, replicas)
  if (problem !== undefined) return invalidAssignment(problem)
  const count = copyCountOf(image.cluster, partition)
  if (!mayChangeCount && replicas.length !== count) {
    const errorMessage =
      `the assignment changes the number of copies from ${count} ` +
      `to ${replicas.length}; allow that, or keep ${count}`
    return { errorCode: errorTable.INVALID_REPLICATION_FACTOR.code, errorMessage }
  }
  return whyNotMovable({ topic, partition }, replicas.length)
}

function whyNotMovable({ topic, partition }: PartitionPlace, count: number): KafkaOutcome | undefined {
  if (partition.isLost === true)
    return invalidAssignment('its only copy is lost; run `streambus cluster recover-set` first')
  try {
    checkCopies(topic, count)
    return undefined
  } catch (error) {
    return failureOf(error, 'admin')
  }
}

function whyNotCancelled(image: MetadataImage, partition: PartitionImage): KafkaOutcome | undefined {
  if (partition.wanted !== undefined) return undefined
  if (movesOf(image, partition).length === 0) {
    return { errorCode: kafkaOnly.NO_REASSIGNMENT_IN_PROGRESS, errorMessage: 'the partition is not being reassigned' }
  }
  const errorMessage = "the cluster began this move by itself, so it can't be cancelled. Assign the partition instead"
  return { errorCode: errorTable.INVALID_REQUEST.code, errorMessage }
}

async function reassign({ broker, caller }: ListenerCall, name: string, asked: AskedPartition[]): Promise<void> {
  const replicas = Object.fromEntries(asked.map((one) => [one.partitionIndex, one.replicas]))
  await broker.services.topicAdmin.run(
    caller,
    'ManageCluster',
    { name },
    { action: 'reassign', replicas },
    async (apply) => {
      // On a standalone broker, the only valid assignment is already in effect.
      if (broker.image().cluster === undefined) return
      const { partitions } = broker.services.topicNamed(caller, name)
      const assignments = distinct(asked, (one) => one.partitionIndex).map((one) => ({
        partitionId: partitions[one.partitionIndex]!.partitionId,
        brokerIds: one.replicas ?? [],
      }))
      await apply({ type: 'assignPartitions', version: 1, assignments })
    },
  )
}

export const listPartitionReassignments = listenerApi(kafka.listPartitionReassignmentsMessage, {
  note: 'Also shows the moves that the cluster makes by itself.',
  handle(request, call) {
    const refusal = clusterRefusal(call, rowOf('ClusterStatus'))
    if (refusal !== undefined) return { throttleTimeMs: 0, ...refusal, topics: [] }
    const asked = selectedTopics(
      call,
      request.topics?.map(({ name, partitionIndexes }) => [name, partitionIndexes]),
    )
    const image = call.broker.image()
    const moves = asked.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map((one) => movesOf(image, one)),
    }))
    return { throttleTimeMs: 0, ...success, topics: nonEmpty(moves) }
  },
})

/** A reassignment that only changes the leader is listed too, until it is complete. */
function movesOf(
  { cluster }: MetadataImage,
  partition: PartitionImage,
): kafka.ListPartitionReassignmentsResponseOngoingPartitionReassignment[] {
  const replicas = replicasOf(cluster, partition)
  const isChanging = replicas.addingReplicas.length + replicas.removingReplicas.length > 0
  return isChanging || partition.wanted !== undefined ? [{ partitionIndex: partition.partition, ...replicas }] : []
}
