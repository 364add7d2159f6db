/**
 * The table of floods: each is a way in which one client may try to take a broker for itself.
 * Runs on: main of the benchmark and of its flooders. Touches: loopback.
 */
import { randomUUID } from 'node:crypto'
import {
  batchOf,
  clientOf,
  committer,
  grpcSender,
  http2Sender,
  httpSender,
  jsonSender,
  kafkaOf,
  kafkaProducer,
  leavingSender,
  type Send,
  type Team,
} from './senders.js'

export interface Flood {
  readonly title: string
  readonly connections: number
  /** The requests that each connection keeps in flight. */
  readonly depth: number
  /** These two describe the topic that is created for the flood. */
  readonly partitions?: number
  readonly configs?: Readonly<Record<string, string>>
  readonly needsTls?: true
  prepare?(team: Team, topic: string): Promise<unknown>
  open(team: Team, topic: string): Send | Promise<Send>
}

const KiB = 1 << 10
const MiB = 1 << 20
const large = { 'max.message.bytes': String(16 * MiB) }
const streams = { kind: 'streams' }
const manyRecords = (count: number): object[] => Array.from({ length: count }, () => ({ value: 1 }))
const numbers = (sizeBytes: number): Buffer => Buffer.from(`[${'1,'.repeat(sizeBytes / 2)}1]`)
const pathOf = (topic: string, rest: string): string => `/v1/topics/${topic}/${rest}`

function producing(valueBytes: number): Flood['open'] {
  return async (team, topic) => {
    const producer = (await clientOf(team)).producer({ batchBytes: Math.min(valueBytes, 256 * KiB) })
    const record = { topic, value: Buffer.alloc(valueBytes) }
    return () => producer.send(record)
  }
}

async function fill(team: Team, topic: string, count: number, value: Uint8Array): Promise<void> {
  const client = await clientOf(team)
  const producer = client.producer()
  await Promise.all(Array.from({ length: count }, (_, index) => producer.send({ topic, key: `k${index}`, value })))
  await client.close()
}

const hugeRecords: Flood['prepare'] = (team, topic) =>
  fill(team, topic, 2, Buffer.from(`{"a":${numbers(8 * MiB).toString()},"b":1}`))

export const floods: Readonly<Record<string, Flood>> = {
  bulk: { title: 'bulk producers on WebSockets', connections: 8, depth: 16, open: producing(256 * KiB) },
  huge: { title: 'batches of 15 MiB', connections: 4, depth: 1, configs: large, open: producing(15 * MiB) },
  readers: {
    title: 'bulk readers',
    connections: 20,
    depth: 1,
    prepare: (team, topic) => fill(team, topic, 64, Buffer.alloc(256 * KiB)),
    async open(team, topic) {
      const client = await clientOf(team)
      const batches = (async function* (): AsyncGenerator {
        for (;;) yield* client.consumer({ topic, from: 'earliest', untilEnd: true })
      })()
      return () => batches.next()
    },
  },
  json: {
    title: 'JSON requests of 5,000 records',
    connections: 20,
    depth: 8,
    open: (team, topic) => jsonSender(team, { op: 'produce', topic, partition: 0, records: manyRecords(5000) }),
  },
  leavers: {
    title: 'JSON requests of 80,000 records, each followed by a close',
    connections: 10,
    depth: 1,
    open: (team, topic) => leavingSender(team, { op: 'produce', topic, records: manyRecords(80_000) }),
  },
  logins: { title: 'connecting and logging in', connections: 100, depth: 1, open: (team) => leavingSender(team) },
  commits: { title: 'commits of 3,000 offsets', connections: 10, depth: 10, partitions: 3000, open: committer },
  kafka: {
    title: "bulk producers on Kafka's protocol",
    connections: 20,
    depth: 16,
    open: (team, topic) => kafkaProducer(team, topic, batchOf(10_000, 10)),
  },
  lent: {
    title: "Kafka's producers on a shard's thread",
    connections: 4,
    depth: 16,
    open: (team, topic) => kafkaProducer(team, topic, batchOf(150, 100)),
  },
  gzip: {
    title: 'batches that unpack to 4 MB',
    connections: 20,
    depth: 8,
    open: (team, topic) => kafkaProducer(team, topic, batchOf(400, 10_000, 1)),
  },
  metadata: {
    title: "Kafka's Metadata of 3,000 partitions",
    connections: 50,
    depth: 8,
    partitions: 3000,
    async open(team) {
      const connection = await kafkaOf(team)
      return () => connection.ask('Metadata', { topics: null })
    },
  },
  grpc: {
    title: 'gRPC calls of 10,000 records',
    connections: 10,
    depth: 20,
    open: (team, topic) => grpcSender(team, topic, 10_000),
  },
  http: {
    title: 'HTTP pages of 1,000 records',
    connections: 200,
    depth: 1,
    prepare: (team, topic) => fill(team, topic, 1000, numbers(100)),
    open: (team, topic) => httpSender(team, { path: pathOf(topic, 'records?from=earliest&limit=1000') }),
  },
  appends: {
    title: 'JSON appends of 1 MB to a stream',
    connections: 20,
    depth: 1,
    configs: streams,
    prepare: (team, topic) => httpSender(team, { method: 'PUT', path: pathOf(topic, 'stream/s') })(),
    open: (team, topic) =>
      httpSender(team, { path: pathOf(topic, 'stream/s'), body: Buffer.from(`[${numbers(1e6).toString()}]`) }),
  },
  events: {
    title: 'events of a million line breaks',
    connections: 10,
    depth: 1,
    configs: streams,
    prepare: (team, topic) =>
      httpSender(team, {
        method: 'PUT',
        path: pathOf(topic, 'stream/s'),
        type: 'text/plain',
        body: Buffer.alloc(1e6, '\n'),
        headers: { 'stream-closed': 'true' },
      })(),
    open: (team, topic) => httpSender(team, { path: pathOf(topic, 'stream/s?offset=-1&live=sse') }),
  },
  searches: {
    title: 'searches in records of 8 MiB',
    connections: 8,
    depth: 1,
    configs: large,
    prepare: hugeRecords,
    open: (team, topic) => httpSender(team, { path: pathOf(topic, 'records?from=earliest&filter=value.b%3E1') }),
  },
  keys: {
    title: 'keys with values of 8 MiB',
    connections: 8,
    depth: 1,
    configs: { ...large, 'key.index': 'latest' },
    prepare: hugeRecords,
    open: (team, topic) => httpSender(team, { path: pathOf(topic, 'keys/k0') }),
  },
  topics: {
    title: 'creating and deleting topics',
    connections: 10,
    depth: 10,
    async open(team, topic) {
      const admin = (await clientOf(team)).admin()
      return async () => {
        const name = `${topic}-${randomUUID()}`
        await admin.createTopic({ name, partitions: 4 })
        await admin.deleteTopic(name)
      }
    },
  },
  http2: {
    title: 'HTTP/2 requests',
    connections: 30,
    depth: 100,
    needsTls: true,
    open: (team) => http2Sender(team, { ':path': '/v1/topics', authorization: `Bearer ${team.token}` }),
  },
  strangers: {
    title: 'HTTP/2 requests without a token',
    connections: 30,
    depth: 100,
    needsTls: true,
    open: (team) => http2Sender(team, { ':path': '/v1/topics' }),
  },
}
