/**
 * Every message of the StreamBus protocol, as rows: the one source of codecs, documentation and golden frames.
 * Runs on: every thread, and browsers. Touches: nothing.
 * `npm run docs` writes codecs.generated.ts, docs/reference/protocol-messages.md and docs/protocol/ from this table.
 *
 * On streambus.v1 one WebSocket frame holds one or more messages, each:
 *
 *  0               4       6       8                12
 *  +---------------+-------+-------+----------------+------------ - -
 *  | length: u32   | api   | flags | correlation id | body
 *  | of what       | u16   | u16   | u32            |
 *  | follows       |       |       |                |
 *  +---------------+-------+-------+----------------+------------ - -
 *
 * All integers are big-endian. flags bit 0: this is a response; bit 1: it is an error response, whose body is
 * ErrorBody. i64 is a signed 64-bit integer, cut to 2^53 - 1. string is UTF-8 after a u16 length, bytes come after a
 * u32 length, an array after a u32 count. A response carries its request's api and correlation id.
 */

/** The types that fields are made of, besides the structures. */
export const scalarRows = {
  bool: 'One byte. 0 is false; everything else is true. Send 1 for true.',
  u8: 'Unsigned integer of 1 byte.',
  i16: 'Signed integer of 2 bytes.',
  u16: 'Unsigned integer of 2 bytes.',
  i32: 'Signed integer of 4 bytes.',
  u32: 'Unsigned integer of 4 bytes.',
  i64: 'Signed integer of 8 bytes. The broker uses at most 2^53 - 1, and reads larger values as that.',
  f64: 'Floating-point number of 8 bytes (IEEE 754).',
  string: 'A u16 with the number of bytes, then that many bytes of UTF-8.',
  bytes: 'A u32 with the number of bytes, then those bytes.',
  uuid: '16 bytes. Write them as 32 hexadecimal digits.',
} as const

export type ScalarType = keyof typeof scalarRows

export interface FieldRow {
  readonly name: string
  /** A scalar, the name of a struct row, or either followed by [] for an array. */
  readonly type: string
  readonly about: string
  /** The protocol version that added the field, which must be a bool. Earlier versions read it as false. */
  readonly since?: number
}

export interface MessageRow {
  readonly api: number
  /** The broker answers a `request`, sends a `push` on its own, and doesn't answer a `oneway` message. */
  readonly kind: 'request' | 'push' | 'oneway'
  readonly since: number
  /** The permission that the message needs: to do `operation` to `resource`. */
  readonly operation: 'none' | 'read' | 'write' | 'describe' | 'create' | 'delete' | 'alter' | 'describeConfigs'
    | 'alterConfigs'
  readonly resource: 'none' | 'topic' | 'cluster' | 'group' | 'transaction'
  readonly about: string
  readonly fields: readonly FieldRow[]
  readonly response?: readonly FieldRow[]
  readonly errors: readonly string[]
}

export { protocolVersion } from './protocol-version.js'

function field(name: string, type: string, about: string): FieldRow {
  return { name, type, about }
}

const partition = field('partitionId', 'u32', 'The partition\'s id from Metadata. It is never reused in a cluster.')
const topicName = field('name', 'string', 'The topic\'s name.')
const highWatermark = field('highWatermark', 'i64', 'The offset after the last readable record. An open transaction '
  + 'holds it back.')
const logStartOffset = field('logStartOffset', 'i64', 'The first readable offset.')
const connectionId = field('connectionId', 'u32', 'The connection\'s number on this broker.')
const writtenPerS = field('writtenPerS', 'f64', 'Records written per second.')
const writtenBytesPerS = field('writtenBytesPerS', 'f64', 'Bytes of record batches written per second.')
const readPerS = field('readPerS', 'f64', 'Records sent to readers per second.')
const readBytesPerS = field('readBytesPerS', 'f64', 'Bytes of record batches sent to readers per second.')
const query = field('query', 'string', 'What to look for, in upper or lower case. Empty: everything.')
const skip = field('skip', 'u32', 'How many to leave out from the start of the list.')
const limit = field('limit', 'u32', 'How many to return at most: 1 to 500.')
const sinceMs = field('sinceMs', 'i64', 'Return what is newer than this, in milliseconds since 1970. 0: the last hour.')
const isExact = field('isExact', 'bool', 'Otherwise the number of records is an upper bound.')
const isExactSince7 = { ...isExact, since: 7 }
const noLeader = ['NOT_LEADER_OR_FOLLOWER', 'NETWORK_EXCEPTION'] as const
const storage = [...noLeader, 'KAFKA_STORAGE_ERROR', 'SEGMENT_DAMAGED', 'ARCHIVE_UNAVAILABLE', 'ARCHIVE_DAMAGED',
  'TOPIC_RESTORING', 'SHUTTING_DOWN'] as const
const keyErrors = ['KEY_INDEX_OFF', 'KEY_INDEX_BUILDING', 'UNKNOWN_TOPIC_ID', 'MESSAGE_TOO_LARGE', 'REQUEST_TIMED_OUT',
  'UNSUPPORTED_COMPRESSION_TYPE', 'THROTTLING_QUOTA_EXCEEDED', 'DISK_RESERVE_REACHED', ...storage] as const
const indexedOffset = field('endOffset', 'i64', 'The answer accounts for all records below this offset. Subscribe from '
  + 'here to follow changes.')
const group = field('group', 'string', 'The group\'s name.')
const memberId = field('memberId', 'string', 'The member\'s id.')
const memberEpoch = field('memberEpoch', 'i32', 'The member\'s epoch, as the last answer gave it.')
const newMemberEpoch = field('memberEpoch', 'i32', 'The member\'s epoch from now on.')
const partitionNumber = field('partition', 'i32', 'The partition\'s number in its topic.')
const topicId = field('topicId', 'uuid', 'The topic\'s id.')
const assigned = field('assigned', 'AssignedPartition[]',
  'Every partition that the member owns. It may read all of them at once.')
const problems = field('problems', 'PartitionProblem[]',
  'The partitions for which it failed. For all others, it succeeded.')
const coordinator = ['INVALID_GROUP_ID', 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR', 'THROTTLING_QUOTA_EXCEEDED',
  'SHUTTING_DOWN', 'NOT_PRIMARY', ...noLeader] as const
const membership = ['UNKNOWN_MEMBER_ID', 'FENCED_MEMBER_EPOCH', 'FENCED_INSTANCE_ID', ...coordinator] as const
const commitFields = [
  group,
  field('memberId', 'string', 'The member that owns the partitions. Empty: nobody, which works while the group has '
    + 'no members.'),
  memberEpoch,
  field('offsets', 'OffsetToCommit[]', 'The offsets to commit.'),
]
const commitErrors = ['TOPIC_AUTHORIZATION_FAILED', 'STALE_MEMBER_EPOCH', 'OFFSET_METADATA_TOO_LARGE',
  'UNKNOWN_TOPIC_ID', 'OFFSET_OUT_OF_RANGE', 'NON_EMPTY_GROUP', 'GROUP_MAX_SIZE_REACHED', ...membership] as const
const transactionalId = field('transactionalId', 'string', 'The producer\'s name, which outlives its restarts.')
const producerId = field('producerId', 'i64', 'As the last InitTransactions or EndTransaction gave it.')
const producerEpoch = field('producerEpoch', 'i16', 'The same for the epoch.')
const nextProducer = [
  field('producerId', 'i64', 'For the next transaction.'),
  field('producerEpoch', 'i16', 'For the next transaction. Its sequence numbers begin at 0.'),
]
const ofTransactions = ['PRODUCER_FENCED', 'INVALID_PRODUCER_ID_MAPPING', 'INVALID_TXN_STATE', 'TRANSACTION_ABORTABLE',
  'CONCURRENT_TRANSACTIONS', 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR'] as const
const onTheWay = ['THROTTLING_QUOTA_EXCEEDED', 'SHUTTING_DOWN', ...noLeader] as const
const queue = field('group', 'string', 'The queue\'s name, which is that of its share group.')
const queueTopic = field('topic', 'string', 'The topic that has its jobs.')
const worker = field('worker', 'string', 'An id that the worker has chosen, and no other uses: 1 to 100 characters.')
const settlements = field('settlements', 'JobSettlement[]', 'What has become of jobs: at most 1000 entries.')
const stale = field('stale', 'u32[]', 'The indexes of the settlements that came after their lock had ended.')
const queueSettings = field('settings', 'ConfigEntry[]', 'Settings of the queue. An empty value is the default.')
const ofQueue = ['GROUP_ID_NOT_FOUND', 'REQUEST_TIMED_OUT', ...coordinator] as const
const ofJobs = ['TOPIC_AUTHORIZATION_FAILED', 'UNKNOWN_TOPIC_OR_PARTITION', ...ofQueue] as const
const placementVersion = field('placementVersion', 'i64', 'Increases when a partition may have moved.')
const metadataChange = ['NOT_CONTROLLER', 'NOT_PRIMARY', 'REQUEST_TIMED_OUT', 'SHUTTING_DOWN',
  'THROTTLING_QUOTA_EXCEEDED'] as const

export const structRows: Readonly<Record<string, readonly FieldRow[]>> = {
  ErrorBody: [
    field('code', 'i16', 'The error\'s code.'),
    field('message', 'string', 'What is wrong, with the value.'),
  ],
  ErrorDetail: [
    field('reason', 'string', 'Tells apart errors with the same code. Empty: the code says it all.'),
    field('subject', 'string', 'What the reason is about, or empty.'),
  ],
  RecordError: [
    field('index', 'u32', 'The record\'s place in its batch, counted from 0.'),
    field('message', 'string', 'What is wrong with this record.'),
  ],
  ProduceRefusal: [
    field('nextSequence', 'i32', 'With OUT_OF_ORDER_SEQUENCE_NUMBER, the sequence that the partition expects. '
      + 'Otherwise -1.'),
    field('records', 'RecordError[]', 'The records that caused the refusal, in ascending order.'),
  ],
  ReaderState: [
    field('compactedOffset', 'i64', 'In a response, the number to present when you subscribe again. In a request, '
      + 'that number, or else -1: you have read nothing before your offset; -2: you may have; '
      + '-3: a group committed it.'),
  ],
  ConfigEntry: [
    field('name', 'string', 'The configuration key.'),
    field('value', 'string', 'The value as text.'),
  ],
  BrokerConfigEntry: [
    field('key', 'string', 'The configuration key.'),
    field('value', 'string', 'The current value as text. Lists are separated by commas.'),
    field('source', 'string', 'Where the value comes from: default, FILE:LINE, a variable, or "set while running".'),
    field('restart', 'bool', 'A change takes effect only after a restart.'),
  ],
  BrokerInfo: [
    field('brokerId', 'i32', 'The broker\'s number.'),
    field('host', 'string', 'The host name or address for clients.'),
    field('port', 'u16', 'The port for WebSocket and HTTP.'),
  ],
  PartitionInfo: [
    field('partition', 'i32', 'The partition\'s number in its topic, from 0.'),
    field('partitionId', 'u32', 'The partition\'s id in the cluster, for Produce, Fetch and the other requests.'),
    field('leader', 'i32', 'The broker that accepts reads and writes. -1: no broker now.'),
    field('leaderEpoch', 'i32', 'Increases with each new leader.'),
    field('replicas', 'i32[]', 'The brokers that have a copy.'),
    field('isr', 'i32[]', 'The replicas that are in sync.'),
  ],
  SetLeaderInfo: [
    field('leader', 'i32', 'The broker that leads the replica set. -1: this broker knows of none.'),
    field('term', 'i64', 'Increases with each election. If brokers name different leaders, the higher term is right.'),
  ],
  PartitionLocation: [
    partition,
    field('setId', 'i32', 'Its replica set: an index into the sets of Leaders. -1: it has one copy.'),
    field('brokerId', 'i32', 'The broker with the only copy. -1: it is in a replica set.'),
  ],
  TopicInfo: [
    topicName,
    field('topicId', 'uuid', 'The topic\'s id. A deleted and recreated topic has a new one.'),
    field('partitions', 'PartitionInfo[]', 'The partitions, ordered by number.'),
  ],
  PartitionDetail: [
    field('partition', 'i32', 'The partition\'s number in its topic.'),
    field('partitionId', 'u32', 'The partition\'s id in the cluster.'),
    field('leader', 'i32', 'The broker that leads the partition. -1: no broker now.'),
    logStartOffset,
    field('highWatermark', 'i64', 'The offset after the last record, also if its transaction is still open.'),
    field('sizeBytes', 'i64', 'The size of the stored records.'),
    field('segmentCount', 'i32', 'The number of segment files.'),
    field('shard', 'i32', 'The shard worker that owns the partition.'),
  ],
  GroupPartition: [topicId, partitionNumber],
  AssignedPartition: [
    topicId,
    partitionNumber,
    field('offset', 'i64', 'The committed offset, where the member continues. -1: the group has committed none.'),
    field('leaderEpoch', 'i32', 'The leader epoch of the record before that offset. -1: unknown.'),
    field('metadata', 'string', 'The text that was committed with the offset.'),
  ],
  OffsetToCommit: [
    topicId,
    partitionNumber,
    field('offset', 'i64', 'The next offset to read: one more than that of the last finished record.'),
    field('leaderEpoch', 'i32', 'The leader epoch of the last finished record. -1: unknown.'),
    field('metadata', 'string', 'Any text, up to 4096 bytes.'),
  ],
  CommittedOffset: [
    topicId,
    partitionNumber,
    field('offset', 'i64', 'The committed offset: the next one to read.'),
    field('leaderEpoch', 'i32', 'The leader epoch that was committed with it. -1: unknown.'),
    field('metadata', 'string', 'The text that was committed with it.'),
    field('committedMs', 'i64', 'When it was committed, in milliseconds since 1970.'),
  ],
  PartitionProblem: [
    topicId,
    partitionNumber,
    field('code', 'i16', 'The error\'s code.'),
    field('message', 'string', 'What is wrong, with the value.'),
  ],
  PartitionLag: [
    field('topic', 'string', 'The topic\'s name.'),
    topicId,
    partitionNumber,
    field('memberId', 'string', 'The member that owns the partition. Empty: none.'),
    field('committedOffset', 'i64', 'The committed offset. -1: none.'),
    logStartOffset,
    field('endOffset', 'i64', 'The offset after the last record.'),
    field('lagRecords', 'i64', 'How many records are not committed yet.'),
    field('lagMs', 'i64', 'The age of the oldest of them. 0: there are none. -1: they have no time.'),
    isExactSince7,
  ],
  OffsetRange: [
    partitionNumber,
    field('fromOffset', 'i64', 'The first offset.'),
    field('endOffset', 'i64', 'The offset after the last one. -1: the partition\'s end.'),
  ],
  PartitionCount: [
    partitionNumber,
    field('records', 'i64', 'The number of records. -1: the partition can\'t be reached.'),
    isExact,
  ],
  GroupLagSummary: [
    group,
    field('lagRecords', 'i64', 'How many records are not committed yet, in all partitions.'),
    field('lagMs', 'i64', 'The age of the oldest of them. 0: there are none.'),
    field('sampledMs', 'i64', 'When the broker looked, in milliseconds since 1970.'),
    isExactSince7,
  ],
  GroupInfo: [
    group,
    field('state', 'string', 'Empty, Assigning, Reconciling or Stable.'),
    field('members', 'i32', 'The number of members.'),
    field('kind', 'string', 'consumer, name, offsets, or classic with a protocol type: see DescribeGroup.'),
  ],
  JobSettlement: [
    partitionNumber,
    field('offset', 'i64', 'The first job.'),
    field('count', 'u32', 'How many jobs from there on. All must have this lock.'),
    field('lock', 'i64', 'As the take gave it.'),
    field('outcome', 'u8', '0: done. 1: failed, try again. 2: failed for good. 3: renew the lock. 4: not begun, so '
      + 'the attempt doesn\'t count.'),
    field('delayMs', 'i32', 'With outcome 1: how long to wait, up to a day. -1: the queue\'s backoff.'),
    field('reason', 'string', 'Why it failed. The broker keeps the first 1000 characters.'),
  ],
  LockedJobs: [
    field('offset', 'i64', 'The first job.'),
    field('count', 'u32', 'How many jobs from there on.'),
    field('attempt', 'u32', '1 for the first attempt.'),
    field('lock', 'i64', 'Settling these jobs needs this number.'),
  ],
  TakenJobs: [
    partitionNumber,
    field('locks', 'LockedJobs[]', 'The jobs, ordered by offset.'),
    field('batches', 'bytes', 'Uncompressed batches with exactly their records, in the same order.'),
  ],
  FailedJob: [
    partitionNumber,
    field('offset', 'i64', 'The job\'s offset.'),
    field('timestampMs', 'i64', 'Its timestamp, to tell it from another record at that offset. -1: any.'),
  ],
  TopicSummary: [
    topicName,
    field('topicId', 'uuid', 'The topic\'s id.'),
    field('isInternal', 'bool', 'The broker keeps data of its own in the topic.'),
    field('partitions', 'u32', 'The number of partitions.'),
    field('records', 'i64', 'The number of records in all partitions.'),
    field('sizeBytes', 'i64', 'The size of the stored records.'),
    writtenPerS,
    writtenBytesPerS,
    readPerS,
    readBytesPerS,
    field('retentionMs', 'i64', 'How long the topic keeps records. -1: no limit.'),
    field('expiresMs', 'i64', 'When the oldest records become older than that, in milliseconds since 1970. -1: never, '
      + 'or not known.'),
    field('writtenPoints', 'f64[]', 'Records written per second over the last hour, oldest first.'),
    isExactSince7,
  ],
  ShardSample: [
    field('busyShare', 'f64', 'Share of time that the shard was busy, 0 to 1.'),
    field('journalShare', 'f64', 'Share of the journal in use, 0 to 1.'),
  ],
  HistorySample: [
    field('timeMs', 'i64', 'The end of the span, in milliseconds since 1970.'),
    field('spanMs', 'u32', 'The time that the figures cover.'),
    writtenPerS,
    writtenBytesPerS,
    readPerS,
    readBytesPerS,
    field('refused', 'u32', 'Produce requests that the broker answered with an error.'),
    field('produceP50Ms', 'f64', 'Median time from a produce request to its answer. -1: there was none.'),
    field('produceP99Ms', 'f64', 'P99 of the same.'),
    field('commitP50Ms', 'f64', 'Median duration of a synced write. -1: there was none.'),
    field('commitP99Ms', 'f64', 'P99 of the same.'),
    field('connections', 'u32', 'Open connections at the end of the span.'),
    field('ringShare', 'f64', 'How full the fullest request ring was at the end of the span, 0 to 1.'),
    field('lateP99Ms', 'f64', 'P99 of the delay of the main thread\'s event loop.'),
    field('collectionShare', 'f64', 'Share of time that the main thread collected garbage, 0 to 1.'),
    field('cpuShare', 'f64', 'CPU time that the broker used, in cores.'),
    field('residentBytes', 'i64', 'Resident memory at the end of the span.'),
    field('diskFreeBytes', 'i64', 'Free space on the data folder\'s disk at the end of the span.'),
    field('shards', 'ShardSample[]', 'The shards, ordered by number.'),
  ],
  BrokerFigures: [
    field('brokerId', 'i32', 'The broker.'),
    field('host', 'string', 'Where clients reach it.'),
    field('port', 'u16', 'Its port.'),
    field('missing', 'string', 'Why the totals lack its figures: down, or no answer. Otherwise empty.'),
    field('storedBytes', 'i64', 'The size of all its copies, up to 20 seconds ago. -1: it is missing, or you may not '
      + 'describe the cluster.'),
    field('now', 'HistorySample', 'Its last seconds. All figures are 0 or -1 if storedBytes is -1.'),
  ],
  Outage: [
    field('fromMs', 'i64', 'When it began, in milliseconds since 1970.'),
    field('toMs', 'i64', 'When it ended. -1: it goes on.'),
    field('text', 'string', 'What was wrong, such as "Broker 1 down".'),
  ],
  HistoryEvent: [
    field('timeMs', 'i64', 'When it happened, in milliseconds since 1970.'),
    field('kind', 'string', 'change: somebody changed something. good: something works again. warn, bad: look at it.'),
    field('text', 'string', 'What happened, as a sentence without its full stop.'),
    field('topic', 'string', 'The topic that it concerns. Empty: none.'),
    field('principal', 'string', 'Who did it. Empty: nobody, or you are not an admin.'),
  ],
  ConnectionSummary: [
    connectionId,
    field('principal', 'string', 'Who authenticated.'),
    field('clientName', 'string', 'The program and its version, from Hello.'),
    field('address', 'string', 'Where the connection comes from.'),
    field('subprotocol', 'string', 'streambus.v1 or streambus.json.v1.'),
    field('openedMs', 'i64', 'When it was opened, in milliseconds since 1970.'),
    field('sentPerS', 'f64', 'Records sent to the client per second.'),
    field('sentBytesPerS', 'f64', 'Bytes sent to the client per second.'),
    field('writtenPerS', 'f64', 'Records that the client wrote per second.'),
    field('writtenBytesPerS', 'f64', 'Bytes received from the client per second.'),
    field('subscriptions', 'u32', 'The number of subscriptions.'),
    field('creditShare', 'f64', 'What is left of the credit of the subscription that has the least, 0 to 1. -1: no '
      + 'credit is counted.'),
    field('behindRecords', 'i64', 'How many records the subscription that is furthest behind has not received, or a '
      + 'late member of a group has not committed. -1: not known.'),
    field('behindMs', 'i64', 'About how old the first of them is. -1: not known.'),
    field('state', 'string', 'How it goes, in two words: keeps up, no credit, network, own pace and others.'),
    field('why', 'string', 'Why it is slow, as a sentence without its full stop. Empty: it isn\'t.'),
  ],
  FoundConnection: [
    field('brokerId', 'i32', 'The broker that it is connected to.'),
    field('protocol', 'string', 'WebSocket, Kafka or HTTP. Each numbers its connections separately.'),
    field('request', 'string', 'For HTTP: the method and the path. For Kafka: the API of its last request.'),
    field('connection', 'ConnectionSummary', 'Its clientName is the client id for Kafka, and the User-Agent for HTTP. '
      + 'Their subprotocol is empty.'),
  ],
  TopicCopies: [
    topicName,
    field('copies', 'u32', 'How many copies its worst partition should have.'),
    field('inSync', 'u32', 'How many of them are in sync.'),
    field('short', 'u32', 'The number of partitions that have fewer copies in sync than they should.'),
    field('leaderless', 'u32', 'The number of partitions without a leader.'),
  ],
  PartitionCopy: [
    field('brokerId', 'i32', 'The broker that holds it.'),
    field('state', 'string', 'in sync, behind, joining, leaving, down or lost.'),
  ],
  PartitionSummary: [
    partitionNumber,
    partition,
    field('leader', 'i32', 'The broker that leads it. -1: none.'),
    field('copies', 'PartitionCopy[]', 'Ordered by broker.'),
    field('logStartOffset', 'i64', 'The first readable offset. -1, as the fields below: no copy has answered.'),
    field('highWatermark', 'i64', 'The offset after the last record that its copies have agreed on.'),
    field('sizeBytes', 'i64', 'The size of one copy.'),
    field('segmentCount', 'i32', 'The number of segments of that copy.'),
  ],
  SubscriptionSummary: [
    field('topic', 'string', 'The topic\'s name.'),
    field('partition', 'i32', 'The partition\'s number in its topic.'),
    field('state', 'string', 'As the state of a connection.'),
    field('nextOffset', 'i64', 'The next offset to send.'),
    field('endOffset', 'i64', 'The offset after the last readable record. -1: not known.'),
    field('creditBytes', 'i64', 'The bytes that the broker may send. Negative after a large batch.'),
  ],
  SeenFrame: [
    field('timeMs', 'i64', 'When the broker sent or received the message, in milliseconds since 1970.'),
    field('isSent', 'bool', 'The broker sent it. Otherwise it came from the client.'),
    field('name', 'string', 'The message.'),
    field('text', 'string', 'What it holds, in short. Never the content of records.'),
    field('sizeBytes', 'u32', 'The size of the message.'),
  ],
}

const filteredSubscription = {
  fields: [
    field('subscriptionId', 'u32', 'Any number that no other subscription of this connection has.'),
    partition,
    field('offset', 'i64', 'The first offset to look at. -1: latest. -2: earliest.'),
    field('creditBytes', 'u32', 'How many bytes the broker may send before it needs more credit. While there is none '
      + 'left, it stops looking.'),
    field('filter', 'string', 'Words, or an expression. docs/using/filters.md explains the language.'),
  ],
  response: [
    field('offset', 'i64', 'The first offset that the broker will look at.'),
    highWatermark,
    logStartOffset,
  ],
  errors: ['INVALID_FILTER', 'UNKNOWN_TOPIC_ID', 'OFFSET_OUT_OF_RANGE', 'SUBSCRIPTION_EXISTS', 'INVALID_CREDIT',
    'TOPIC_RESTORING', 'THROTTLING_QUOTA_EXCEEDED', ...noLeader],
} as const

export const messageRows: Readonly<Record<string, MessageRow>> = {
  Hello: {
    api: 0, kind: 'request', since: 1, operation: 'none', resource: 'none',
    about: 'Starts the connection: agrees on a version, and returns the broker\'s limits.',
    fields: [
      field('protocolVersion', 'u16', 'The highest version that the client supports.'),
      field('clientName', 'string', 'The program and its version, for logs.'),
    ],
    response: [
      field('protocolVersion', 'u16', 'The version for this connection.'),
      field('brokerVersion', 'string', 'The broker\'s release.'),
      field('clusterId', 'uuid', 'The cluster\'s id. Partition ids are valid in this cluster only.'),
      field('brokerId', 'i32', 'The broker\'s number.'),
      field('maxFrameBytes', 'u32', 'The largest frame that the broker accepts.'),
      field('maxInFlightBytes', 'u32', 'How many bytes of batches may wait for their answers.'),
      field('maxFetchBytes', 'u32', 'The most that one Fetch returns.'),
      field('maxCreditBytes', 'u32', 'The most credit that a subscription may have.'),
      field('idleTimeoutMs', 'u32', 'The broker closes connections that send nothing for this long.'),
    ],
    errors: [],
  },
  Ping: {
    api: 1, kind: 'request', since: 1, operation: 'none', resource: 'none',
    about: 'Keeps an idle connection open, and returns the broker\'s time.',
    fields: [], response: [field('brokerTimeMs', 'i64', 'Milliseconds since 1970.')], errors: [],
  },
  Metadata: {
    api: 2, kind: 'request', since: 1, operation: 'describe', resource: 'topic',
    about: 'Returns brokers and topics. Topics that don\'t exist are missing in the answer.',
    fields: [
      field('all', 'bool', 'Return every topic that the client may see, without the broker\'s own, and ignore names.'),
      field('names', 'string[]', 'The names of the topics to return.'),
    ],
    response: [
      field('clusterId', 'uuid', 'The cluster\'s id.'),
      field('version', 'i64', 'Increases with every change of the metadata.'),
      field('brokers', 'BrokerInfo[]', 'The cluster\'s brokers.'),
      field('topics', 'TopicInfo[]', 'The requested topics that exist.'),
    ],
    errors: [],
  },
  CreateTopic: {
    api: 3, kind: 'request', since: 1, operation: 'create', resource: 'topic',
    about: 'Creates a topic. After the answer, clients can produce to it.',
    fields: [
      topicName,
      field('partitions', 'i32', '1 to 10000.'),
      field('replicationFactor', 'i16',
        'The number of copies. -1, from version 3 on: 3 in a cluster of three or more brokers, else 1.'),
      field('configs', 'ConfigEntry[]', 'Configuration that differs from the defaults.'),
    ],
    response: [field('topicId', 'uuid', 'The new topic\'s id.')],
    errors: ['TOPIC_ALREADY_EXISTS', 'INVALID_TOPIC_EXCEPTION', 'INVALID_PARTITIONS', 'TOO_MANY_PARTITIONS',
      'INVALID_REPLICATION_FACTOR', 'INVALID_CONFIG', ...metadataChange],
  },
  DeleteTopic: {
    api: 4, kind: 'request', since: 1, operation: 'delete', resource: 'topic',
    about: 'Deletes a topic and its records.',
    fields: [topicName],
    response: [], errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_TOPIC_EXCEPTION', ...metadataChange],
  },
  DescribeTopic: {
    api: 5, kind: 'request', since: 1, operation: 'describe', resource: 'topic',
    about: 'Returns a topic\'s configuration, and the offsets and size of each partition.',
    fields: [topicName],
    response: [
      topicName,
      field('topicId', 'uuid', 'The topic\'s id.'),
      field('configs', 'ConfigEntry[]', 'The whole configuration, defaults included.'),
      field('partitions', 'PartitionDetail[]', 'The partitions, ordered by number.'),
    ],
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'UNKNOWN_TOPIC_ID', 'THROTTLING_QUOTA_EXCEEDED', ...noLeader],
  },
  AlterTopicConfig: {
    api: 6, kind: 'request', since: 1, operation: 'alterConfigs', resource: 'topic',
    about: 'Changes a topic\'s configuration. An empty value restores the default. Repeat it after KEY_INDEX_BUILDING: '
      + 'the broker is checking the stored keys for an index, and continues where it was.',
    fields: [
      topicName,
      field('configs', 'ConfigEntry[]', 'The entries to change.'),
    ],
    response: [],
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_TOPIC_EXCEPTION', 'INVALID_CONFIG', 'KEY_INDEX_BUILDING',
      ...metadataChange],
  },
  PreviewTopicConfig: {
    api: 98, kind: 'request', since: 7, operation: 'alterConfigs', resource: 'topic',
    about: 'Checks an AlterTopicConfig, and says how many records it would delete. It changes nothing.',
    fields: [topicName, field('configs', 'ConfigEntry[]', 'The entries to change.')],
    response: [
      field('records', 'i64', 'How many records it would delete. -1: a partition can\'t be reached.'),
      isExact,
      field('causes', 'ConfigEntry[]', 'The settings that would delete them, with their new values.'),
    ],
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_TOPIC_EXCEPTION', 'INVALID_CONFIG', ...metadataChange],
  },
  KeepDeadLetters: {
    api: 161, kind: 'request', since: 7, operation: 'write', resource: 'topic',
    about: 'Declares that a topic holds dead letters. Unless it has a retention.ms of its own, it gets -1.',
    fields: [topicName],
    response: [],
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', ...metadataChange],
  },
  AddPartitions: {
    api: 160, kind: 'request', since: 1, operation: 'alter', resource: 'topic',
    about: 'Adds partitions to a topic. Stored records stay where they are.',
    fields: [
      topicName,
      field('partitions', 'i32', 'How many partitions the topic has afterwards.'),
      field('validateOnly', 'bool', 'Checks the request and changes nothing.'),
    ],
    response: [],
    errors: [
      'UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_TOPIC_EXCEPTION', 'INVALID_PARTITIONS', 'TOO_MANY_PARTITIONS',
      'INVALID_REPLICATION_FACTOR', ...metadataChange,
    ],
  },
  DeleteRecords: {
    api: 7, kind: 'request', since: 1, operation: 'delete', resource: 'topic',
    about: 'Deletes a partition\'s records below an offset.',
    fields: [partition, field('beforeOffset', 'i64', 'The new log start offset. -1: the high watermark.')],
    response: [field('logStartOffset', 'i64', 'The log start offset now.')],
    errors: ['UNKNOWN_TOPIC_ID', 'OFFSET_OUT_OF_RANGE', 'THROTTLING_QUOTA_EXCEEDED', 'NOT_PRIMARY', ...storage],
  },
  InitProducerId: {
    api: 8, kind: 'request', since: 1, operation: 'write', resource: 'cluster',
    about: 'Returns a new producer id, so that records can be resent without storing them twice.',
    fields: [],
    response: [
      field('producerId', 'i64', 'Unique in this cluster.'),
      field('producerEpoch', 'i16', 'Always 0 for a new id.'),
    ],
    errors: [...metadataChange],
  },
  Produce: {
    api: 9, kind: 'request', since: 1, operation: 'write', resource: 'topic',
    about: 'Appends one record batch to one partition. With acks 0 there is no answer, not even an error. '
      + 'From protocol version 4 on, an error may end with a ProduceRefusal.',
    fields: [
      partition,
      field('acks', 'i16', '0: no answer. 1: answer when the leader has stored the batch. -1: when all in-sync '
        + 'replicas have.'),
      field('batch', 'bytes', 'One record batch. The broker sets its base offset. A transactional batch adds the '
        + 'partition to its producer\'s transaction.'),
    ],
    response: [
      field('baseOffset', 'i64', 'The offset of the batch\'s first record.'),
      logStartOffset,
    ],
    errors: ['UNKNOWN_TOPIC_ID', 'CORRUPT_MESSAGE', 'INVALID_RECORD', 'MESSAGE_TOO_LARGE', 'INVALID_REQUIRED_ACKS',
      'OUT_OF_ORDER_SEQUENCE_NUMBER', 'INVALID_PRODUCER_EPOCH', 'DUPLICATE_SEQUENCE_NUMBER', 'UNKNOWN_PRODUCER_ID',
      'TOO_MANY_PRODUCERS', 'INVALID_TIMESTAMP', ...noLeader, 'NOT_ENOUGH_REPLICAS',
      'UNSUPPORTED_COMPRESSION_TYPE', 'UNSUPPORTED_FOR_MESSAGE_FORMAT', 'THROTTLING_QUOTA_EXCEEDED',
      'DISK_RESERVE_REACHED', 'KAFKA_STORAGE_ERROR', 'SHUTTING_DOWN', 'TOPIC_MIGRATING', 'TOPIC_RESTORING',
      'NOT_PRIMARY', ...ofTransactions],
  },
  Fetch: {
    api: 10, kind: 'request', since: 1, operation: 'read', resource: 'topic',
    about: 'Returns whole record batches from an offset. The first batch may start below it.',
    fields: [
      partition,
      field('offset', 'i64', 'The first offset to return.'),
      field('maxBytes', 'u32', 'Roughly how much to return. A first batch larger than this is still returned.'),
      field('minBytes', 'u32', 'Wait until this much is available. 0: answer immediately.'),
      field('maxWaitMs', 'u32', 'Wait no longer than this.'),
    ],
    response: [
      highWatermark,
      logStartOffset,
      field('batches', 'bytes', 'Record batches, one after another. Empty if the wait ended first.'),
    ],
    errors: ['UNKNOWN_TOPIC_ID', 'OFFSET_OUT_OF_RANGE', 'THROTTLING_QUOTA_EXCEEDED', ...storage],
  },
  ListOffsets: {
    api: 11, kind: 'request', since: 1, operation: 'describe', resource: 'topic',
    about: 'Finds an offset by time.',
    fields: [partition, field('timestampMs', 'i64',
      'Milliseconds since 1970. -1: latest offset. -2: earliest. -3: the record with the largest timestamp.')],
    response: [
      field('offset', 'i64', 'The first record at or after that time. -1: no such record.'),
      field('timestampMs', 'i64', 'That record\'s timestamp. -1 for latest, earliest and none.'),
    ],
    errors: ['UNKNOWN_TOPIC_ID', 'THROTTLING_QUOTA_EXCEEDED', ...storage],
  },
  Subscribe: {
    api: 12, kind: 'request', since: 1, operation: 'read', resource: 'topic',
    about: 'Starts sending a partition\'s record batches from an offset, within the credit. '
      + 'From protocol version 7 on, a ReaderState may follow the request, and then its response.',
    fields: [
      field('subscriptionId', 'u32', 'Any number that no other subscription of this connection has.'),
      partition,
      field('offset', 'i64', 'The first offset to send. -1: latest. -2: earliest.'),
      field('creditBytes', 'u32', 'How many bytes the broker may send before it needs more credit.'),
    ],
    response: [
      field('offset', 'i64', 'The first offset that the broker will send.'),
      highWatermark,
      logStartOffset,
    ],
    errors: ['UNKNOWN_TOPIC_ID', 'OFFSET_OUT_OF_RANGE', 'SUBSCRIPTION_EXISTS', 'INVALID_CREDIT',
      'TOPIC_RESTORING', 'THROTTLING_QUOTA_EXCEEDED', ...noLeader],
  },
  Unsubscribe: {
    api: 13, kind: 'request', since: 1, operation: 'none', resource: 'none',
    about: 'Ends a subscription. After the answer, no more deliveries arrive for it.',
    fields: [field('subscriptionId', 'u32', 'The subscription.')], response: [], errors: ['UNKNOWN_SUBSCRIPTION'],
  },
  Credit: {
    api: 14, kind: 'oneway', since: 1, operation: 'none', resource: 'none',
    about: 'Allows the broker to send more bytes of a subscription.',
    fields: [
      field('subscriptionId', 'u32', 'The subscription. The broker ignores an id that it doesn\'t know.'),
      field('creditBytes', 'u32', 'Added to the remaining credit. If you add 0, or the sum exceeds maxCreditBytes, '
        + 'the subscription ends.'),
    ],
    errors: [],
  },
  Delivery: {
    api: 15, kind: 'push', since: 1, operation: 'none', resource: 'none',
    about: 'Record batches of a subscription. Their size is subtracted from its credit, which may become negative.',
    fields: [
      field('subscriptionId', 'u32', 'The subscription.'),
      highWatermark,
      field('batches', 'bytes', 'Record batches, one after another.'),
    ],
    errors: [],
  },
  SubscriptionEnd: {
    api: 16, kind: 'push', since: 1, operation: 'none', resource: 'none',
    about: 'The broker ended a subscription. The connection stays open.',
    fields: [
      field('subscriptionId', 'u32', 'The subscription.'),
      field('code', 'i16', 'The error\'s code.'),
      field('message', 'string', 'Why it ended.'),
      field('logStartOffset', 'i64', 'The first readable offset. -1: unknown.'),
    ],
    errors: ['UNKNOWN_TOPIC_ID', 'OFFSET_OUT_OF_RANGE', 'TOPIC_AUTHORIZATION_FAILED', 'INVALID_CREDIT',
      'INVALID_FILTER', 'UNSUPPORTED_COMPRESSION_TYPE', ...storage],
  },
  ClusterStatus: {
    api: 17, kind: 'request', since: 1, operation: 'describe', resource: 'cluster',
    about: 'Returns the broker\'s state as JSON. docs/reference/protocol.md describes the document.',
    fields: [], response: [field('json', 'string', 'The document.')], errors: [],
  },
  Failure: {
    api: 18, kind: 'push', since: 1, operation: 'none', resource: 'none',
    about: 'Says why the broker closes the connection. It is the last message. '
      + 'From protocol version 5 on, an ErrorDetail may follow its fields.',
    fields: [
      field('code', 'i16', 'The error\'s code.'),
      field('message', 'string', 'What is wrong, and what to do.'),
    ],
    errors: ['MALFORMED_FRAME', 'HANDSHAKE_REQUIRED', 'UNSUPPORTED_VERSION', 'AUTHENTICATION_REQUIRED',
      'SASL_AUTHENTICATION_FAILED', 'UNSUPPORTED_SASL_MECHANISM', 'ORIGIN_NOT_ALLOWED', 'HOST_NOT_ALLOWED',
      'UNSUPPORTED_SUBPROTOCOL', 'FRAME_TOO_LARGE', 'IDLE_TIMEOUT', 'TOO_MANY_CONNECTIONS', 'STARTING',
      'SHUTTING_DOWN', 'THROTTLING_QUOTA_EXCEEDED', 'CONNECTION_CLOSED', 'NO_MAJORITY', 'UNKNOWN_SERVER_ERROR'],
  },
  Authenticate: {
    api: 19, kind: 'request', since: 1, operation: 'none', resource: 'none',
    about: 'Proves who the client is. Send it in the same frame as Hello, right after it.',
    fields: [
      field('mechanism', 'string', 'TOKEN.'),
      field('token', 'string', 'The secret that `streambus token create` printed.'),
    ],
    response: [
      field('principal', 'string', 'The name that the token belongs to.'),
      field('roles', 'string[]', 'What the client may do.'),
    ],
    errors: ['SASL_AUTHENTICATION_FAILED', 'UNSUPPORTED_SASL_MECHANISM'],
  },
  DescribeBrokerConfig: {
    api: 20, kind: 'request', since: 1, operation: 'describeConfigs', resource: 'cluster',
    about: 'Returns this broker\'s current configuration.',
    fields: [field('keys', 'string[]', 'The configuration keys to return. Empty: all.')],
    response: [field('entries', 'BrokerConfigEntry[]', 'The entries, in the order of the request.')],
    errors: ['INVALID_CONFIG'],
  },
  AlterBrokerConfig: {
    api: 21, kind: 'request', since: 1, operation: 'alterConfigs', resource: 'cluster',
    about: 'Changes configuration that needs no restart. If one entry is wrong, nothing changes.',
    fields: [
      field('configs', 'ConfigEntry[]', 'The entries to change. Values may have units, such as 64 MiB.'),
      field('reset', 'string[]', 'The keys that return to the value from the file and the environment.'),
    ],
    response: [
      field('entries', 'BrokerConfigEntry[]', 'The changed entries.'),
      field('note', 'string', 'How long the change lasts, as text.'),
    ],
    errors: ['INVALID_CONFIG'],
  },
  ManageCluster: {
    api: 60, kind: 'request', since: 3, operation: 'alter', resource: 'cluster',
    about: 'Changes who holds what in a cluster. The answer comes when the wish is stored; ClusterStatus shows the '
      + 'progress.',
    fields: [
      field('action', 'string', 'add, drain, remove, replace-disk, replicate, unassign, rebalance, preview-rebalance, '
        + 'preview-balance, recover or preview-recover.'),
      field('brokerId', 'i32', 'For add, drain, remove and replace-disk.'),
      field('copies', 'i16', 'For replicate: the new replication factor.'),
      field('names', 'string[]', 'For replicate: the topics, or none for all. For unassign: a topic, then the numbers '
        + 'of its partitions, or none for all. For recover: keys from its preview.'),
    ],
    response: [field('json', 'string', 'A document: the preview, or what was changed.')],
    errors: ['INVALID_REQUEST', 'INVALID_REPLICATION_FACTOR', 'INVALID_CONFIG', 'UNKNOWN_TOPIC_OR_PARTITION',
      'TOO_MANY_PARTITIONS', ...metadataChange],
  },
  InspectBroker: {
    api: 95, kind: 'request', since: 3, operation: 'alter', resource: 'cluster',
    about: 'Returns what `doctor --production` and `support-bundle` need from any broker of the cluster. It changes '
      + 'nothing, but needs an administrator\'s right, because logs name all topics and clients.',
    fields: [
      field('brokerId', 'i32', 'The broker to ask. -1: this one.'),
      field('part', 'string', 'facts, time, metrics or log.'),
    ],
    response: [field('text', 'bytes', 'UTF-8, without secrets: JSON for facts and time, and lines for the others.')],
    errors: ['INVALID_REQUEST', 'NETWORK_EXCEPTION'],
  },
  ManageArchive: {
    api: 61, kind: 'request', since: 3, operation: 'alter', resource: 'cluster',
    about: 'Lists and verifies backups, restores topics, and changes the role of a region. ClusterStatus shows the '
      + 'progress of long steps.',
    fields: [field('json', 'string', 'A document with `action` and its fields. `streambus backup`, `restore` and '
      + '`region` send these.')],
    response: [field('json', 'string', 'A document: a point, a list or a plan.')],
    errors: ['INVALID_REQUEST', 'INVALID_CONFIG', 'ARCHIVE_UNAVAILABLE', 'ARCHIVE_DAMAGED', 'ARCHIVE_REFUSED',
      ...metadataChange],
  },
  DescribeRows: {
    api: 62, kind: 'request', since: 3, operation: 'describe', resource: 'cluster',
    about: 'Lists users, ACLs, quotas or settings, or explains a right. Quotas and settings need the right '
      + 'describeConfigs instead.',
    fields: [field('json', 'string', 'A document with the fields of `describeRows` in the JSON protocol.')],
    response: [field('json', 'bytes', 'A document in UTF-8, as in the JSON protocol.')],
    errors: ['INVALID_REQUEST', 'SECURITY_DISABLED', 'SHUTTING_DOWN', 'THROTTLING_QUOTA_EXCEEDED'],
  },
  ChangeRows: {
    api: 63, kind: 'request', since: 3, operation: 'alter', resource: 'cluster',
    about: 'Changes users, ACLs, quotas and settings, all or none. Quotas and settings need the right alterConfigs '
      + 'instead.',
    fields: [field('json', 'string', 'A document with the fields of `changeRows` in the JSON protocol.')],
    response: [field('json', 'bytes', 'A document in UTF-8, as in the JSON protocol.')],
    errors: ['INVALID_REQUEST', 'INVALID_CONFIG', 'SECURITY_DISABLED', 'RESOURCE_NOT_FOUND', 'DUPLICATE_RESOURCE',
      'INVALID_UPDATE_VERSION', ...metadataChange],
  },
  JoinGroup: {
    api: 22, kind: 'request', since: 1, operation: 'read', resource: 'group',
    about: 'Makes the client a member of a consumer group, or changes the subscription of a member. Repeating it is '
      + 'harmless.',
    fields: [
      group,
      field('memberId', 'string', 'An id that the client makes up, such as a random UUID. It keeps the id for as long '
        + 'as it is a member.'),
      field('instanceId', 'string', 'A name that survives restarts: a new member with the same name takes over the '
        + 'place of the old one. Empty: none.'),
      field('topics', 'string[]', 'The names of the topics to read.'),
      field('pattern', 'string', 'Also read the topics whose whole names match this regular expression (RE2 syntax). '
        + 'Empty: none.'),
      field('assignor', 'string', 'How to share the partitions: uniform or range.'),
      field('sessionTimeoutMs', 'u32', 'The member loses its place after this long without a heartbeat. Up to 30 min.'),
      field('rebalanceTimeoutMs', 'u32', 'How long the member may take to give up a partition.'),
      field('leaseMs', 'u32', 'The member loses its place when its program makes no progress for this long. 0: never.'),
      field('clientName', 'string', 'The program, for descriptions of the group.'),
      field('labels', 'ConfigEntry[]', 'Anything that helps people to recognize the member.'),
    ],
    response: [
      newMemberEpoch,
      field('heartbeatMs', 'u32', 'Send GroupHeartbeat this often.'),
      assigned,
    ],
    errors: ['GROUP_MAX_SIZE_REACHED', 'UNSUPPORTED_ASSIGNOR', 'INVALID_REGULAR_EXPRESSION', 'FENCED_INSTANCE_ID',
      'TOPIC_AUTHORIZATION_FAILED', ...coordinator],
  },
  SyncGroup: {
    api: 23, kind: 'request', since: 1, operation: 'read', resource: 'group',
    about: 'Says which partitions the member holds, and returns those that it should hold.',
    fields: [
      group, memberId, memberEpoch,
      field('owned', 'GroupPartition[]', 'The partitions that the member holds now. Leave out a revoked partition once '
        + 'its records are finished and committed: then it goes to its new owner.'),
    ],
    response: [
      newMemberEpoch,
      assigned,
      field('revoked', 'GroupPartition[]', 'The partitions to give up: finish and commit their records, then sync '
        + 'again without them.'),
      field('isStable', 'bool', 'The member has everything that it is meant to have. If this is false, nobody says '
        + 'when it becomes true: sync again if you need to know.'),
    ],
    errors: [...membership],
  },
  GroupHeartbeat: {
    api: 24, kind: 'request', since: 1, operation: 'read', resource: 'group',
    about: 'Keeps the member\'s place in its group. Any connection of the same principal may send it.',
    fields: [
      group, memberId, memberEpoch,
      field('idleMs', 'u32', 'Time since the program last took or finished a record. 0 while it waits for records.'),
    ],
    response: [
      newMemberEpoch,
      field('mustSync', 'bool', 'The assignment has changed: send SyncGroup.'),
    ],
    errors: [...membership],
  },
  LeaveGroup: {
    api: 25, kind: 'request', since: 1, operation: 'read', resource: 'group',
    about: 'Gives the member\'s partitions to others. A member with an instanceId keeps its place until its session '
      + 'times out. Repeating it is harmless.',
    fields: [group, memberId, memberEpoch],
    response: [], errors: [...membership],
  },
  CommitOffsets: {
    api: 26, kind: 'request', since: 1, operation: 'read', resource: 'group',
    about: 'Stores how far the group has read.',
    fields: commitFields, response: [problems], errors: commitErrors,
  },
  FetchOffsets: {
    api: 27, kind: 'request', since: 1, operation: 'describe', resource: 'group',
    about: 'Returns the committed offsets of a group.',
    fields: [group, field('topicIds', 'uuid[]', 'The topics. Empty: all.')],
    response: [field('offsets', 'CommittedOffset[]', 'Partitions without a committed offset are missing.')],
    errors: [...coordinator],
  },
  DeleteOffsets: {
    api: 28, kind: 'request', since: 1, operation: 'delete', resource: 'group',
    about: 'Deletes committed offsets of topics that no member reads.',
    fields: [group, field('partitions', 'GroupPartition[]', 'The partitions.')],
    response: [problems], errors: ['GROUP_ID_NOT_FOUND', 'NON_EMPTY_GROUP', ...coordinator],
  },
  DescribeGroup: {
    api: 29, kind: 'request', since: 1, operation: 'describe', resource: 'group',
    about: 'Returns a group\'s state and members as JSON. docs/reference/protocol.md describes the document.',
    fields: [group],
    response: [field('json', 'bytes', 'The document, in UTF-8.')],
    errors: ['GROUP_ID_NOT_FOUND', ...coordinator],
  },
  ListGroups: {
    api: 30, kind: 'request', since: 1, operation: 'describe', resource: 'group',
    about: 'Returns the groups that the client may see, ordered by name.',
    fields: [
      field('prefix', 'string', 'Only groups whose names begin with this.'),
      field('after', 'string', 'Only groups after this name: the last answer\'s `next`. Empty: from the first.'),
      field('limit', 'u32', 'Return no more than this. 0: as many as the broker allows.'),
    ],
    response: [
      field('groups', 'GroupInfo[]', 'The groups.'),
      field('next', 'string', 'Pass this as `after` to get more. Empty: there are no more.'),
    ],
    errors: ['COORDINATOR_NOT_AVAILABLE', 'THROTTLING_QUOTA_EXCEEDED', 'SHUTTING_DOWN'],
  },
  DeleteGroup: {
    api: 31, kind: 'request', since: 1, operation: 'delete', resource: 'group',
    about: 'Deletes a group without members, and its committed offsets.',
    fields: [group],
    response: [], errors: ['GROUP_ID_NOT_FOUND', 'NON_EMPTY_GROUP', ...coordinator],
  },
  GroupLag: {
    api: 33, kind: 'request', since: 1, operation: 'describe', resource: 'group',
    about: 'Returns how far behind a group is, in records and in time, for each partition that it reads or has '
      + 'committed.',
    fields: [group],
    response: [field('partitions', 'PartitionLag[]', 'Ordered by topic and partition. Partitions of topics that the '
      + 'client may not see are missing.')],
    errors: ['GROUP_ID_NOT_FOUND', ...coordinator],
  },
  GroupLags: {
    api: 34, kind: 'request', since: 1, operation: 'describe', resource: 'group',
    about: 'Returns the groups that are furthest behind. The broker looks at one group after another while somebody '
      + 'asks, about 50 a second, so the figures are some seconds old.',
    fields: [
      field('prefix', 'string', 'Only groups whose names begin with this.'),
      field('limit', 'u32', 'Return no more than this. 0: as many as the broker allows.'),
    ],
    response: [
      field('groups', 'GroupLagSummary[]', 'The groups, the one with the oldest unread record first.'),
      field('isWhole', 'bool', 'The broker has looked at every group. Otherwise ask again in a few seconds.'),
    ],
    errors: [],
  },
  GroupChanged: {
    api: 32, kind: 'push', since: 1, operation: 'none', resource: 'none',
    about: 'A member\'s assignment has changed: send SyncGroup. Heartbeats say the same, so losing this message only '
      + 'costs time.',
    fields: [group, memberId],
    errors: [],
  },
  Throttled: {
    api: 180, kind: 'push', since: 1, operation: 'none', resource: 'none',
    about: 'A quota is slowing this connection down. It comes once a second while that lasts, and needs no action.',
    fields: [
      field('quota', 'string', 'The key of the quota, such as producer_byte_rate.'),
      field('message', 'string', 'The reason, with the limit.'),
    ],
    errors: [],
  },
  ProduceSocket: {
    api: 181, kind: 'push', since: 5, operation: 'none', resource: 'none',
    about: 'Offers a busy producer a second socket, which one shard reads. You may ignore it.',
    fields: [
      field('tag', 'string', 'Marks the new connection. It works once, for 5 seconds.'),
      field('secret', 'string', 'Proves that the new connection is yours.'),
      field('partitionIds', 'u32[]', 'The partitions whose batches it carries.'),
      field('maxBatchBytes', 'u32', 'The largest batch that it carries.'),
    ],
    errors: [],
  },
  DataSocket: {
    api: 182, kind: 'push', since: 9, operation: 'none', resource: 'none',
    about: 'Offers a busy producer or subscriber a second socket, which a network thread serves. You may ignore it.',
    fields: [
      field('tag', 'string', 'Marks the new connection. It works once, for 5 seconds.'),
      field('secret', 'string', 'Proves that the new connection is yours.'),
      field('partitionIds', 'u32[]', 'The partitions to which it can write.'),
      field('maxBatchBytes', 'u32', 'The largest batch that it takes.'),
      field('readPartitionIds', 'u32[]', 'The partitions whose subscriptions it can carry.'),
    ],
    errors: [],
  },
  DescribeSession: {
    api: 40, kind: 'request', since: 2, operation: 'none', resource: 'none',
    about: 'Returns who you are, what you may do, and which features the broker has.',
    fields: [],
    response: [
      field('principal', 'string', 'Your name.'),
      field('roles', 'string[]', 'Your roles.'),
      field('topics', 'string[]', 'Prefixes of the topics that you may use. *: all.'),
      field('isAdmin', 'bool', 'You may do everything.'),
      field('seesBroker', 'bool', 'You may see the figures and the configuration of the broker.'),
      field('features', 'string[]',
        'Features that not every broker has, by name. `tracing-link=URL` carries the setting tracingLink. '
        + 'Each `right=PERMISSION OPERATION RESOURCE PATTERN NAME` is one of your ACLs; `more-rights` follows the '
        + 'first 500.'),
      connectionId,
      field('brokerStartedMs', 'i64', 'When the broker started, in milliseconds since 1970.'),
    ],
    errors: [],
  },
  ListTopics: {
    api: 41, kind: 'request', since: 2, operation: 'describe', resource: 'topic',
    about: 'Returns a page of the topics that you may see, with sizes and rates.',
    fields: [
      query,
      field('sort', 'string', 'name, written, read, size, records, partitions or expires. Numbers: the largest first; '
        + 'expires: the next first.'),
      skip,
      limit,
      field('internal', 'bool', 'Include the broker\'s own topics.'),
      field('points', 'u32', 'How many points of the last hour to return for each topic, at most 180.'),
    ],
    response: [
      field('all', 'u32', 'The number of topics that you may see.'),
      field('total', 'u32', 'The number of topics found.'),
      field('items', 'TopicSummary[]', 'The page.'),
    ],
    errors: ['THROTTLING_QUOTA_EXCEEDED'],
  },
  DescribePipeline: {
    api: 53, kind: 'request', since: 5, operation: 'none', resource: 'none',
    about: 'Returns who writes and reads which topics, refused writes, and the state of connectors and flows, as far '
      + 'as you may see them. It serves the console, and its documents may gain fields.',
    fields: [
      field('view', 'string', 'summary, connector, flow, map or neighbours.'),
      field('name', 'string', 'The connector or the flow, or the node in the middle of a map, such as `topic:orders`.'),
    ],
    response: [field('json', 'bytes', 'A document in UTF-8.')],
    errors: ['INVALID_REQUEST', 'THROTTLING_QUOTA_EXCEEDED'],
  },
  ReportFlow: {
    api: 54, kind: 'request', since: 5, operation: 'read', resource: 'group',
    about: 'Reports the steps, counts and state of one process of a flow. The broker keeps the newest in memory.',
    fields: [group, field('json', 'string', 'A document, as the flows of our client send it.')],
    response: [], errors: ['INVALID_REQUEST'],
  },
  GetHistory: {
    api: 42, kind: 'request', since: 2, operation: 'none', resource: 'none',
    about: 'Returns figures of the last hour, one sample for 20 seconds, and what happened. In a cluster they are '
      + 'totals of all brokers. Without the right to describe the cluster you get the rates of your own topics only.',
    fields: [sinceMs],
    response: [
      field('isWhole', 'bool', 'The figures cover all topics. Otherwise the rates are those of your topics, and '
        + 'all else is 0 or -1.'),
      field('now', 'HistorySample', 'About the last three seconds.'),
      field('samples', 'HistorySample[]', 'Ordered by time. There are none for the time when the broker was down.'),
      field('events', 'HistoryEvent[]', 'Ordered by time.'),
    ],
    errors: [],
  },
  GetBrokerFigures: {
    api: 51, kind: 'request', since: 3, operation: 'none', resource: 'none',
    about: 'Returns what each broker adds to the totals of GetHistory and ListTopics, and which brokers are missing '
      + 'from them. Figures and outages need the right to describe the cluster.',
    fields: [],
    response: [
      field('brokerId', 'i32', 'The broker that answers.'),
      field('brokers', 'BrokerFigures[]', 'Ordered by number.'),
      field('partialSamplesMs', 'i64[]', 'The ends of the samples of GetHistory that lack a broker.'),
      field('outages', 'Outage[]', 'Of the last hour: brokers that were down, broken links, wrong clocks.'),
    ],
    errors: [],
  },
  GetTopicHistory: {
    api: 43, kind: 'request', since: 2, operation: 'describe', resource: 'topic',
    about: 'Returns the rates of one topic over the last hour, in the samples of GetHistory.',
    fields: [topicName, sinceMs],
    response: [
      field('timesMs', 'i64[]', 'The end of each sample, in milliseconds since 1970.'),
      field('writtenPerS', 'f64[]', 'Records written per second, for each sample.'),
      field('readPerS', 'f64[]', 'Records sent to readers per second, for each sample.'),
    ],
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
  },
  ListConnections: {
    api: 44, kind: 'request', since: 2, operation: 'none', resource: 'none',
    about: 'Returns a page of the open connections, slow ones first, then the newest. Admins see all, others those of '
      + 'their own principal.',
    fields: [query, field('onlySlow', 'bool', 'Leave out connections that keep up.'), skip, limit],
    response: [
      field('open', 'u32', 'The number of connections that you may see.'),
      field('slow', 'u32', 'How many of them are slow.'),
      field('total', 'u32', 'The number of connections found.'),
      field('items', 'ConnectionSummary[]', 'The page.'),
    ],
    errors: ['THROTTLING_QUOTA_EXCEEDED'],
  },
  FindConnections: {
    api: 92, kind: 'request', since: 3, operation: 'none', resource: 'none',
    about: 'Like ListConnections, but for all brokers, and with Kafka connections and HTTP requests that stay open. '
      + 'Slow ones come first. Pages end after 1000 connections.',
    fields: [query, field('onlySlow', 'bool', 'Leave out connections that keep up.'), skip, limit],
    response: [
      field('open', 'u32', 'The number of connections that you may see.'),
      field('slow', 'u32', 'How many of them are slow.'),
      field('found', 'u32', 'The number of connections found.'),
      field('total', 'u32', 'How many of those the pages hold.'),
      field('missingBrokers', 'i32[]', 'Brokers whose connections are missing, because they did not answer.'),
      field('items', 'FoundConnection[]', 'The page.'),
    ],
    errors: ['THROTTLING_QUOTA_EXCEEDED'],
  },
  DescribeCopies: {
    api: 90, kind: 'request', since: 3, operation: 'describe', resource: 'topic',
    about: 'Returns how many copies of each topic are in sync, by its worst partition.',
    fields: [field('names', 'string[]', 'The topics: 1 to 500.')],
    response: [field('topics', 'TopicCopies[]', 'Those that exist and that you may see.')],
    errors: [],
  },
  ListPartitions: {
    api: 91, kind: 'request', since: 3, operation: 'describe', resource: 'topic',
    about: 'Returns a page of a topic\'s partitions with their copies. Unlike DescribeTopic, it does not wait for '
      + 'partitions that can\'t be reached.',
    fields: [topicName, skip, limit],
    response: [
      field('total', 'u32', 'The number of the topic\'s partitions.'),
      field('items', 'PartitionSummary[]', 'The page.'),
    ],
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'THROTTLING_QUOTA_EXCEEDED'],
  },
  PartialDescribeTopic: {
    api: 96, kind: 'request', since: 6, operation: 'describe', resource: 'topic',
    about: 'Like DescribeTopic, but also answers while some partitions can\'t be reached.',
    fields: [topicName],
    response: [
      topicName,
      field('topicId', 'uuid', 'The topic\'s id.'),
      field('configs', 'ConfigEntry[]', 'The whole configuration, defaults included.'),
      field('partitions', 'PartitionDetail[]', 'All partitions, ordered by number. For one that can\'t be reached, '
        + 'logStartOffset, highWatermark, sizeBytes and segmentCount are -1.'),
    ],
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'UNKNOWN_TOPIC_ID', 'THROTTLING_QUOTA_EXCEEDED'],
  },
  CountRecords: {
    api: 97, kind: 'request', since: 7, operation: 'describe', resource: 'topic',
    about: 'Counts a topic\'s records, without transaction markers, aborted records and gaps in the offsets.',
    fields: [topicName, field('ranges', 'OffsetRange[]', 'What to count. Empty: each partition as a whole.')],
    response: [field('counts', 'PartitionCount[]', 'One for each range, in the same order.')],
    errors: ['UNKNOWN_TOPIC_OR_PARTITION', 'THROTTLING_QUOTA_EXCEEDED'],
  },
  PartialGroupLag: {
    api: 94, kind: 'request', since: 3, operation: 'describe', resource: 'group',
    about: 'Like GroupLag, but does not wait for partitions that can\'t be reached.',
    fields: [group],
    response: [field('partitions', 'PartitionLag[]', 'As in GroupLag. For a partition that can\'t be reached, '
      + 'logStartOffset, endOffset, lagRecords and lagMs are -1.')],
    errors: ['GROUP_ID_NOT_FOUND', ...coordinator],
  },
  GetGroupHistory: {
    api: 93, kind: 'request', since: 3, operation: 'describe', resource: 'group',
    about: 'Returns a group\'s lag over the last hour. It is empty unless you may see all topics that the group read.',
    fields: [group],
    response: [
      field('timesMs', 'i64[]', 'The time of each sample, in milliseconds since 1970.'),
      field('lagRecords', 'i64[]', 'The records that were not committed, for each sample.'),
      field('lagMs', 'i64[]', 'The age of the oldest of them, for each sample.'),
    ],
    errors: ['THROTTLING_QUOTA_EXCEEDED'],
  },
  DescribeConnection: {
    api: 45, kind: 'request', since: 2, operation: 'none', resource: 'none',
    about: 'Returns one connection with its subscriptions. Admins may ask for all, others for those of their own '
      + 'principal.',
    fields: [connectionId],
    response: [
      field('connection', 'ConnectionSummary', 'The connection.'),
      field('roles', 'string[]', 'The roles of its principal.'),
      field('topics', 'string[]', 'Prefixes of the topics that it may use. *: all.'),
      field('subscriptions', 'SubscriptionSummary[]', 'Its subscriptions, at most 200.'),
    ],
    errors: ['UNKNOWN_CONNECTION'],
  },
  AttachConnection: {
    api: 46, kind: 'request', since: 2, operation: 'alter', resource: 'cluster',
    about: 'Reports what a connection sends and receives from now on, as ConnectionFrames. You can be attached to one '
      + 'connection at a time.',
    fields: [field('connectionId', 'u32', 'The connection. 0: detach.')],
    response: [],
    errors: ['UNKNOWN_CONNECTION', 'THROTTLING_QUOTA_EXCEEDED'],
  },
  ConnectionFrames: {
    api: 47, kind: 'push', since: 2, operation: 'none', resource: 'none',
    about: 'What the connection that you are attached to has sent and received, at most four times a second.',
    fields: [
      connectionId,
      field('skipped', 'u32', 'How many messages are left out before the first of these.'),
      field('isOver', 'bool', 'The connection has ended.'),
      field('frames', 'SeenFrame[]', 'The messages, ordered by time.'),
    ],
    errors: [],
  },
  InjectFault: {
    api: 80, kind: 'request', since: 3, operation: 'alter', resource: 'cluster',
    about: 'Injects a fault into this broker, which must have chaos: true. The fault ends by itself.',
    fields: [
      field('brokerId', 'i32', 'The broker that is meant. Any other refuses the request.'),
      field('kind', 'string', 'A fault from docs/operating/chaos.md, or heal to end all faults.'),
      field('durationMs', 'u32', 'How long it lasts: at most 5 minutes. 0 for kill.'),
      field('amountMs', 'i32', 'The size of a delay or of a clock jump. Otherwise 0.'),
      field('peers', 'i32[]', 'For faults of the network: the brokers at the other end. Empty: all.'),
    ],
    response: [],
    errors: ['INVALID_CONFIG', 'INVALID_REQUEST'],
  },
  CloseConnection: {
    api: 48, kind: 'request', since: 2, operation: 'alter', resource: 'cluster',
    about: 'Closes a connection. The client can connect again.',
    fields: [connectionId],
    response: [],
    errors: ['UNKNOWN_CONNECTION'],
  },
  SubscribeFiltered: {
    api: 50, kind: 'request', since: 2, operation: 'read', resource: 'topic',
    about: 'Starts sending the records of a partition that match a filter, within the credit. Everything else is as '
      + 'with Subscribe.',
    ...filteredSubscription,
  },
  SubscribeDecoded: {
    api: 52, kind: 'request', since: 3, operation: 'read', resource: 'topic',
    about: 'Like SubscribeFiltered, but keys and values that name a registered schema arrive as JSON. An empty filter '
      + 'matches every record.',
    ...filteredSubscription,
  },
  GetKey: {
    api: 110, kind: 'request', since: 3, operation: 'read', resource: 'topic',
    about: 'Returns the latest record of a key. The topic needs a key index.',
    fields: [partition, field('key', 'bytes', 'The key.')],
    response: [
      indexedOffset,
      field('batch', 'bytes', 'An uncompressed batch with that one record. Empty: the key has no value.'),
    ],
    errors: keyErrors,
  },
  PutKey: {
    api: 111, kind: 'request', since: 3, operation: 'write', resource: 'topic',
    about: 'Appends one record if its key is in the expected state. No other write can come in between.',
    fields: [
      partition,
      field('expectedOffset', 'i64', 'The offset of the key\'s current value. -1: no condition. -2: it must have no '
        + 'value. -3: it must have one.'),
      field('batch', 'bytes', 'An uncompressed batch of one record, without a producer id. A null value deletes the '
        + 'key.'),
    ],
    response: [field('offset', 'i64', 'The record\'s offset.')],
    errors: ['KEY_CHANGED', 'CORRUPT_MESSAGE', 'INVALID_RECORD', 'INVALID_TIMESTAMP', 'NOT_ENOUGH_REPLICAS',
      'TOPIC_MIGRATING', 'NOT_PRIMARY', ...keyErrors],
  },
  ListKeys: {
    api: 112, kind: 'request', since: 3, operation: 'read', resource: 'topic',
    about: 'Returns a page of a partition\'s keys in byte order, each with its latest record.',
    fields: [
      partition,
      field('prefix', 'bytes', 'What the keys begin with: up to 1024 bytes.'),
      field('cursor', 'bytes', 'The cursor of the previous page. Empty: from the start.'),
      field('belowOffset', 'i64', 'Leaves out keys whose latest record is at or above this offset. -1: none.'),
      field('limit', 'u32', 'How many to return at most: 1 to 1000.'),
    ],
    response: [
      indexedOffset,
      field('cursor', 'bytes', 'Where the list continues, even if this page is empty. Empty: the list is complete.'),
      field('batches', 'bytes', 'An uncompressed batch of one record for each key.'),
    ],
    errors: keyErrors,
  },
  Leaders: {
    api: 73, kind: 'push', since: 3, operation: 'none', resource: 'none',
    about: 'Who leads each replica set. A broker in a cluster sends it with the last answer of the handshake, and '
      + 'after each change.',
    fields: [
      field('brokers', 'BrokerInfo[]', 'The cluster\'s brokers.'),
      field('unreachable', 'i32[]', 'The brokers that don\'t answer this one. A broker without a majority lists '
        + 'itself and those that it still reaches instead.'),
      field('isInSync', 'bool', 'This broker reaches a majority, and all its copies are in sync.'),
      placementVersion,
      field('sets', 'SetLeaderInfo[]', 'The replica sets, ordered by id from 0.'),
    ],
    errors: [],
  },
  LocateTopic: {
    api: 71, kind: 'request', since: 3, operation: 'describe', resource: 'topic',
    about: 'Returns the replica set or the broker of each partition. Ask again when Leaders has a higher '
      + 'placementVersion.',
    fields: [topicName],
    response: [placementVersion, field('partitions', 'PartitionLocation[]', 'The partitions, ordered by number.')],
    errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
  },
  AdvanceOffsets: {
    api: 72, kind: 'request', since: 3, operation: 'read', resource: 'group',
    about: 'Like CommitOffsets, but leaves a higher committed offset as it is. So a commit that arrives late does no '
      + 'harm.',
    fields: commitFields, response: [problems], errors: commitErrors,
  },
  RewindOffsets: {
    api: 74, kind: 'request', since: 6, operation: 'read', resource: 'group',
    about: 'Like CommitOffsets, for a member that goes back. It raises the member\'s epoch, and from then on these '
      + 'partitions refuse commits with an older one. So a commit that arrives late can\'t undo it.',
    fields: commitFields,
    response: [
      problems,
      field('memberEpoch', 'i32', 'The lowest epoch for further commits. If it is higher than yours, send offsets that '
        + 'got STALE_MEMBER_EPOCH again with it. For SyncGroup, keep the epoch that you have.'),
    ],
    errors: commitErrors,
  },
  InitTransactions: {
    api: 120, kind: 'request', since: 3, operation: 'write', resource: 'transaction',
    about: 'Makes the sender the only producer with this transactional id, and aborts its open transaction.',
    fields: [
      transactionalId,
      field('timeoutMs', 'i32', 'The broker aborts a transaction that is open for longer.'),
      field('producerId', 'i64', '-1: a new producer. Otherwise, a producer that doesn\'t know how its last '
        + 'transaction ended. It is refused if another has taken over.'),
      field('producerEpoch', 'i16', 'That producer\'s epoch, or -1.'),
    ],
    response: nextProducer,
    errors: ['INVALID_TRANSACTION_TIMEOUT', 'TOO_MANY_PRODUCERS', 'PRODUCER_FENCED', 'CONCURRENT_TRANSACTIONS',
      'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR', 'NOT_CONTROLLER', 'REQUEST_TIMED_OUT', ...onTheWay],
  },
  CommitInTransaction: {
    api: 121, kind: 'request', since: 3, operation: 'read', resource: 'group',
    about: 'Like CommitOffsets, but the offsets count only if the producer\'s transaction is committed.',
    fields: [producerId, producerEpoch, ...commitFields],
    response: [problems], errors: [...new Set([...commitErrors, ...ofTransactions])],
  },
  EndTransaction: {
    api: 122, kind: 'request', since: 3, operation: 'write', resource: 'transaction',
    about: 'Commits or aborts the transaction. Commit only when all its batches are acknowledged. It may be repeated.',
    fields: [transactionalId, producerId, producerEpoch, field('commit', 'bool', 'False: abort.')],
    response: nextProducer, errors: [...ofTransactions, ...onTheWay],
  },
  ListTransactions: {
    api: 123, kind: 'request', since: 3, operation: 'describe', resource: 'transaction',
    about: 'Returns the unfinished transactions as JSON, with the partitions whose readers wait for them.',
    fields: [field('transactionalId', 'string', 'Only this one. Empty: all.')],
    response: [field('json', 'bytes', 'The result of `admin.listTransactions()`, in UTF-8.')],
    errors: [...onTheWay],
  },
  AbortTransaction: {
    api: 124, kind: 'request', since: 3, operation: 'alter', resource: 'cluster',
    about: 'Aborts another producer\'s transaction, also one that no coordinator knows any more.',
    fields: [
      field('producerId', 'i64', 'From ListTransactions.'),
      field('producerEpoch', 'i16', 'From ListTransactions.'),
    ],
    response: [], errors: ['INVALID_TXN_STATE', 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR', ...onTheWay],
  },
  OpenQueue: {
    api: 190, kind: 'request', since: 5, operation: 'describe', resource: 'topic',
    about: 'Creates a queue, its topic and its dead-letter topic, as far as they are missing. A worker needs the right '
      + 'to read the group and the topic. Without those rights, a program that only adds jobs gets just the topic.',
    fields: [
      queue,
      queueTopic,
      field('partitions', 'i32', 'For a topic that has to be created.'),
      field('isWorker', 'bool', 'The sender will take jobs.'),
      field('settings', 'ConfigEntry[]', 'They apply for the queue\'s first worker, or with the right alterConfigs.'),
    ],
    response: [field('json', 'bytes', 'An OpenedQueue of the API reference, in UTF-8.')],
    errors: ['GROUP_AUTHORIZATION_FAILED', 'INVALID_CONFIG', 'INVALID_TOPIC_EXCEPTION', 'INVALID_PARTITIONS',
      'UNKNOWN_TOPIC_OR_PARTITION', 'GROUP_MAX_SIZE_REACHED', 'NOT_CONTROLLER', ...ofQueue],
  },
  TakeJobs: {
    api: 191, kind: 'request', since: 5, operation: 'read', resource: 'group',
    about: 'Settles jobs, then locks others for the worker and returns them. It needs the right to read the topic.',
    fields: [
      queue,
      queueTopic,
      worker,
      settlements,
      field('maxJobs', 'u32', 'How many to return at most: 1 to 1000.'),
      field('maxBytes', 'u32', 'The most bytes to return, but the first job may be larger. 0: maxFetchBytes.'),
      field('waitMs', 'u32', 'How long to wait for a job, up to maxFetchWaitMs.'),
      field('lockMs', 'u32', 'How long the locks last: a second to 12 hours. 0: the queue\'s setting.'),
      field('number', 'i32', 'Counts the worker\'s takes from 1. Repeat it after a failure, to get the jobs of a lost '
        + 'answer. 0: no repeats.'),
    ],
    response: [
      stale,
      field('lockMs', 'u32', 'How long the locks last.'),
      field('taken', 'TakenJobs[]', 'The jobs, by partition.'),
    ],
    errors: [...new Set(['GROUP_MAX_SIZE_REACHED', 'UNSUPPORTED_COMPRESSION_TYPE', ...storage, ...ofJobs])],
  },
  SettleJobs: {
    api: 192, kind: 'request', since: 5, operation: 'read', resource: 'group',
    about: 'Reports what has become of jobs. That is stored before the answer. It needs the right to read the topic.',
    fields: [
      queue,
      queueTopic,
      worker,
      settlements,
      field('endsWait', 'bool', 'Answers the worker\'s takes that wait in this broker.'),
      field('isLeaving', 'bool', 'The worker stops. Its other jobs go back without an attempt.'),
    ],
    response: [stale],
    errors: ofJobs,
  },
  RenewJobs: {
    api: 193, kind: 'request', since: 5, operation: 'read', resource: 'group',
    about: 'Extends all locks of a worker. It stores nothing, and may be repeated as it is.',
    fields: [
      queue,
      worker,
      field('lockMs', 'u32', 'How long they last from now: a second to 12 hours. 0: as long as at their take.'),
      field('timeoutMs', 'u32', 'No lock lasts longer than this after its take. 0: no limit.'),
      field('idleMs', 'u32', 'Ignored. It lets the thread that repeats heartbeats repeat this message too.'),
    ],
    response: [field('jobs', 'u32', 'How many jobs the worker has.')],
    errors: ofQueue,
  },
  DescribeQueue: {
    api: 194, kind: 'request', since: 5, operation: 'describe', resource: 'group',
    about: 'Returns a queue\'s counts, settings and partitions, for the topics that you may see.',
    fields: [queue],
    response: [field('json', 'bytes', 'A QueueDescription of the API reference, in UTF-8.')],
    errors: ofQueue,
  },
  ListQueues: {
    api: 195, kind: 'request', since: 5, operation: 'describe', resource: 'group',
    about: 'Returns a page of the queues that you may see, by name, with their counts.',
    fields: [
      field('prefix', 'string', 'What their names begin with.'),
      field('after', 'string', 'The last page\'s next, or empty.'),
      field('limit', 'u32', 'How many to return at most: 1 to 200. 0: 200.'),
    ],
    response: [field('json', 'bytes', '`queues`, a list of QueueSummary, and `next`, which is empty at the end.')],
    errors: ofQueue,
  },
  ExplainJob: {
    api: 196, kind: 'request', since: 5, operation: 'describe', resource: 'group',
    about: 'Says why a job waits. It needs the right to read the topic.',
    fields: [queue, queueTopic, partitionNumber, field('offset', 'i64', 'The job\'s offset.')],
    response: [field('json', 'bytes', 'A JobExplanation of the API reference, in UTF-8.')],
    errors: [...new Set(['OFFSET_OUT_OF_RANGE', ...storage, ...ofJobs])],
  },
  ConfigureQueue: {
    api: 197, kind: 'request', since: 5, operation: 'alterConfigs', resource: 'group',
    about: 'Changes settings of a queue, which need not exist yet. A missing dead-letter topic is created.',
    fields: [queue, queueSettings],
    response: [field('settings', 'ConfigEntry[]', 'All settings in force.')],
    errors: ['INVALID_CONFIG', 'TOPIC_AUTHORIZATION_FAILED', 'GROUP_MAX_SIZE_REACHED', 'NOT_CONTROLLER', ...ofQueue],
  },
  ResetQueue: {
    api: 198, kind: 'request', since: 5, operation: 'read', resource: 'group',
    about: 'Makes a queue without workers forget its jobs of a topic, and begin again. It needs the right to '
      + 'read the topic.',
    fields: [queue, queueTopic, field('timestampMs', 'i64', 'Where to begin: a time, the end (-1) or the start (-2).')],
    response: [],
    errors: ['NON_EMPTY_GROUP', 'GROUP_MAX_SIZE_REACHED', ...ofJobs],
  },
  RedriveJobs: {
    api: 199, kind: 'request', since: 5, operation: 'read', resource: 'group',
    about: 'Gives finished jobs all their attempts again, at their original offsets. It needs the right to read '
      + 'the topic. It knows nothing of their dead letters, so use SendBack for those.',
    fields: [queue, queueTopic, field('jobs', 'FailedJob[]', 'At most 1000.')],
    response: [field('outcomes', 'string[]', 'For each job: sent; missing if the topic no longer has it; or '
      + 'full if the queue has no space for it now.')],
    errors: [...new Set([...storage, ...ofJobs])],
  },
  SendBack: {
    api: 200, kind: 'request', since: 8, operation: 'read', resource: 'topic',
    about: 'Sends dead letters back to their queue or group, each at most once. A queue\'s letter needs the right to '
      + 'read its group and its original topic, and a consumer group\'s the right to write to the dead-letter topic.',
    fields: [
      field('topic', 'string', 'The dead-letter topic.'),
      partitionNumber,
      field('offsets', 'i64[]', 'The letters. At most 200.'),
      field('readOffset', 'i64', 'Before this offset, you have found no mark for these letters. 0 is always right.'),
      field('toTopic', 'bool', 'Adds a job again if its topic has deleted it. It needs the right to write there.'),
    ],
    response: [
      field('outcomes', 'string[]', 'For each letter: sent; gone if no letter waits there; missing if the original is '
        + 'needed but deleted; full if the queue has no space now; or refused if a topic refuses its copy.'),
      field('problem', 'string', 'Why the first refused copy was refused.'),
    ],
    errors: [...new Set([...storage, ...ofJobs, 'GROUP_AUTHORIZATION_FAILED'])],
  },
  AcceptCodecs: {
    api: 49, kind: 'request', since: 2, operation: 'none', resource: 'none',
    about: 'Says which compressed batches this connection can read. The broker unpacks others before it sends them.',
    fields: [field('codecs', 'string[]', 'gzip, snappy, lz4, zstd.')],
    response: [], errors: [],
  },
}

/** Every error that a message can return, or a push can report: its own, and those that its kind implies. */
export function errorsOf({ kind, operation, resource, errors }: MessageRow): readonly string[] {
  if (kind !== 'request') return errors
  const guarded = resource === 'transaction' ? 'TRANSACTIONAL_ID' : resource.toUpperCase()
  const refusal = operation === 'none' ? [] : [`${guarded}_AUTHORIZATION_FAILED`]
  return [...errors, ...refusal, 'INVALID_REQUEST', 'UNKNOWN_SERVER_ERROR']
}
