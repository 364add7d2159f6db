/**
 * Seeded ACLs, and the requests whose answers they decide. No request changes what a later one may see.
 * Runs on: the test process. Touches: the client that it is given.
 */
import { aclOperations } from '#core/cluster/metadata/rows.js'
import { everyAcl } from '#core/frontend/access/kafka-acls.js'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import type { Random } from '../../bench/support/random.js'
import { quotaEntry } from '../support/kafka-access.js'
import { type ApiName, byName, fetchRequest, type KafkaClient, produceRequest } from '../support/kafka-client.js'
import { batchOf } from '../support/kafka-fixture.js'

export type Request = readonly [api: ApiName, title: string, fields: object, version?: number]

export const userNames = ['shop', 'bank']
/** Each is the name of a topic, of a group and of a transactional id. */
export const names = ['shop', 'shop.orders', 'bank.cards']
const patterns = [...names, '*', '*', 'shop*', 'shop.*', 'b*']
const refusals = new Set([29, 30, 31, 53])

export function randomAcls(random: Random): string[] {
  const acls = Array.from({ length: random.between(4, 40) }, () => {
    const resource = random.pick(['topic', 'topic', 'topic', 'group', 'group', 'transaction', 'transaction', 'cluster'])
    const name = resource === 'cluster' ? 'kafka-cluster' : random.pick(patterns)
    const operation = random.pick([...aclOperations, 'all', 'read', 'write', 'describe'])
    const permission = random.chance(0.25) ? 'deny' : 'allow'
    return `${permission} User:${random.pick([...userNames, '*'])} ${operation} on ${resource} ${name}`
  })
  return [...new Set(acls)].sort()
}

export function offsetsOf(name: string) {
  const partitions = [{ partitionIndex: 0, committedOffset: 0, committedLeaderEpoch: -1, committedMetadata: '' }]
  return [{ name, topicId: zeroUuid, partitions }]
}

function topicRequests(name: string): Request[] {
  const absent = `${name}.absent`
  const resources = [{ resourceType: 2, resourceName: name, configurationKeys: ['retention.ms'], configs: [] }]
  const partitions = [
    { partitionIndex: 0, partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0, timestamp: -1, offset: 0 },
  ]
  const topics = [{ name, topic: name, topicId: zeroUuid, partitions, partitionIndexes: [0] }]
  const others = [
    { name: absent, topicId: zeroUuid, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
  ]
  return [
    ['Metadata', name, { topics, allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true }],
    ['Metadata', absent, { topics: others, allowAutoTopicCreation: false }],
    ['DescribeTopicPartitions', name, { topics }],
    ['Produce', name, produceRequest(name, batchOf(['a'])), byName],
    ['Fetch', name, { ...fetchRequest(name, [0]), minBytes: 0 }, byName],
    ['ListOffsets', name, { topics, replicaId: -1 }],
    ['OffsetForLeaderEpoch', name, { topics }],
    ['DescribeProducers', name, { topics }],
    ['DeleteRecords', name, { topics, timeoutMs: 30_000 }],
    ['CreateTopics', absent, { topics: others, validateOnly: true }],
    ['DeleteTopics', absent, { topics: others, timeoutMs: 30_000 }],
    [
      'CreatePartitions',
      name,
      { topics: [{ name, count: 2, assignments: null }], validateOnly: true, timeoutMs: 30_000 },
    ],
    ['DescribeConfigs', name, { resources }],
    ['AlterConfigs', name, { resources, validateOnly: true }],
    ['IncrementalAlterConfigs', name, { resources, validateOnly: true }],
  ]
}

function groupRequests(groupId: string, topic: string, suffix: string): Request[] {
  const joining = { groupId: `${groupId}.${suffix}`, memberId: suffix, rebalanceTimeoutMs: 10_000, topicPartitions: [] }
  const member = { groupId, memberId: 'stranger', generationId: 7, sessionTimeoutMs: 10_000, protocolType: 'consumer' }
  const both = `${groupId} with ${topic}`
  const resources = [{ resourceType: 32, resourceName: groupId, configs: [] }]
  return [
    ['FindCoordinator', `group ${groupId}`, { keyType: 0, coordinatorKeys: [groupId] }],
    ['JoinGroup', groupId, { ...member, protocols: [{ name: 'range', metadata: new Uint8Array(0) }] }],
    ['SyncGroup', groupId, member, 3],
    ['Heartbeat', groupId, member],
    ['LeaveGroup', groupId, member, 2],
    ['ConsumerGroupHeartbeat', both, { ...joining, subscribedTopicNames: [topic] }],
    ['DescribeGroups', groupId, { groups: [groupId], includeAuthorizedOperations: true }],
    ['ConsumerGroupDescribe', groupId, { groupIds: [groupId] }],
    ['OffsetCommit', both, { groupId, topics: offsetsOf(topic) }, 8],
    ['OffsetFetch', both, { groupId, topics: [{ name: topic, partitionIndexes: [0] }] }, 7],
    ['OffsetFetch', `all of ${groupId}`, { groupId, topics: null }, 7],
    ['OffsetDelete', `${both}.absent`, { groupId, topics: offsetsOf(`${topic}.absent`) }],
    ['ShareGroupHeartbeat', both, { ...member, memberEpoch: 7, subscribedTopicNames: [topic] }],
    ['ShareFetch', groupId, { ...member, shareSessionEpoch: 7 }],
    ['ShareAcknowledge', groupId, { ...member, shareSessionEpoch: 7 }],
    ['ShareGroupDescribe', groupId, { groupIds: [groupId] }],
    ['DescribeShareGroupOffsets', groupId, { groups: [{ groupId, topics: [] }] }],
    ['AlterShareGroupOffsets', groupId, { groupId }],
    ['DeleteShareGroupOffsets', groupId, { groupId }],
    ['IncrementalAlterConfigs', `group ${groupId}`, { resources, validateOnly: true }],
    ['DeleteGroups', `${groupId}.absent`, { groupsNames: [`${groupId}.absent`] }],
  ]
}

/** The producer id is wrong, so no transaction begins. */
function transactionRequests(transactionalId: string, other: string): Request[] {
  const producer = { transactionalId, producerId: 999_999 }
  const both = `${transactionalId} with ${other}`
  const added = {
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: 999_999,
    v3AndBelowTopics: [{ name: other, partitions: [0] }],
  }
  return [
    ['FindCoordinator', `transaction ${transactionalId}`, { keyType: 1, coordinatorKeys: [transactionalId] }],
    ['InitProducerId', transactionalId, { transactionalId, transactionTimeoutMs: 10_000 }, 4],
    ['AddPartitionsToTxn', both, added, 3],
    ['AddOffsetsToTxn', both, { ...producer, groupId: other }],
    ['TxnOffsetCommit', both, { ...producer, groupId: other, topics: offsetsOf(other) }, 3],
    ['EndTxn', transactionalId, producer, 3],
    ['DescribeTransactions', transactionalId, { transactionalIds: [transactionalId] }],
  ]
}

const ofBroker = [{ resourceType: 4, resourceName: '1', configurationKeys: ['num.partitions'] }]
const nameless = {
  resourceType: 2,
  resourceName: '',
  resourcePatternType: 3,
  principal: 'User:x',
  host: '*',
  operation: 3,
  permissionType: 3,
}
const clusterRequests: Request[] = [
  ['Metadata', 'all', { topics: null }],
  ['ListGroups', 'all', {}],
  ['ListTransactions', 'all', {}],
  ['InitProducerId', 'idempotent', { transactionalId: null }, 4],
  ['DescribeCluster', 'cluster', { includeClusterAuthorizedOperations: true }],
  ['DescribeConfigs', 'broker', { resources: ofBroker }],
  ['ListConfigResources', 'brokers', { resourceTypes: [4] }],
  ['DescribeLogDirs', 'cluster', { topics: [] }],
  ['ListPartitionReassignments', 'cluster', { topics: null }],
  ['AlterPartitionReassignments', 'cluster', { topics: [] }],
  ['ElectLeaders', 'cluster', { topicPartitions: [] }],
  ['DescribeAcls', 'cluster', everyAcl],
  ['CreateAcls', 'cluster', { creations: [nameless] }],
  ['DeleteAcls', 'cluster', { filters: [{ ...everyAcl, principalFilter: 'User:absent' }] }],
  ['DescribeClientQuotas', 'cluster', {}],
  [
    'AlterClientQuotas',
    'cluster',
    { entries: [quotaEntry({ user: 'x' }, { producer_byte_rate: 1 })], validateOnly: true },
  ],
  ['DescribeUserScramCredentials', 'cluster', {}],
  ['AlterUserScramCredentials', 'cluster', { deletions: [{ name: 'absent', mechanism: 1 }] }],
]

export function randomRequests(random: Random): Request[] {
  const name = () => random.pick(names)
  return [
    ...topicRequests(name()),
    ...groupRequests(name(), name(), random.hex(8)),
    ...transactionRequests(name(), name()),
    ...clusterRequests,
  ]
}

/** Returns what rights decide of the answer: the codes of refusals, the names in a list, and authorized operations. */
export async function verdictOf(client: KafkaClient, [api, title, fields, version]: Request): Promise<string> {
  const [refused, shown] = [new Set<number>(), new Set<string>()]
  JSON.stringify(await client.ask(api, fields, version), (key, value) => {
    if (/^(partitionE|e)rrorCode$/.test(key) && refusals.has(value)) refused.add(value)
    if (/authorizedOperations$/i.test(key) && value >= 0) shown.add(operationsOf(value))
    if (title.startsWith('all') && names.includes(value)) shown.add(value)
    return key === 'records' ? undefined : value
  })
  return refused.size > 0 ? `refused ${[...refused].join()}` : ['allowed', ...[...shown].sort()].join(' ')
}

function operationsOf(bits: number): string {
  return `[${aclOperations.filter((_, index) => (bits >> (index + 2)) & 1).join()}]`
}
