/**
 * An example of every message, as values. docs/protocol/frames.json has them as the real codecs write them.
 * Runs on: tools and tests. Touches: nothing.
 * The type asks for one example per message, so a new message can't be forgotten.
 */
import type { ApiName, codecs } from './codecs.generated.js'

type Written<Codec> = Codec extends { write: (writer: never, value: infer Value) => void } ? Value : undefined

type Examples = {
  readonly [Name in ApiName]: {
    readonly request: Written<(typeof codecs)[Name]['request']>
    readonly response: Written<(typeof codecs)[Name]['response']>
  }
}

const clusterId = '5f0c4b3e9a1d4e7f8b2a6c0d1e2f3a4b'
const topicId = '00112233445566778899aabbccddeeff'

/** One record with key "key", value "value" and timestamp 1700000000000; the first of docs/protocol/batches.json. */
const batch = bytesOf(
  '000000000000000000000040ffffffff02db5e9cdd0000000000000000018bcfe568000000018bcfe56800' +
    'ffffffffffffffffffffffffffff000000011c000000066b65790a76616c756500',
)

function bytesOf(hex: string): Uint8Array {
  return Uint8Array.from(hex.match(/../g)!, (pair) => Number.parseInt(pair, 16))
}

const partition = { partition: 0, partitionId: 7, leader: 0 }
const sample = {
  timeMs: 1_700_000_020_000,
  spanMs: 20_000,
  writtenPerS: 1250.5,
  writtenBytesPerS: 160_064,
  readPerS: 2501,
  readBytesPerS: 320_128,
  refused: 0,
  produceP50Ms: 1.5,
  produceP99Ms: 4.25,
  commitP50Ms: 0.5,
  commitP99Ms: 2.125,
  connections: 12,
  ringShare: 0.03125,
  lateP99Ms: 1.25,
  collectionShare: 0.0078125,
  cpuShare: 0.25,
  residentBytes: 134_217_728,
  diskFreeBytes: 1_099_511_627_776,
  shards: [{ busyShare: 0.125, journalShare: 0.25 }],
}
const topicSummary = {
  name: 'orders',
  topicId,
  isInternal: false,
  partitions: 1,
  records: 1000,
  sizeBytes: 73_000,
  writtenPerS: 2.5,
  writtenBytesPerS: 182.5,
  readPerS: 5,
  readBytesPerS: 365,
  retentionMs: 604_800_000,
  expiresMs: 1_700_604_800_000,
  writtenPoints: [0, 2.5],
  isExact: true,
}
const connection = {
  connectionId: 12,
  principal: 'shop',
  clientName: 'example 1.0',
  address: '10.0.4.17',
  subprotocol: 'streambus.v1',
  openedMs: 1_700_000_000_000,
  sentPerS: 250.5,
  sentBytesPerS: 32_064,
  writtenPerS: 0,
  writtenBytesPerS: 12,
  subscriptions: 1,
  creditShare: 0.5,
  behindRecords: 1000,
  behindMs: 4000,
  state: 'own pace',
  why: 'It reads older records, as fast as it asks for them',
}
const entry = { key: 'maxConnections', value: '20000', source: 'set while running', restart: false }

const groupPartition = { topicId, partition: 0 }
const assigned = { ...groupPartition, offset: 1005, leaderEpoch: 3, metadata: '' }
const queue = { group: 'emails', topic: 'emails' }
const settlement = { partition: 0, offset: 7, count: 1, lock: 500, outcome: 1, delayMs: -1, reason: 'timed out' }
const settling = { ...queue, worker: 'w1', settlements: [settlement] }
const member = { group: 'shop', memberId: 'b5c3a4f2-7d7e-4b1a-9a51-0c8f3a1d2e4f', memberEpoch: 8 }

export const exampleMessages: Examples = {
  Hello: {
    request: { protocolVersion: 1, clientName: 'example 1.0' },
    response: {
      protocolVersion: 1,
      brokerVersion: '0.5.0',
      clusterId,
      brokerId: 0,
      maxFrameBytes: 16_777_216,
      maxInFlightBytes: 16_777_216,
      maxFetchBytes: 8_388_608,
      maxCreditBytes: 67_108_864,
      idleTimeoutMs: 120_000,
    },
  },
  Ping: { request: {}, response: { brokerTimeMs: 1_700_000_000_000 } },
  Metadata: {
    request: { all: false, names: ['orders', 'käse'] },
    response: {
      clusterId,
      version: 42,
      brokers: [{ brokerId: 0, host: '127.0.0.1', port: 9400 }],
      topics: [{ name: 'orders', topicId, partitions: [{ ...partition, leaderEpoch: 3, replicas: [0], isr: [0] }] }],
    },
  },
  CreateTopic: {
    request: {
      name: 'orders',
      partitions: 1,
      replicationFactor: 1,
      configs: [{ name: 'retention.ms', value: '604800000' }],
    },
    response: { topicId },
  },
  DeleteTopic: { request: { name: 'orders' }, response: {} },
  DescribeTopic: {
    request: { name: 'orders' },
    response: {
      name: 'orders',
      topicId,
      configs: [{ name: 'retention.ms', value: '604800000' }],
      partitions: [
        { ...partition, logStartOffset: 5, highWatermark: 1005, sizeBytes: 73_000, segmentCount: 1, shard: 0 },
      ],
    },
  },
  AddPartitions: { request: { name: 'orders', partitions: 12, validateOnly: false }, response: {} },
  AlterTopicConfig: { request: { name: 'orders', configs: [{ name: 'retention.ms', value: '' }] }, response: {} },
  PreviewTopicConfig: {
    request: { name: 'orders', configs: [{ name: 'retention.ms', value: '30' }] },
    response: { records: 1000, isExact: false, causes: [{ name: 'retention.ms', value: '30ms' }] },
  },
  KeepDeadLetters: { request: { name: 'orders.dead' }, response: {} },
  DeleteRecords: { request: { partitionId: 7, beforeOffset: -1 }, response: { logStartOffset: 1005 } },
  InitProducerId: { request: {}, response: { producerId: 1000, producerEpoch: 0 } },
  Produce: { request: { partitionId: 7, acks: -1, batch }, response: { baseOffset: 1005, logStartOffset: 5 } },
  Fetch: {
    request: { partitionId: 7, offset: 0, maxBytes: 1_048_576, minBytes: 1, maxWaitMs: 500 },
    response: { highWatermark: 1, logStartOffset: 0, batches: batch },
  },
  ListOffsets: {
    request: { partitionId: 7, timestampMs: -2 },
    response: { offset: 5, timestampMs: -1 },
  },
  Subscribe: {
    request: { subscriptionId: 1, partitionId: 7, offset: -2, creditBytes: 1_048_576 },
    response: { offset: 0, highWatermark: 1, logStartOffset: 0 },
  },
  GetKey: { request: { partitionId: 7, key: bytesOf('6b6579') }, response: { endOffset: 1, batch } },
  PutKey: { request: { partitionId: 7, expectedOffset: 1004, batch }, response: { offset: 1005 } },
  ListKeys: {
    request: { partitionId: 7, prefix: bytesOf('6b'), cursor: new Uint8Array(0), belowOffset: -1, limit: 1 },
    response: { endOffset: 2, cursor: bytesOf('6b657932'), batches: batch },
  },
  SubscribeFiltered: {
    request: { subscriptionId: 1, partitionId: 7, offset: -2, creditBytes: 1_048_576, filter: 'value.total > 100' },
    response: { offset: 0, highWatermark: 1, logStartOffset: 0 },
  },
  SubscribeDecoded: {
    request: { subscriptionId: 1, partitionId: 7, offset: -2, creditBytes: 1_048_576, filter: '' },
    response: { offset: 0, highWatermark: 1, logStartOffset: 0 },
  },
  Unsubscribe: { request: { subscriptionId: 1 }, response: {} },
  Credit: { request: { subscriptionId: 1, creditBytes: 524_288 }, response: undefined },
  Delivery: { request: { subscriptionId: 1, highWatermark: 1, batches: batch }, response: undefined },
  SubscriptionEnd: {
    request: { subscriptionId: 1, code: 100, message: 'the topic was deleted', logStartOffset: -1 },
    response: undefined,
  },
  ClusterStatus: { request: {}, response: { json: '{"brokerId":0}' } },
  Failure: { request: { code: 1006, message: 'nothing came for 120000 ms' }, response: undefined },
  Authenticate: {
    request: { mechanism: 'TOKEN', token: 'example-token' },
    response: { principal: 'shop', roles: ['produce', 'consume'] },
  },
  DescribeBrokerConfig: { request: { keys: ['maxConnections'] }, response: { entries: [entry] } },
  AlterBrokerConfig: {
    request: { configs: [{ name: 'maxConnections', value: '20000' }], reset: [] },
    response: { entries: [entry], note: 'until the next start' },
  },
  ManageCluster: {
    request: { action: 'replicate', brokerId: -1, copies: 3, names: ['orders'] },
    response: { json: '{"topics":["orders"]}' },
  },
  InspectBroker: { request: { brokerId: -1, part: 'time' }, response: { text: Uint8Array.of(49) } },
  DescribePipeline: {
    request: { view: 'flow', name: 'sales' },
    response: { json: new TextEncoder().encode('null') },
  },
  ReportFlow: {
    request: {
      group: member.group,
      json:
        '{"instance":"a","state":"ended","reason":"","counts":{"records":7,"late":0,"deadLetters":0},' +
        '"inputs":["orders"],"outputs":[],"inner":[],"deadLetters":"","steps":[]}',
    },
    response: {},
  },
  ManageArchive: {
    request: { json: '{"action":"now"}' },
    response: { json: '{"number":412,"timeMs":1798761600000,"isWhole":true}' },
  },
  DescribeRows: {
    request: { json: '{"table":"acls","filter":{"principal":"User:shop"}}' },
    response: { json: new TextEncoder().encode('{"items":[],"total":0}') },
  },
  ChangeRows: {
    request: { json: '{"changes":[{"table":"users","action":"delete","row":{"name":"shop"}}]}' },
    response: { json: new TextEncoder().encode('{"changed":1,"tokens":[],"warnings":[],"unconfirmed":[]}') },
  },
  JoinGroup: {
    request: {
      group: member.group,
      memberId: member.memberId,
      instanceId: '',
      topics: ['orders'],
      pattern: '',
      assignor: 'uniform',
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 60_000,
      leaseMs: 300_000,
      clientName: 'example 1.0',
      labels: [{ name: 'host', value: 'web-1' }],
    },
    response: { memberEpoch: 8, heartbeatMs: 3000, assigned: [assigned] },
  },
  SyncGroup: {
    request: { ...member, owned: [groupPartition] },
    response: {
      memberEpoch: 9,
      assigned: [assigned],
      revoked: [{ topicId, partition: 1 }],
      isStable: false,
    },
  },
  GroupHeartbeat: { request: { ...member, idleMs: 120 }, response: { memberEpoch: 8, mustSync: true } },
  LeaveGroup: { request: member, response: {} },
  CommitOffsets: {
    request: { ...member, offsets: [assigned] },
    response: { problems: [{ ...groupPartition, code: 113, message: 'another member owns the partition' }] },
  },
  FetchOffsets: {
    request: { group: 'shop', topicIds: [topicId] },
    response: { offsets: [{ ...assigned, committedMs: 1_700_000_000_000 }] },
  },
  DeleteOffsets: { request: { group: 'shop', partitions: [groupPartition] }, response: { problems: [] } },
  DescribeGroup: { request: { group: 'shop' }, response: { json: bytesOf('7b7d') } },
  ListGroups: {
    request: { prefix: '', after: '', limit: 100 },
    response: { groups: [{ group: 'shop', state: 'Stable', members: 3, kind: 'consumer' }], next: '' },
  },
  DeleteGroup: { request: { group: 'shop' }, response: {} },
  GroupLag: {
    request: { group: 'shop' },
    response: {
      partitions: [
        {
          topic: 'orders',
          ...groupPartition,
          memberId: member.memberId,
          committedOffset: 42,
          logStartOffset: 0,
          endOffset: 50,
          lagRecords: 8,
          lagMs: 1200,
          isExact: true,
        },
      ],
    },
  },
  GroupLags: {
    request: { prefix: '', limit: 20 },
    response: {
      groups: [{ group: 'shop', lagRecords: 8, lagMs: 1200, sampledMs: 1_700_000_000_000, isExact: true }],
      isWhole: true,
    },
  },
  Throttled: {
    request: { quota: 'producer_byte_rate', message: 'this client is above its quota' },
    response: undefined,
  },
  ProduceSocket: {
    request: { tag: 'streambus-0f1e', secret: '2d3c', partitionIds: [4, 6], maxBatchBytes: 1_048_576 },
    response: undefined,
  },
  DataSocket: {
    request: {
      tag: 'streambus-0f1e',
      secret: '2d3c',
      partitionIds: [4, 6],
      maxBatchBytes: 1_048_576,
      readPartitionIds: [7],
    },
    response: undefined,
  },
  GroupChanged: { request: { group: 'shop', memberId: member.memberId }, response: undefined },
  DescribeSession: {
    request: {},
    response: {
      principal: 'shop',
      roles: ['produce', 'consume'],
      topics: ['orders.'],
      isAdmin: false,
      seesBroker: false,
      features: ['groups'],
      connectionId: 12,
      brokerStartedMs: 1_700_000_000_000,
    },
  },
  ListTopics: {
    request: { query: 'ord', sort: 'written', skip: 0, limit: 100, internal: false, points: 2 },
    response: { all: 40, total: 1, items: [topicSummary] },
  },
  GetHistory: {
    request: { sinceMs: 1_700_000_000_000 },
    response: {
      isWhole: true,
      now: sample,
      samples: [sample],
      events: [
        {
          timeMs: 1_700_000_012_345,
          kind: 'change',
          text: 'mara set retention.ms of orders to 2d',
          topic: 'orders',
          principal: 'mara',
        },
      ],
    },
  },
  GetBrokerFigures: {
    request: {},
    response: {
      brokerId: 0,
      brokers: [{ brokerId: 0, host: 'localhost', port: 9400, missing: '', storedBytes: 1_048_576, now: sample }],
      partialSamplesMs: [1_700_000_020_000],
      outages: [{ fromMs: 1_700_000_005_000, toMs: 1_700_000_031_000, text: 'Broker 1 down' }],
    },
  },
  GetTopicHistory: {
    request: { name: 'orders', sinceMs: 0 },
    response: { timesMs: [1_700_000_020_000], writtenPerS: [2.5], readPerS: [5] },
  },
  ListConnections: {
    request: { query: 'shop', onlySlow: false, skip: 0, limit: 100 },
    response: { open: 40, slow: 1, total: 3, items: [connection] },
  },
  FindConnections: {
    request: { query: 'shop', onlySlow: false, skip: 0, limit: 100 },
    response: {
      open: 40,
      slow: 1,
      found: 3,
      total: 3,
      missingBrokers: [2],
      items: [{ brokerId: 1, protocol: 'WebSocket', request: '', connection }],
    },
  },
  DescribeCopies: {
    request: { names: ['orders'] },
    response: { topics: [{ name: 'orders', copies: 3, inSync: 2, short: 6, leaderless: 0 }] },
  },
  ListPartitions: {
    request: { name: 'orders', skip: 0, limit: 100 },
    response: {
      total: 1,
      items: [
        {
          ...partition,
          copies: [{ brokerId: 0, state: 'in sync' }],
          logStartOffset: 0,
          highWatermark: 50,
          sizeBytes: 4096,
          segmentCount: 1,
        },
      ],
    },
  },
  PartialDescribeTopic: {
    request: { name: 'orders' },
    response: { name: 'orders', topicId, configs: [], partitions: [] },
  },
  CountRecords: {
    request: { name: 'orders', ranges: [{ partition: 0, fromOffset: 42, endOffset: -1 }] },
    response: { counts: [{ partition: 0, records: 8, isExact: true }] },
  },
  PartialGroupLag: { request: { group: 'shop' }, response: { partitions: [] } },
  GetGroupHistory: {
    request: { group: 'shop' },
    response: { timesMs: [1_700_000_020_000], lagRecords: [8], lagMs: [1200] },
  },
  DescribeConnection: {
    request: { connectionId: 12 },
    response: {
      connection,
      roles: ['consume'],
      topics: ['orders.'],
      subscriptions: [
        {
          topic: 'orders.eu',
          partition: 0,
          state: 'own pace',
          nextOffset: 5000,
          endOffset: 6000,
          creditBytes: 524_288,
        },
      ],
    },
  },
  AttachConnection: { request: { connectionId: 12 }, response: {} },
  ConnectionFrames: {
    request: {
      connectionId: 12,
      skipped: 0,
      isOver: false,
      frames: [
        {
          timeMs: 1_700_000_000_123,
          isSent: true,
          name: 'Delivery',
          text: 'orders.eu 0, 5,000 to 5,009: 10 records, 730 B',
          sizeBytes: 758,
        },
      ],
    },
    response: undefined,
  },
  InjectFault: { request: { brokerId: 1, kind: 'delay', durationMs: 5000, amountMs: 40, peers: [2] }, response: {} },
  CloseConnection: { request: { connectionId: 12 }, response: {} },
  Leaders: {
    request: {
      brokers: [{ brokerId: 1, host: 'localhost', port: 9400 }],
      unreachable: [2],
      isInSync: true,
      placementVersion: 12,
      sets: [{ leader: 1, term: 4 }],
    },
    response: undefined,
  },
  LocateTopic: {
    request: { name: 'orders' },
    response: { placementVersion: 12, partitions: [{ partitionId: 7, setId: 0, brokerId: -1 }] },
  },
  AdvanceOffsets: { request: { ...member, offsets: [assigned] }, response: { problems: [] } },
  RewindOffsets: { request: { ...member, offsets: [assigned] }, response: { problems: [], memberEpoch: 8 } },
  InitTransactions: {
    request: { transactionalId: 'payments', timeoutMs: 30_000, producerId: -1, producerEpoch: -1 },
    response: { producerId: 1000, producerEpoch: 0 },
  },
  CommitInTransaction: {
    request: { producerId: 1000, producerEpoch: 0, ...member, offsets: [assigned] },
    response: { problems: [] },
  },
  EndTransaction: {
    request: { transactionalId: 'payments', producerId: 1000, producerEpoch: 0, commit: true },
    response: { producerId: 1000, producerEpoch: 1 },
  },
  ListTransactions: { request: { transactionalId: '' }, response: { json: bytesOf('7b7d') } },
  AbortTransaction: { request: { producerId: 1000, producerEpoch: 0 }, response: {} },
  OpenQueue: {
    request: { ...queue, partitions: 1, isWorker: true, settings: [{ name: 'queue.order', value: 'key' }] },
    response: { json: bytesOf('7b7d') },
  },
  TakeJobs: {
    request: { ...settling, maxJobs: 20, maxBytes: 0, waitMs: 10_000, lockMs: 10_000, number: 2 },
    response: {
      stale: [],
      lockMs: 10_000,
      taken: [{ partition: 0, locks: [{ offset: 0, count: 1, attempt: 1, lock: 501 }], batches: batch }],
    },
  },
  SettleJobs: { request: { ...settling, endsWait: false, isLeaving: true }, response: { stale: [0] } },
  RenewJobs: {
    request: { group: 'emails', worker: 'w1', lockMs: 10_000, timeoutMs: 300_000, idleMs: 0 },
    response: { jobs: 3 },
  },
  DescribeQueue: { request: { group: 'emails' }, response: { json: bytesOf('7b7d') } },
  ListQueues: { request: { prefix: '', after: '', limit: 0 }, response: { json: bytesOf('7b7d') } },
  ExplainJob: { request: { ...queue, partition: 0, offset: 7 }, response: { json: bytesOf('7b7d') } },
  ConfigureQueue: {
    request: { group: 'emails', settings: [{ name: 'queue.backoff', value: '5s' }] },
    response: { settings: [{ name: 'queue.backoff', value: '5s' }] },
  },
  ResetQueue: { request: { ...queue, timestampMs: -2 }, response: {} },
  RedriveJobs: {
    request: { ...queue, jobs: [{ partition: 0, offset: 7, timestampMs: -1 }] },
    response: { outcomes: ['sent'] },
  },
  SendBack: {
    request: { topic: 'emails.dead', partition: 0, offsets: [3, 4], readOffset: 9, toTopic: false },
    response: { outcomes: ['sent', 'gone'], problem: '' },
  },
  AcceptCodecs: { request: { codecs: ['gzip'] }, response: {} },
}
