/**
 * A bare Kafka client: one connection that sends any request in any version.
 * Runs on: the test's main thread. Touches: a socket.
 */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { type ConnectionOptions, connect as connectTls } from 'node:tls'
import { KafkaReader, KafkaWriter, zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import type { KafkaMessage } from '#workers/kafka/api.js'
import { FrameDecoder } from '#workers/shared/kafka-lane/frame-decoder.js'

type Codecs = typeof kafka
export type ApiName = {
  [Key in keyof Codecs]: Key extends `default${infer Name}Response`
    ? `default${Name}Request` extends keyof Codecs
      ? Name
      : never
    : never
}[keyof Codecs]
export type RequestOf<Name extends ApiName> = ReturnType<Codecs[`default${Name}Request`]>
export type ResponseOf<Name extends ApiName> = ReturnType<Codecs[`default${Name}Response`]>

const codecs: Codecs = { ...kafka }

export function messageOf(name: ApiName): KafkaMessage<unknown, unknown> {
  return codecs[`${name[0]!.toLowerCase()}${name.slice(1)}Message` as `${Uncapitalize<ApiName>}Message`]
}

/** Fields that are left out have their defaults. */
export function requestFrame<Name extends ApiName>(
  name: Name,
  fields: Partial<RequestOf<Name>>,
  version = messageOf(name).high,
  correlationId = 0,
): Buffer {
  const { key, flexibleFrom } = messageOf(name)
  const writer = new KafkaWriter()
  writer.int16(key)
  writer.int16(version)
  writer.int32(correlationId)
  writer.string('test', false)
  if (version >= flexibleFrom) writer.uvarint(0)
  const request = { ...codecs[`default${name as ApiName}Request`](), ...fields }
  // The compiler can't pair the name with its codec.
  codecs[`write${name as ApiName}Request`](writer, version, request as never)
  return framed(writer.take())
}

export function framed(bytes: Uint8Array): Buffer {
  const frame = Buffer.concat([Buffer.alloc(4), bytes])
  frame.writeInt32BE(bytes.length)
  return frame
}

export function readResponse<Name extends ApiName>(name: Name, version: number, frame: Uint8Array): ResponseOf<Name> {
  const reader = new KafkaReader(frame, 4)
  if (version >= messageOf(name).flexibleFrom && name !== 'ApiVersions') reader.skipTags()
  const response = codecs[`read${name as ApiName}Response`](reader, version)
  reader.expectEnd(`the response to ${name}`)
  return response as ResponseOf<Name>
}

export function produceRequest(name: string, records: Uint8Array, index = 0): Partial<kafka.ProduceRequest> {
  return { acks: -1, topicData: [{ name, topicId: zeroUuid, partitionData: [{ index, records }] }] }
}

/** `offsets`: by partition. */
export function fetchRequest(topic: string, offsets: readonly number[]): Partial<kafka.FetchRequest> {
  const usual = { ...kafka.defaultFetchRequestFetchPartition(), partitionMaxBytes: 1 << 20 }
  const partitions = offsets.map((fetchOffset, partition) => ({ ...usual, partition, fetchOffset }))
  return { minBytes: 1, topics: [{ topic, topicId: zeroUuid, partitions }] }
}

/** The newest version of Produce and Fetch that names topics. */
export const byName = 12

export class KafkaClient {
  readonly socket: Socket
  readonly closed: Promise<void>
  private readonly waiting: ((frame: Uint8Array | undefined) => void)[] = []
  private nextId = 1

  private constructor(socket: Socket) {
    const frames = new FrameDecoder()
    this.socket = socket.setNoDelay().on('error', () => undefined)
    socket.on('data', (chunk: Buffer) => {
      frames.push(chunk)
      while (frames.hasFrame) {
        const frame = frames.takeFrame().slice()
        this.waiting.shift()?.(frame)
      }
    })
    this.closed = new Promise((resolve) => socket.once('close', () => resolve()))
    void this.closed.then(() => {
      for (const resolve of this.waiting.splice(0)) resolve(undefined)
    })
  }

  static async connect(address: string, tls?: ConnectionOptions): Promise<KafkaClient> {
    const [host = '', port] = address.split(':')
    const place = { host, port: Number(port) }
    const client = new KafkaClient(tls === undefined ? connect(place) : connectTls({ ...place, ...tls }))
    await once(client.socket, tls === undefined ? 'connect' : 'secureConnect')
    return client
  }

  /** Resolves with the next frame that nobody waits for, or with undefined if the connection ends first. */
  exchange(bytes: Uint8Array): Promise<Uint8Array | undefined> {
    if (this.socket.destroyed) return Promise.resolve(undefined)
    this.socket.write(bytes)
    return new Promise((resolve) => this.waiting.push(resolve))
  }

  async ask<Name extends ApiName>(
    name: Name,
    fields: Partial<RequestOf<Name>> = {},
    version = messageOf(name).high,
  ): Promise<ResponseOf<Name>> {
    const id = this.nextId++
    const frame = await this.exchange(requestFrame(name, fields, version, id))
    if (frame === undefined) throw new Error(`the connection ended before the response to ${name}`)
    if (new KafkaReader(frame).int32() !== id) throw new Error(`the response to ${name} is out of order`)
    return readResponse(name, version, frame)
  }

  async login(token: string): Promise<kafka.SaslAuthenticateResponse> {
    await this.ask('SaslHandshake', { mechanism: 'PLAIN' })
    return this.ask('SaslAuthenticate', { authBytes: Buffer.from(`\0user\0${token}`) })
  }

  async createTopic(name: string, numPartitions = 1, entries: Record<string, string> = {}) {
    const configs = Object.entries(entries).map(([key, value]) => ({ name: key, value }))
    const topics = [{ name, numPartitions, replicationFactor: -1, assignments: [], configs }]
    return (await this.ask('CreateTopics', { topics })).topics[0]!
  }

  async describe(name: string, fields: Partial<kafka.MetadataRequest> = {}) {
    const request = { topics: [{ name, topicId: zeroUuid }], allowAutoTopicCreation: false, ...fields }
    return (await this.ask('Metadata', request)).topics[0]!
  }

  async produce(topic: string, batch: Uint8Array, partition = 0) {
    const { responses } = await this.ask('Produce', produceRequest(topic, batch, partition), byName)
    return responses[0]!.partitionResponses[0]!
  }

  async fetch(topic: string, offsets: readonly number[], fields: Partial<kafka.FetchRequest> = {}) {
    return (await this.ask('Fetch', { ...fetchRequest(topic, offsets), ...fields }, byName)).responses[0]!.partitions
  }

  async offsetAt(name: string, timestamp: number) {
    const topics = [{ name, partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }] }]
    return (await this.ask('ListOffsets', { topics })).topics[0]!.partitions[0]!
  }

  close(): void {
    this.socket.destroy()
  }
}
