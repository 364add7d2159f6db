/**
 * Producers that are busy enough to get produce sockets: the real client, and one that sends any bytes.
 * Runs on: the test's main thread.
 */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import {
  Api,
  readDataSocketPush,
  readProduceSocketPush,
  writeProduceRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter } from '#core/wire/protocol/frame.js'
import { type Client, connectOn } from '#src/client/client.js'
import { nodePlatform } from '#src/client/platform/node-platform.js'
import { until } from './until.js'

export const hasProduceSockets = process.platform === 'linux'
export const socketBatches = 'produce_socket_batches_total'
export const exits = (reason: string) => `produce_socket_exits_total{reason="${reason}"}`
/** It compresses to about half. */
const filler = Buffer.concat([randomBytes(50_000), Buffer.alloc(50_000)])

/** Writes numbered records to each partition until it is stopped, with several batches in flight. */
export class BusyProducer {
  /** The numbers of the acknowledged records, by partition and offset. */
  readonly acknowledged: number[][]
  readonly errors = new Set<string>()
  readonly producer
  private readonly topic: string
  private readonly loops: Promise<void>[]
  private isStopped = false
  private count = 0

  constructor(client: Client, topic: string, partitionCount = 1, options = {}) {
    this.topic = topic
    this.producer = client.producer({ lingerMs: 0, batchBytes: 16_384, ...options })
    this.acknowledged = Array.from({ length: partitionCount }, () => [])
    this.loops = Array.from({ length: 4 * partitionCount }, (_, index) => this.loop(index % partitionCount))
  }

  /** Writes enough to the first partition to saturate its shard. */
  flood() {
    this.loops.push(...Array.from({ length: 80 }, () => this.loop(0)))
  }

  private async loop(partition: number): Promise<void> {
    while (!this.isStopped) {
      const number = this.count++
      const sent = this.producer.send({ topic: this.topic, partition, key: `${number}`, value: filler }).then(
        ({ offset }) => (this.acknowledged[partition][offset] = number),
        (error) => this.errors.add(error.name),
      )
      await Promise.all([sent, delay(25)])
    }
  }

  async stop(): Promise<void> {
    this.isStopped = true
    await Promise.all(this.loops)
  }

  /** Stops. The topic must have the acknowledged records, once and in order. Returns how many others it has. */
  async verify(client: Client): Promise<number> {
    await this.stop()
    const stored: number[][] = this.acknowledged.map(() => [])
    for await (const record of client.consumer({ topic: this.topic, from: 'earliest', untilEnd: true }).records()) {
      stored[record.partition][record.offset] = Number(String(record.key))
    }
    for (const [partition, numbers] of stored.entries()) {
      expect(numbers).to.deep.equal([...new Set(numbers)].sort((a, b) => a - b))
      expect(this.acknowledged[partition].filter((number, offset) => numbers[offset] !== number)).to.deep.equal([])
    }
    return stored.flat().length - this.acknowledged.flat().length
  }
}

/** Reads a topic from its start, and notes every record that isn't the next of its partition. */
export class BusyReader {
  readonly problems: string[] = []
  readonly nextOffsets: number[] = []
  readonly consumer
  private readonly reading: Promise<void>

  constructor(client: Client, topic: string, options = {}) {
    this.consumer = client.consumer({ topic, from: 'earliest', ...options })
    this.reading = this.read().catch((error) => void this.problems.push(error.name))
  }

  get count(): number {
    return this.nextOffsets.reduce((sum, offset) => sum + offset, 0)
  }

  private async read(): Promise<void> {
    for await (const { partition, offset } of this.consumer.records()) {
      const expected = this.nextOffsets[partition] ?? 0
      if (offset !== expected) this.problems.push(`partition ${partition} has ${offset} in place of ${expected}`)
      this.nextOffsets[partition] = offset + 1
    }
  }

  async stop(): Promise<void> {
    await this.consumer.close()
    await this.reading
  }

  /** Stops the producer. All its records must arrive, once and in order. */
  async verify(busy: BusyProducer): Promise<void> {
    await busy.stop()
    const count = busy.acknowledged.flat().length
    await until('all records are read', () => this.count >= count || this.problems.length > 0)
    expect([...this.problems, ...busy.errors, this.count]).to.deep.equal([count])
  }
}

/** Returns a client that has left an offer unused, and that offer. */
export async function withOffer(options: object, topic: string, kind = Api.ProduceSocket) {
  let offer
  const nothing = () => undefined
  const read = kind === Api.DataSocket ? readDataSocketPush : readProduceSocketPush
  const offered = (api, body) => api === kind && (offer = read(body))
  const unused = ['socketFor', 'flush', 'tick', 'close', 'carry', 'carries', 'grant', 'release']
  const sockets = { offered, isWaiting: false, ...Object.fromEntries(unused.map((name) => [name, nothing])) }
  const client = await connectOn({ ...nodePlatform, produceSockets: () => sockets }, options)
  const busy = new BusyProducer(client, topic)
  const reader = kind === Api.DataSocket ? new BusyReader(client, topic) : undefined
  try {
    await until('the broker offers a socket', () => offer)
  } finally {
    await Promise.all([busy.stop(), reader?.stop()])
  }
  return { client, offer }
}

/** Follows docs/reference/protocol.md. `status` is 0 if the broker closes the socket instead of answering. */
export async function openByHand(port: number, { tag, secret }) {
  const socket: Socket = connect(port, '127.0.0.1').setNoDelay()
  const closed = new Promise((resolve) => socket.on('error', () => undefined).on('close', () => resolve([''])))
  const upgrade = 'Connection: Upgrade\r\nUpgrade: streambus.produce.v1'
  socket.write(`GET /${tag} HTTP/1.1\r\nHost: 127.0.0.1\r\n${upgrade}\r\nStreamBus-Secret: ${secret}\r\n\r\n`)
  const [head] = await Promise.race([once(socket, 'data'), closed])
  const chunks: Buffer[] = []
  socket.on('data', (chunk) => chunks.push(chunk))
  const answeredIds = () => {
    const bytes = Buffer.concat(chunks)
    return Array.from({ length: bytes.length / 28 }, (_, index) => bytes.readUInt32BE(28 * index + 8))
  }
  return { socket, closed, chunks, answeredIds, status: Number(String(head).split(' ')[1] ?? 0) }
}

export function produceMessage(id: number, partitionId: number, batch: Uint8Array, acks = -1): Buffer {
  const writer = new FrameWriter()
  writeProduceRequest(writer.begin(Api.Produce, 0, id), { partitionId, acks, batch })
  writer.end()
  return Buffer.from(writer.view())
}
