/**
 * Every request of every protocol, with the rights that it needs. A new message, route or call needs a row here.
 * Runs on: the test process. Touches: the connections of a stage.
 *
 * `a + b` needs both rights, and `a | b` either. `list` is the right to describe some name, and `access` is the cluster
 * without the role metrics. Requests destroy nothing: they create what exists, and delete what doesn't.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { routeTable } from '#core/frontend/http/route-table.js'
import { jsonRules } from '#core/frontend/operations/all.js'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import { type ApiName, codecs } from '#core/wire/protocol/codecs.generated.js'
import { exampleMessages } from '#core/wire/protocol/example-messages.js'
import { messageRows } from '#core/wire/protocol/message-table.js'
import { apiTable } from '#workers/kafka/api-table.js'
import { grpcMethods } from '../grpc-client.js'
import { type ApiName as KafkaName, fetchRequest, produceRequest } from '../kafka-client.js'
import { batchOf } from '../kafka-fixture.js'
import { aclOf } from './acls.js'
import type { Lines } from './stage.js'

export interface Probe {
  /** The protocol, and the request's name in it. */
  readonly name: string
  readonly needs: string
  /** Returns the whole answer as text, with the names of its errors. */
  send(lines: Lines): Promise<string>
}

/** The names are separated by spaces. The fields replace the protocol's usual ones. */
type Row = readonly [needs: string, names: string, fields?: Record<string, any>]

const [name, gone] = ['shop.a', 'shop.gone']
const create = 'create topic | create cluster'
const remove = 'delete topic | delete cluster'
const producerId = 'write topic | idempotentWrite cluster'
/** Most requests that name a topic look it up first. */
const named = (operation: string): string => `${operation} topic + describe topic`
const noLetters = [{ name: 'errors.deadletterqueue.topic.name', value: '' }]
const batch = batchOf(['1'])
const noAcl = aclOf('allow read topic none', 'User:none')
const rowsOf = (document: object) => ({ ...document, json: JSON.stringify(document) })
const deletion = (table: string, row: object) => rowsOf({ changes: [{ table, action: 'delete', row }] })

const messages: readonly Row[] = [
  ['', 'Ping Unsubscribe AcceptCodecs DescribeSession GetHistory GetBrokerFigures'],
  ['', 'ListConnections FindConnections DescribeConnection'],
  ['', 'DescribePipeline', { view: 'map', name: '' }],
  ['', 'Metadata', { all: true, topics: undefined }],
  ['list topic', 'ListTopics DescribeCopies'],
  [
    'describe topic',
    'Metadata DescribeTopic PartialDescribeTopic ListOffsets GetTopicHistory ListPartitions LocateTopic CountRecords',
  ],
  ['read topic', 'Fetch Subscribe SubscribeFiltered SubscribeDecoded GetKey ListKeys'],
  ['write topic', 'Produce PutKey KeepDeadLetters'],
  [producerId, 'InitProducerId'],
  [create, 'CreateTopic'],
  [remove, 'DeleteTopic', { name: gone, topic: gone }],
  ['delete topic', 'DeleteRecords'],
  ['alter topic', 'AddPartitions'],
  ['alterConfigs topic', 'AlterTopicConfig PreviewTopicConfig'],
  ['list group', 'ListGroups GroupLags'],
  ['describe group', 'FetchOffsets DescribeGroup GroupLag PartialGroupLag GetGroupHistory'],
  ['read group', 'SyncGroup GroupHeartbeat LeaveGroup ReportFlow'],
  ['read group + read topic', 'JoinGroup', { assignor: 'none' }],
  ['read group + read topic', 'CommitOffsets AdvanceOffsets CommitInTransaction', { group: 'shop.z', memberId: '' }],
  ['read group + read topic', 'RewindOffsets', { group: 'shop.z', memberId: '' }],
  ['delete group + read topic', 'DeleteOffsets'],
  ['delete group', 'DeleteGroup', { group: gone }],
  ['describe topic', 'OpenQueue', { isWorker: false, settings: noLetters }],
  [`read group + ${named('read')}`, 'OpenQueue', { settings: noLetters }],
  [`read group + ${named('read')}`, 'TakeJobs SettleJobs ResetQueue RedriveJobs', { group: gone, waitMs: 0 }],
  [named('read'), 'SendBack'],
  ['read group', 'RenewJobs', { group: gone }],
  ['describe group', 'DescribeQueue', { group: gone }],
  ['list group', 'ListQueues'],
  [`describe group + ${named('read')}`, 'ExplainJob', { group: gone }],
  ['alterConfigs group', 'ConfigureQueue', { settings: [] }],
  ['list transaction', 'ListTransactions', { transactionalId: '' }],
  ['write transaction', 'InitTransactions EndTransaction'],
  ['describe cluster', 'ClusterStatus'],
  ['describeConfigs cluster', 'DescribeBrokerConfig'],
  ['alterConfigs cluster', 'AlterBrokerConfig'],
  ['alter cluster', 'ManageCluster ManageArchive AttachConnection CloseConnection InjectFault AbortTransaction'],
  ['alter cluster', 'InspectBroker', { brokerId: -1, part: 'time' }],
  ['describe access', 'DescribeRows', rowsOf({ table: 'users' })],
  ['describe access', 'DescribeRows', rowsOf({ table: 'acls' })],
  ['describe access', 'DescribeRows', rowsOf({ explain: { user: 'other', operation: 'alter', resource: 'cluster' } })],
  ['describeConfigs access', 'DescribeRows', rowsOf({ table: 'quotas' })],
  ['describeConfigs access', 'DescribeRows', rowsOf({ table: 'settings' })],
  ['alter access', 'ChangeRows', deletion('users', { name: 'none' })],
  ['alter access', 'ChangeRows', deletion('acls', noAcl)],
  ['alterConfigs access', 'ChangeRows', deletion('quotas', { user: 'none', values: {} })],
  ['alterConfigs access', 'ChangeRows', deletion('settings', { name: 'maxFetches', value: '' })],
]
/** These name a topic in JSON, where the binary message has an id. */
const namesTopic = /^(Fetch|Subscribe\w*|Produce|DeleteRecords|CommitOffsets|FetchOffsets|\w+Keys?)$/

const routes: readonly Row[] = [
  ['', 'getOpenApi describeError /health/ready /sign-in.json'],
  ['list topic', 'listTopics'],
  ['describe topic', 'describeTopic listPartitions listOffsets'],
  [named('read'), 'readRecords readRecordsByPost listKeys getKey', { body: {} }],
  [named('write'), 'produce putKey deleteKey', { body: { value: 1 } }],
  ['read topic', 'readStreamInTopic describeStreamInTopic'],
  ['write topic', 'createStreamInTopic appendToStreamInTopic deleteStreamInTopic'],
  ['read topic', 'readStream describeStream'],
  ['write topic', 'createStream appendToStream deleteStream'],
  [producerId, 'createProducer'],
  [create, 'createTopic', { body: { name } }],
  [remove, 'deleteTopic', { topic: gone }],
  [named('delete'), 'deleteRecords', { query: '?before=0' }],
  ['alter topic', 'addPartitions', { body: { partitions: 1 } }],
  ['alterConfigs topic', 'changeTopic', { body: { configs: {} } }],
  ['list group', 'listGroups'],
  ['describe group', 'describeGroup listGroupOffsets'],
  [`read group + describe group + ${named('read')}`, 'setGroupOffsets', { body: { topic: name, to: 'earliest' } }],
  ['delete group', 'deleteGroup', { group: gone }],
  ['list group', 'listQueues'],
  ['describe topic', 'openQueue', { body: { settings: { none: 1 } } }],
  ['write topic', 'addJobs', { body: [] }],
  ['describe group', 'describeQueue'],
  ['alterConfigs group', 'changeQueue', { body: { settings: {} } }],
  ['read group + read topic', 'takeJobs settleJobs renewJobs resetQueue', { body: { none: 1 } }],
  ['read group', 'redriveQueue', { body: { none: 1 } }],
  ['describe group + read topic', 'explainJob'],
  ['delete group + describe group', 'deleteQueue'],
  [
    'list topic',
    'pingRegistry listSubjects summarizeSubjects listSchemas listSchemaTypes listContexts getRegistryConfig',
  ],
  ['list topic', 'getRegistryMode getSchema getSchemaByGuid getSchemaText listSchemaSubjects listSchemaUses'],
  ['describe topic', 'findSchema checkSchema compareSchema listSchemaVersions getSchemaVersion', { body: {} }],
  ['describe topic', 'getSchemaVersionText getSchemaDifference listSchemaReferrers getSubjectConfig getSubjectMode'],
  ['write topic', 'registerSchema', { body: {} }],
  ['delete topic', 'deleteSchemaVersion deleteSubject'],
  ['alter topic', 'setSubjectConfig unsetSubjectConfig setSubjectMode unsetSubjectMode', { body: {} }],
  ['alter access', 'setRegistryConfig unsetRegistryConfig setRegistryMode unsetRegistryMode', { body: {} }],
  ['describe access', 'listUsers describeUser listAcls explainRight'],
  ['alter access', 'createUser changeUser addToken revokeToken setPassword deletePassword', { body: {} }],
  ['alter access', 'addAcls', { body: { acls: [noAcl] } }],
  ['describe access + alter access', 'deleteAcl', { query: `?${new URLSearchParams({ ...noAcl }).toString()}` }],
  ['describe access + alter access', 'deleteUser'],
  ['describeConfigs access', 'listQuotas listClusterConfig'],
  ['alterConfigs access', 'changeQuota', { body: { user: 'none', values: { share: null } } }],
  ['alterConfigs access', 'changeClusterConfig', { body: { configs: { maxFetches: null } } }],
  ['describe cluster', 'describeCluster /metrics'],
  ['describeConfigs cluster', 'describeBrokerConfig'],
  ['alterConfigs cluster', 'changeBrokerConfig', { body: { configs: {} } }],
]

const stream = { name: { topic: name, path: 'a' } }
const calls: readonly Row[] = [
  ['', 'Check ServerReflectionInfo'],
  ['list topic', 'ListTopics DescribeCluster'],
  ['describe topic', 'DescribeTopic', { name }],
  [named('read'), 'Subscribe', { topic: name, untilEnd: true }],
  [named('read'), 'GetKey ListKeys', { topic: name }],
  [named('write'), 'Send PutKey', { topic: name }],
  [named('write'), 'Produce', { open: { topic: name } }],
  ['read topic', 'ReadStream DescribeStream', stream],
  ['write topic', 'CreateStream AppendStream DeleteStream', stream],
  [create, 'CreateTopic', { name }],
  [remove, 'DeleteTopic', { name: gone }],
  [named('alter'), 'AlterTopic', { name, partitions: 1 }],
  ['alterConfigs topic', 'AlterTopic', { name, configs: { flush: 'commit' } }],
  ['list group', 'ListGroups'],
  ['describe group', 'DescribeGroup', { name }],
  [`read group + ${named('read')}`, 'Consume', { join: { group: 'shop.z', topics: [gone] } }],
  [`read group + ${named('read')}`, 'ResetOffsets', { group: name, topic: name, to: { from: 'earliest' } }],
  ['delete group', 'DeleteGroup', { name: gone }],
  ['list group', 'ListQueues'],
  ['describe topic', 'OpenQueue', { queue: name, settings: { none: '1' } }],
  ['describe group', 'DescribeQueue', { queue: name }],
  [`read group + ${named('read')}`, 'TakeJobs SettleJobs', { queue: name, worker: 'w' }],
  ['read group', 'RenewJobs', { queue: name, worker: 'w' }],
  ['read group', 'RedriveQueue', { queue: name, after: 'none' }],
  [`describe group + ${named('read')}`, 'ExplainJob', { queue: name, id: '0:0' }],
  ['write transaction', 'InitTransactions EndTransaction', { transactionalId: gone }],
]

const partition = { partitionIndex: 0, partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0, timestamp: -1, offset: 0 }
const committed = { committedOffset: 0, committedLeaderEpoch: -1, committedMetadata: '' }
const topic = {
  name,
  topic: name,
  topicId: zeroUuid,
  partitionIndexes: [0],
  partitions: [{ ...partition, ...committed }],
}
const sized = { name, numPartitions: 1, count: 1, replicationFactor: 1, assignments: [], configs: [] }
const numbered = [{ name, partitions: [0] }]
const resource = (resourceType: number, resourceName: string) => ({
  resources: [{ resourceType, resourceName, configurationKeys: null, configs: [] }],
})
const anyAcl = {
  resourceTypeFilter: 1,
  resourceNameFilter: 'none',
  patternTypeFilter: 1,
  principalFilter: null,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
}
const newAcl = {
  resourceType: 2,
  resourceName: 'none',
  resourcePatternType: 3,
  principal: 'User:none',
  host: '*',
  operation: 3,
  permissionType: 3,
}
const marker = {
  producerId: 1e6,
  producerEpoch: 0,
  transactionResult: false,
  topics: [topic],
  coordinatorEpoch: 0,
  transactionVersion: 0,
}
const shared = [{ topicName: name, partitions: [{ partitionIndex: 0, startOffset: 0 }] }]
const kafkaCalls: readonly Row[] = [
  ['', 'ApiVersions DescribeCluster ListGroups ListTransactions DescribeTopicPartitions', { topics: [] }],
  ['', 'Metadata', { topics: null }],
  ['describe topic', 'Metadata DescribeTopicPartitions ListOffsets OffsetForLeaderEpoch'],
  ['read topic', 'Fetch', { ...fetchRequest(name, [0]), version: 12 }],
  ['read topic', 'DescribeProducers'],
  ['write topic', 'Produce', { ...produceRequest(name, batch), transactionalId: null, version: 12 }],
  ['write topic + write transaction', 'Produce', { ...produceRequest(name, batch), version: 12 }],
  [producerId, 'InitProducerId', { transactionalId: null }],
  [create, 'CreateTopics', { topics: [sized] }],
  [`${named('delete')} | delete cluster`, 'DeleteTopics', { topics: [{ name: 'shop.doomed', topicId: zeroUuid }] }],
  ['delete topic', 'DeleteRecords'],
  ['alter topic', 'CreatePartitions', { topics: [sized] }],
  ['describeConfigs topic', 'DescribeConfigs', resource(2, name)],
  ['alterConfigs topic', 'AlterConfigs IncrementalAlterConfigs', resource(2, name)],
  ['describe group', 'FindCoordinator DescribeGroups ConsumerGroupDescribe', { groups: [name] }],
  ['describe group', 'OffsetFetch', { topics: null, version: 7 }],
  ['describe group + describe topic', 'OffsetFetch', { version: 7 }],
  ['describeConfigs group', 'DescribeConfigs', resource(32, name)],
  ['read group', 'JoinGroup SyncGroup Heartbeat LeaveGroup', { version: 2 }],
  ['read group', 'ConsumerGroupHeartbeat', { memberEpoch: 1 }],
  ['read group + read topic', 'OffsetCommit', { version: 9 }],
  ['delete group + read topic', 'OffsetDelete'],
  ['delete group', 'DeleteGroups', { groupsNames: [gone] }],
  ['alterConfigs group', 'AlterConfigs IncrementalAlterConfigs', resource(32, gone)],
  ['describe group', 'ShareGroupDescribe', { groupIds: ['shop.shared'] }],
  ['describe group', 'DescribeShareGroupOffsets', { groups: [{ groupId: 'shop.shared', topics: null }] }],
  [
    'describe group + describe topic',
    'DescribeShareGroupOffsets',
    { groups: [{ groupId: name, topics: [{ topicName: name, partitions: [0] }] }] },
  ],
  ['read group', 'ShareFetch ShareAcknowledge', { shareSessionEpoch: -1, topics: [] }],
  ['read group + read topic', 'ShareFetch', { groupId: gone, byId: true }],
  [`read group + ${named('read')}`, 'ShareGroupHeartbeat', { memberEpoch: 1, subscribedTopicNames: [name] }],
  ['read group + read topic', 'AlterShareGroupOffsets', { groupId: 'shop.z', topics: shared }],
  ['delete group + read topic', 'DeleteShareGroupOffsets', { groupId: 'shop.idle', topics: shared }],
  ['describe transaction', 'FindCoordinator DescribeTransactions', { keyType: 1, transactionalIds: [name] }],
  ['write transaction', 'InitProducerId EndTxn'],
  [
    'write transaction + write topic',
    'AddPartitionsToTxn',
    { v3AndBelowTransactionalId: gone, v3AndBelowTopics: numbered, version: 3 },
  ],
  ['write transaction + read group', 'AddOffsetsToTxn'],
  ['write transaction + read group + read topic', 'TxnOffsetCommit'],
  ['describe cluster', 'DescribeLogDirs ListPartitionReassignments', { topics: null }],
  ['describe cluster', 'DescribeQuorum', { topics: [] }],
  ['describeConfigs cluster', 'DescribeConfigs ListConfigResources', resource(4, '')],
  ['alterConfigs cluster', 'AlterConfigs IncrementalAlterConfigs', resource(4, '')],
  ['alter cluster', 'AlterPartitionReassignments ElectLeaders WriteTxnMarkers', { topics: [], markers: [marker] }],
  ['alter cluster', 'AlterReplicaLogDirs', { dirs: [{ path: 'none', topics: numbered }] }],
  ['describe access', 'DescribeAcls DescribeUserScramCredentials', anyAcl],
  ['alter access', 'CreateAcls DeleteAcls', { creations: [newAcl], filters: [anyAcl] }],
  ['alter access', 'AlterUserScramCredentials', { deletions: [{ name: 'none', mechanism: 1 }] }],
  ['describeConfigs access', 'DescribeClientQuotas'],
  [
    'alterConfigs access',
    'AlterClientQuotas',
    { entries: [{ entity: [{ entityType: 'user', entityName: 'none' }], ops: [] }] },
  ],
]

/** These need no right. They log in, which every caller does before its walk, or have no answer to wait for. */
export const unprobed = [
  ...['Hello', 'Authenticate', 'Credit'].flatMap((one) => [`binary ${one}`, `json ${one}`]),
  'kafka SaslHandshake',
  'kafka SaslAuthenticate',
  'grpc Watch',
]

const opOf = (message: string): string => message[0]!.toLowerCase() + message.slice(1)

/** Everything that the broker serves, from its own tables. */
export const served = [
  ...Object.entries(messageRows).flatMap(([one, { kind }]) => (kind === 'push' ? [] : `binary ${one}`)),
  ...Object.keys(jsonRules).map((op) => `json ${op[0]!.toUpperCase()}${op.slice(1)}`),
  ...routeTable.map((route) => `http ${route.name}`),
  ...grpcMethods.map((method) => `grpc ${method.name}`),
  ...apiTable.map(({ message }) => `kafka ${message.name}`),
]

function textOf(answer: unknown): string {
  return JSON.stringify(answer, function (key, value) {
    if (this[key] instanceof Uint8Array) return Buffer.from(this[key]).toString('latin1')
    return /^(code|errorCode|partitionErrorCode)$/.test(key) ? errorNameOf(value) : value
  })
}

const usual = {
  name,
  names: [name],
  topic: name,
  topics: [name],
  group: name,
  transactionalId: gone,
  all: false,
  internal: true,
  partition: 0,
  partitions: 1,
  replicationFactor: 1,
  offset: 0,
  beforeOffset: 0,
  timestampMs: 0,
  maxWaitMs: 0,
  sinceMs: 0,
  query: '',
  prefix: '',
  after: '',
  onlySlow: false,
  topicIds: [],
  memberId: 'none',
  memberEpoch: -1,
  reset: [],
  connectionId: 1e6,
}

async function sendBinary({ binary, topicId, partitionId }: Lines, message: string, fields: object) {
  const { request, response } = codecs[message as 'Ping']
  const offsets = [{ topicId, partition: 0, offset: 0, leaderEpoch: -1, metadata: '' }]
  const own = { partitionId, batch, offsets, configs: [], subscriptionId: messageRows[message]!.api, kind: 'none' }
  const asked = { ...exampleMessages[message as ApiName].request, ...usual, ...own, ...fields }
  if (message === 'ListKeys') Object.assign(asked, { prefix: new Uint8Array(0) })
  if (message === 'DeleteOffsets') Object.assign(asked, { partitions: offsets })
  const { error, body } = await binary.ask(message, (writer) => request.write(writer, asked as never))
  return error ?? response.read(new ByteReader(body))
}

function sendJson({ json }: Lines, message: string, fields: object) {
  const op = opOf(message)
  const values = Object.entries({
    ...usual,
    after: undefined,
    configs: {},
    value: 1,
    key: 'k',
    subscription: 1,
    timestamp: 0,
    filter: 'a',
    ...fields,
  })
  return json.ask({
    op,
    ...(op === 'produce' && { value: 1 }),
    ...Object.fromEntries(values.filter(([key, value]) => jsonRules[op]![key]?.matches(value))),
  })
}

async function sendHttp({ http }: Lines, route: string, { body, query = '', ...fields }: Record<string, any>) {
  const { method, path } = routeTable.find((one) => one.name === route) ?? { method: 'GET', path: route }
  const params: Record<string, string> = {
    topic: name,
    group: name,
    queue: name,
    subject: `${name}-value`,
    broker: '0',
    ...fields,
  }
  const target = path.replace(/\{(\w+)\*?\}/g, (_, key: string) => params[key] ?? 'none')
  const answer = await http.send(`${method} ${target}${query}`, method.startsWith('P') ? body : undefined)
  const text = await answer.text()
  if (answer.status === 403) return `AUTHORIZATION_FAILED ${text}`
  // This document lists every error.
  return path.endsWith('openapi.json') ? text.replaceAll('_', ' ') : text
}

function sendGrpc({ grpc }: Lines, method: string, fields: object) {
  return grpc.all(method, fields).catch((error: Error) => `${error.name} ${error.message}`)
}

function sendKafka({ kafka, topicId }: Lines, api: string, { version, byId, ...fields }: Record<string, any>) {
  if (byId) fields['topics'] = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }]
  const ofGroup = { groupId: name, groupIds: [name], coordinatorKeys: [name], memberId: 'none' }
  return kafka.ask(
    api as KafkaName,
    { topics: [topic], transactionalId: gone, ...ofGroup, ...fields } as never,
    version,
  )
}

function probesOf(
  protocol: string,
  rows: readonly Row[],
  send: (lines: Lines, one: string, fields: object) => Promise<unknown>,
): Probe[] {
  return rows.flatMap(([needs, names, fields = {}]) =>
    names.split(' ').map((one) => ({
      name: `${protocol} ${one}`,
      needs: protocol === 'json' && namesTopic.test(one) ? `${needs} + describe topic` : needs,
      send: async (lines: Lines) => textOf(await send(lines, one, fields)),
    })),
  )
}

export const probes: readonly Probe[] = [
  ...probesOf('binary', messages, sendBinary),
  ...probesOf('json', messages, sendJson).filter((probe) => served.includes(probe.name)),
  ...probesOf('http', routes, sendHttp),
  ...probesOf('grpc', calls, sendGrpc),
  ...probesOf('kafka', kafkaCalls, sendKafka),
]

/** A request by id is refused as if the id didn't exist. */
export const isRefusal = (answer: string): boolean => /AUTHORIZATION_FAILED|UNKNOWN_TOPIC_ID/.test(answer)
