/**
 * Each rule for writes is tried on every path that a write can take, so a new row of the table is tested by itself.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { WebSocket } from 'ws'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { keyIndexModeOf } from '#core/base/config/topic-config.js'
import { holdsStreams } from '#core/base/config/topic-kind.js'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { pack } from '#core/coordinators/streams/packing.js'
import { requestLayout } from '#core/coordinators/streams/stream-messages.js'
import { Admission } from '#core/frontend/admission/admission.js'
import {
  kafkaErrorOf,
  wholeBatch,
  type Write,
  type WriteKind,
  type WriteRule,
  writeRules,
} from '#core/frontend/admission/write-rules.js'
import { authorizeByRole } from '#core/frontend/auth/authorize.js'
import { anonymous } from '#core/frontend/auth/principal.js'
import { ChannelAdapter } from '#core/frontend/forwarding/channel-adapter.js'
import { type Message, messageOf, MessageType } from '#core/frontend/forwarding/message.js'
import { encodeQuery } from '#core/frontend/keys/key-query.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { DeleteRecordsRequest, RequestType } from '#core/threads/mailbox/shard-frames.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { RawClient } from '../../support/gateway-fixture.js'
import { failureOf, GrpcClient } from '../../support/grpc-client.js'
import { HttpClient } from '../../support/http-client.js'
import { JsonSocket } from '../../support/json-socket.js'
import type { KafkaClient } from '../../support/kafka-client.js'
import { KafkaFixture } from '../../support/kafka-fixture.js'

/** The message is absent where the protocol has no room for one. */
interface Outcome {
  readonly name: string
  readonly message?: string | undefined
}

interface Path {
  readonly kind: WriteKind
  readonly via?: 'kafka' | 'peer'
  /** Absent: it reaches the rules for every topic. */
  readonly reaches?: (topic: TopicImage) => boolean
  write(topic: TopicImage): Promise<Outcome>
}

const accepted: Outcome = { name: 'NONE' }
const idOf = ({ partitions }: TopicImage): number => partitions[0]!.partitionId
const hasIndex = ({ configs }: TopicImage): boolean => keyIndexModeOf(configs) !== 'none'
const hasStreams = ({ configs }: TopicImage): boolean => holdsStreams(configs)

function keyedBatch(options = {}): Uint8Array {
  const builder = new RecordBatchBuilder(256)
  builder.append(Buffer.from('key'), Buffer.from('value'), Date.now())
  return builder.finish(options)
}

describe('a rule for writes', () => {
  let fixture: KafkaFixture
  let services: FrontEndServices
  let kafka: KafkaClient
  let binary: RawClient
  let json: JsonSocket
  let grpc: GrpcClient
  let http: HttpClient
  let producer: { producerId: number; producerEpoch: number }

  before(async () => {
    fixture = await KafkaFixture.start({ grpcPort: 0 })
    grpc = new GrpcClient(fixture.broker.grpcAddress)
    const { port } = fixture.broker
    // The receiving side of a channel needs them, and a broker on its own opens no channel.
    services = fixture.broker['gateway']!['services']
    kafka = await fixture.connect()
    http = new HttpClient(port)
    json = await JsonSocket.open(`127.0.0.1:${port}`)
    binary = new RawClient(new WebSocket(`ws://127.0.0.1:${port}`, ['streambus.v1']))
    await binary.opened
    await binary.ask('Hello', (body) => codecs.writeHelloRequest(body, { protocolVersion: 1, clientName: 'test' }))
    const { producerId, producerEpoch } = await kafka.ask('InitProducerId', {
      transactionalId: 'writer',
      transactionTimeoutMs: 60_000,
    })
    producer = { producerId, producerEpoch }
  })

  after(async () => {
    json.close()
    grpc.close()
    binary.ws.terminate()
    await fixture.broker.close()
  })

  async function overBinary(name: string, write: (body: ByteWriter) => void): Promise<Outcome> {
    const { error } = await binary.ask(name, write)
    return error === undefined ? accepted : { name: errorNameOf(error.code), message: error.message }
  }

  async function overJson(request: Record<string, unknown>): Promise<Outcome> {
    // The protocol's errors have a name and a message.
    return ((await json.ask(request))['error'] as Outcome | undefined) ?? accepted
  }

  async function overHttp(method: string, { name }: TopicImage, path: string): Promise<Outcome> {
    const answer = await http.send(`${method} /v1/topics/${name}/${path}`, 'value')
    const text = await answer.text()
    return answer.ok ? accepted : { name: JSON.parse(text).name, message: JSON.parse(text).detail }
  }

  async function overGrpc(method: string, ...requests: object[]): Promise<Outcome> {
    return failureOf(grpc.all(method, ...requests))
  }

  async function overKafka({ name }: TopicImage, batch: Uint8Array): Promise<Outcome> {
    const { errorCode, errorMessage } = await kafka.produce(name, batch)
    return { name: errorNameOf(errorCode), message: errorMessage ?? undefined }
  }

  async function fromPeer(message: Message): Promise<Outcome> {
    const { subject, bytes } = await new Promise<Message>((resolve) => {
      // The adapter only sends its answer through the channel.
      const channel = {
        hasSpaceForAnswer: () => true,
        send: (_id: number, answer: Message) => resolve(answer),
      } as never
      new ChannelAdapter(channel, services).take(1, message)
      services.context.router.flushShards()
    })
    return subject === 0 ? accepted : { name: errorNameOf(subject), message: decodeUtf8(bytes) || undefined }
  }

  const produce = (topic: TopicImage, batch: Uint8Array): Promise<Outcome> =>
    overBinary('Produce', (body) => codecs.writeProduceRequest(body, { partitionId: idOf(topic), acks: -1, batch }))
  const transactionalBatch = (): Uint8Array => keyedBatch({ ...producer, baseSequence: 0, isTransactional: true })

  const paths: Record<string, Path> = {
    'binary Produce': { kind: 'produce', write: (topic) => produce(topic, keyedBatch()) },
    'a transactional Produce': { kind: 'produce', write: (topic) => produce(topic, transactionalBatch()) },
    'JSON produce': { kind: 'produce', write: ({ name }) => overJson({ op: 'produce', topic: name, value: 1 }) },
    'HTTP records': { kind: 'produce', write: (topic) => overHttp('POST', topic, 'records?key=key') },
    PutKey: {
      kind: 'putKey',
      reaches: hasIndex,
      write: (topic) =>
        overBinary('PutKey', (body) =>
          codecs.writePutKeyRequest(body, { partitionId: idOf(topic), expectedOffset: -1, batch: keyedBatch() }),
        ),
    },
    'HTTP keys': {
      kind: 'putKey',
      reaches: (topic) => hasIndex(topic) && !hasStreams(topic),
      write: (topic) => overHttp('PUT', topic, 'keys/key'),
    },
    'HTTP streams': { kind: 'stream', reaches: hasStreams, write: (topic) => overHttp('PUT', topic, 'stream/one') },
    "gRPC's Send": {
      kind: 'produce',
      write: ({ name }) => overGrpc('Send', { topic: name, records: [{ key: 'key' }] }),
    },
    "gRPC's Produce": {
      kind: 'produce',
      write: ({ name }) =>
        overGrpc('Produce', { open: { topic: name } }, { append: { partitionCount: 1, records: [{ key: 'key' }] } }),
    },
    "gRPC's PutKey": {
      kind: 'putKey',
      reaches: (topic) => hasIndex(topic) && !hasStreams(topic),
      write: ({ name }) => overGrpc('PutKey', { topic: name, record: { key: 'key' } }),
    },
    "gRPC's streams": {
      kind: 'stream',
      reaches: hasStreams,
      write: ({ name }) => overGrpc('CreateStream', { name: { topic: name, path: 'one' } }),
    },
    DeleteRecords: {
      kind: 'deleteRecords',
      write: ({ name }) => overJson({ op: 'deleteRecords', topic: name, partition: 0, beforeOffset: 0 }),
    },
    "Kafka's Produce": { kind: 'produce', via: 'kafka', write: (topic) => overKafka(topic, keyedBatch()) },
    "Kafka's transactional Produce": {
      kind: 'produce',
      via: 'kafka',
      write: (topic) => overKafka(topic, transactionalBatch()),
    },
    "Kafka's AddPartitionsToTxn": {
      kind: 'addToTransaction',
      via: 'kafka',
      async write({ name }) {
        const request = {
          v3AndBelowTransactionalId: 'writer',
          v3AndBelowProducerId: producer.producerId,
          v3AndBelowProducerEpoch: producer.producerEpoch,
          v3AndBelowTopics: [{ name, partitions: [0] }],
        }
        const [result] = (await kafka.ask('AddPartitionsToTxn', request, 3)).resultsByTopicV3AndBelow
        return { name: errorNameOf(result!.resultsByPartition[0]!.partitionErrorCode) }
      },
    },
    'a forwarded batch': {
      kind: 'produce',
      via: 'peer',
      // No broker sends such a batch, so it ends the channel. See ../forwarding/channel.test.ts.
      reaches: ({ isInternal }) => isInternal !== true,
      write: (topic) => fromPeer(messageOf(MessageType.produce, idOf(topic), -1, 0, keyedBatch())),
    },
    'a forwarded key': {
      kind: 'putKey',
      via: 'peer',
      write: (topic) =>
        fromPeer(messageOf(MessageType.keys, idOf(topic), -1, -1, encodeQuery({ kind: 'write', key: keyedBatch() }))),
    },
    'a forwarded stream': {
      kind: 'stream',
      via: 'peer',
      reaches: hasStreams,
      write(topic) {
        const request = pack(requestLayout, { key: 'one', command: { kind: 'delete' } }).slice()
        return fromPeer(messageOf(MessageType.stream, idOf(topic), -1, -1, request))
      },
    },
    'a forwarded DeleteRecords': {
      kind: 'deleteRecords',
      via: 'peer',
      write(topic) {
        const frame = new Uint8Array(DeleteRecordsRequest.sizeBytes)
        return fromPeer(messageOf(MessageType.question, idOf(topic), RequestType.deleteRecords, 0, frame))
      },
    },
  }

  /** With an index, so that keys can be written. */
  async function topicOf({ name, configs, access }: WriteRule['example']): Promise<TopicImage> {
    const entries = holdsStreams(configs ?? {}) ? configs : { 'key.index': 'latest', ...configs }
    const find = () => fixture.broker.image().topicByName(name)
    if (access === 'restoring') {
      const shape = { partitions: 1, replicationFactor: 1, configs: entries, archive: { state: access } }
      await fixture.broker.change({
        type: 'createTopic',
        version: 1,
        name,
        topicId: fixture.broker.newTopicId(),
        ...shape,
      })
    }
    if (find() === undefined) expect((await kafka.createTopic(name, 1, entries)).errorMessage).to.equal(null)
    return find()!
  }

  /** Returns the names of the paths that the rule has closed. */
  async function tryPaths(rule: WriteRule, topic: TopicImage, isTried = (_path: Path) => true): Promise<string[]> {
    const closed: string[] = []
    const image = fixture.broker.image()
    for (const [title, path] of Object.entries(paths)) {
      const { kind, via } = path
      const principal = via === 'peer' ? undefined : anonymous
      const batch = kind === 'produce' || kind === 'putKey' ? wholeBatch(keyedBatch()) : undefined
      const write: Write = { kind, topic, principal, batch }
      if (!isTried(path) || path.reaches?.(topic) === false || !rule.refuses(write, authorizeByRole, image)) continue
      const error = rule.error(write, image)
      const { name, message = error.message } = await path.write(topic)
      expect(name, title).to.equal(via === 'kafka' ? kafkaErrorOf(rule, kind) : error.name)
      expect(message, title).to.contain(error.message)
      closed.push(title)
    }
    return closed
  }

  for (const rule of writeRules) {
    it(`binds every protocol: ${rule.name}`, async () => {
      const topic = await topicOf(rule.example)
      const become = (role: string) =>
        fixture.broker.change({ type: 'noteArchive', version: 1, plan: { region: { role, term: 0 } } })
      if (rule.example.access === 'standby') await become('standby')
      try {
        expect(await tryPaths(rule, topic)).not.to.deep.equal([])
      } finally {
        await become('primary')
      }
    })
  }

  // The Kafka thread has its own copy of the table, which a test can't add to.
  it('needs nothing but its row, and sees the principal and the batch', async () => {
    const seen = new Set<string>()
    const rule: WriteRule = {
      name: 'frozen',
      refuses: ({ topic }) => topic.name.startsWith('frozen'),
      error({ kind, principal, batch }) {
        const hasValue =
          batch &&
          Buffer.from(batch.bytes)
            .subarray(batch.start, batch.start + batch.length)
            .includes('value')
        if (hasValue === true) seen.add(`${kind} by ${principal?.name}`)
        return new StreamBusError('INVALID_REQUEST', 'the topic is frozen')
      },
      example: { name: 'frozen' },
    }
    const topics = [
      await topicOf(rule.example),
      await topicOf({ name: 'frozen-streams', configs: { kind: 'streams' } }),
    ]
    const isOnMain = ({ via }: Path): boolean => via !== 'kafka'
    const table = writeRules as WriteRule[]
    table.unshift(rule)
    try {
      const closed = [...(await tryPaths(rule, topics[0]!, isOnMain)), ...(await tryPaths(rule, topics[1]!, isOnMain))]
      expect([...new Set(closed)]).to.have.members(Object.keys(paths).filter((title) => isOnMain(paths[title]!)))
      seen.clear()
      for (const title of ['binary Produce', 'PutKey', 'a forwarded batch', 'a forwarded key']) {
        await paths[title]!.write(topics[0]!)
      }
      expect([...seen]).to.deep.equal([
        'produce by anonymous',
        'putKey by anonymous',
        'produce by undefined',
        'putKey by undefined',
      ])
    } finally {
      table.shift()
    }
  })

  it("isn't remembered for the lane if it reads the batch", async () => {
    const topic = await topicOf({ name: 'inspected' })
    const admission = new Admission({ cluster: fixture.broker, authorize: () => true } as never)
    const isRemembered = () => admission.admitsEveryBatch({ principal: anonymous, remoteAddress: '' }, topic)
    expect(isRemembered()).to.equal(true)
    const table = writeRules as WriteRule[]
    table.push({ ...table[0]!, refuses: ({ batch }) => batch?.length === 99 })
    try {
      expect(isRemembered()).to.equal(false)
    } finally {
      table.pop()
    }
  })

  it('leaves every path open for other topics', async () => {
    for (const [index, [title, path]] of Object.entries(paths).entries()) {
      // Each path gets its own topic, because an open transaction holds up the key index.
      const topic = await topicOf({ name: `open-${index}`, configs: path.kind === 'stream' ? { kind: 'streams' } : {} })
      expect((await path.write(topic)).name, title).to.equal('NONE')
    }
  })
})
