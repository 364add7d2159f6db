/**
 * ElectLeaders. A preferred leader takes over automatically once it is in sync, so this waits for that and reports it.
 * Runs on: Kafka worker. Touches: the audit log, a timer.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { isLocalTopic } from '#core/cluster/placement/replica-role.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { audited } from '#core/frontend/auth/audit.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import { partitionInfoOf } from '#core/frontend/requests/partition-leaders.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import { listenerApi, type ListenerCall } from '../api.js'
import { kafkaOnly, type KafkaOutcome, success } from '../kafka-errors.js'
import { clusterRefusal, distinct, noSuchPartition } from './lookup.js'
import { visibleTopics } from './metadata.js'
import { replicasOf } from './replicas.js'

interface Election {
  readonly topic: string
  readonly partition: number
  /** Undefined while the preferred leader is about to take over. */
  outcome: KafkaOutcome | undefined
}

const ElectionType = { preferred: 0, unclean: 1 } as const
const pollMs = 100
/** Below the 30 seconds after which Kafka's clients give up a request. */
const longestWaitMs = 20_000
/** Roughly the memory of the work for one partition. */
const partitionBytes = 256

const notNeeded = { errorCode: kafkaOnly.ELECTION_NOT_NEEDED, errorMessage: 'the partition needs no election' }
const noMajority = {
  errorCode: kafkaOnly.ELIGIBLE_LEADERS_NOT_AVAILABLE,
  errorMessage:
    'too few copies are up. Start their brokers, or see what `streambus cluster recover-set --dry-run` would lose',
}
const stillWaiting = {
  errorCode: errorTable.REQUEST_TIMED_OUT.code,
  errorMessage: 'the preferred leader has not taken over yet. It will by itself; see `streambus cluster status`',
}

export const electLeaders = listenerApi(kafka.electLeadersMessage, {
  note: 'An unclean election never gives up records: use `streambus cluster recover-set`.',
  async handle({ electionType, topicPartitions, timeoutMs }, call) {
    const refusal = clusterRefusal(call, rowOf('ManageCluster')) ?? whyNotAType(electionType)
    const asked = topicPartitions ? distinct(topicPartitions, ({ topic }) => topic) : refusal ? [] : allPartitions(call)
    const byTopic = asked.map(({ topic, partitions }) => {
      call.caller.hold(partitions.length * partitionBytes)
      return partitions.map((partition): Election => ({ topic, partition, outcome: refusal }))
    })
    if (refusal === undefined) {
      const details = {
        action: 'elect-leaders',
        isUnclean: electionType === ElectionType.unclean,
        topics: asked.slice(0, 20).map(({ topic }) => topic.slice(0, 249)),
      }
      const what = { operation: 'ManageCluster', resource: 'cluster', resourceName: '', details } as const
      await audited(call.broker.services.context.audit, call.caller, what, () =>
        elect(call, byTopic.flat(), electionType, timeoutMs),
      )
    }
    const replicaElectionResults = asked.map(({ topic }, index) => ({
      topic,
      // As in Kafka, a request for all partitions gets only those that needed an election.
      partitionResult: byTopic[index]!.filter(({ outcome }) => topicPartitions !== null || outcome !== notNeeded).map(
        ({ partition, outcome }) => ({ partitionId: partition, ...(outcome ?? stillWaiting) }),
      ),
    }))
    return { throttleTimeMs: 0, errorCode: refusal?.errorCode ?? 0, replicaElectionResults }
  },
})

function whyNotAType(type: number): KafkaOutcome | undefined {
  if (type === ElectionType.preferred || type === ElectionType.unclean) return undefined
  const errorMessage = `the election type is ${type}; use 0 (preferred) or 1 (unclean)`
  return { errorCode: errorTable.INVALID_REQUEST.code, errorMessage }
}

function allPartitions(call: ListenerCall): kafka.ElectLeadersRequestTopicPartitions[] {
  return visibleTopics(call).map(({ name, partitions }) => ({
    topic: name,
    partitions: partitions.map((one) => one.partition),
  }))
}

async function elect(call: ListenerCall, elections: Election[], type: number, timeoutMs: number): Promise<void> {
  const untilMs = performance.now() + Math.min(timeoutMs, longestWaitMs)
  for (const election of elections) election.outcome = stateOf(call, election, type)
  let open = elections.filter(({ outcome }) => outcome === undefined)
  while (open.length > 0 && performance.now() < untilMs && !call.caller.isClosed) {
    await delay(pollMs)
    // During a handover a set briefly has no leader and no copies in sync, so only success ends the wait.
    for (const election of open) if (stateOf(call, election, type) === notNeeded) election.outcome = success
    open = open.filter(({ outcome }) => outcome === undefined)
  }
  for (const election of open) {
    const state = stateOf(call, election, type)
    election.outcome = state === notNeeded ? success : state
  }
}

function stateOf({ broker: { cluster } }: ListenerCall, election: Election, type: number): KafkaOutcome | undefined {
  const image = cluster.image()
  const topic = image.topicByName(election.topic)
  const partition = topic?.partitions[election.partition]
  if (topic === undefined || partition === undefined || isLocalTopic(topic)) {
    return noSuchPartition
  }
  const { leader, isr } = partitionInfoOf(cluster, topic, partition)
  if (type === ElectionType.unclean) return leader >= 0 ? notNeeded : noMajority
  const { replicas } = replicasOf(image.cluster, partition)
  const preferred = replicas[0]!
  if (leader === preferred) return notNeeded
  const isUp = (brokerId: number): boolean => cluster.leaders?.isUp(brokerId) === true
  const isElecting = leader < 0 && partition.setId !== undefined && 2 * replicas.filter(isUp).length > replicas.length
  if (isUp(preferred) && (isElecting || (leader >= 0 && isr.includes(preferred)))) return undefined
  const errorMessage = `broker ${preferred} is down or not in sync. It takes the lead by itself once it has caught up`
  return { errorCode: kafkaOnly.PREFERRED_LEADER_NOT_AVAILABLE, errorMessage }
}
