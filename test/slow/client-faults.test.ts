/**
 * Producers and consumers while everything between them and the broker's disk misbehaves: nothing acknowledged is lost,
 * nothing comes twice, partitions stay in order, and what can't be done is said in a typed error.
 * Runs on: the test process, with a broker in it or as a process of its own, and a proxy between.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import {
  type Broker,
  type Client,
  connect,
  type ConnectOptions,
  type RecordMetadata,
  startBroker,
  StreamBusError,
} from '#src/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { type LocalBroker, startBrokerProcess } from '../support/broker-processes.js'
import { type Random, seedOfRun, withSeedAsync } from '../../bench/support/random.js'
import { failureOf } from '../support/failures.js'
import { type ConnectionPlan, TcpProxy } from '../support/tcp-proxy.js'
import { until } from '../support/until.js'

const thisFile = 'test/slow/client-faults.test.ts'
const small = { journalMemoryBytes: 4 << 20, shards: 1 }

/** What a consumer got of one partition, checked as it comes. */
class Reading {
  readonly texts: string[] = []
  private nextOffset = 0

  take(offset: number, text: string): void {
    if (offset !== this.nextOffset) throw new Error(`offset ${offset} came where ${this.nextOffset} was due`)
    this.nextOffset++
    this.texts.push(text)
  }
}

/** Reads a topic through its own client until `stop`. */
class Reader {
  readonly partitions: Reading[]
  private readonly client: Client
  private readonly done: Promise<void>
  isStopped = false

  constructor(client: Client, topic: string, partitionCount: number) {
    this.client = client
    this.partitions = Array.from({ length: partitionCount }, () => new Reading())
    // The clients' short timeout is for frozen connections, but a consumer ends if its first look-up exceeds it.
    const refresh = client.topics.refresh.bind(client.topics)
    client.topics.refresh = (...args) =>
      refresh(...args).catch((error: StreamBusError) => {
        if (error.name !== 'REQUEST_TIMED_OUT' || this.count > 0) throw error
        return client.topics.refresh(...args)
      })
    this.done = this.read(topic)
    // It is awaited at the end; an error must not end the process before.
    this.done.catch(() => {
      this.isStopped = true
    })
  }

  private async read(topic: string): Promise<void> {
    for await (const batch of this.client.consumer({ topic, creditBytes: 4096 })) {
      const reading = this.partitions[batch.partition]!
      for (const { offset, value } of batch.records()) reading.take(offset, Buffer.from(value!).toString())
      if (this.isStopped) break
    }
  }

  get count(): number {
    return this.partitions.reduce((sum, { texts }) => sum + texts.length, 0)
  }

  /** Waits until so many records came. Throws what the consumer threw. */
  async stopAfter(count: number): Promise<void> {
    await Promise.race([
      until(`${count} records read, but ${this.count}`, () => this.count >= count, 40_000),
      this.done,
    ])
    this.isStopped = true
    await this.client.close()
  }
}

/** Sends numbers until `isEnough`, each to partition n % partitionCount, and waits for all. */
async function produceNumbers(
  client: Client,
  topic: string,
  isEnough: (count: number) => boolean,
  partitionCount: number,
  random: Random,
): Promise<RecordMetadata[]> {
  const producer = client.producer({ batchBytes: 4096, lingerMs: 1, compression: random.chance(0.5) ? 'gzip' : 'none' })
  const sent: Promise<RecordMetadata>[] = []
  for (let index = 0; !isEnough(index); index++) {
    sent.push(producer.send({ topic, partition: index % partitionCount, value: `${index} ${'x'.repeat(index % 200)}` }))
    if (index > 2000 || random.chance(0.02)) await new Promise((resolve) => setTimeout(resolve, 1))
  }
  const metadata = await Promise.all(sent)
  await producer.close()
  return metadata
}

/** Every number once, in order within its partition, at the offset that was acknowledged for it. */
function expectExactly(reader: Reader, metadata: readonly RecordMetadata[]): void {
  const partitionCount = reader.partitions.length
  for (const [partition, { texts }] of reader.partitions.entries()) {
    const numbers = texts.map((text) => Number.parseInt(text, 10))
    const wanted = metadata.flatMap((_, index) => (index % partitionCount === partition ? [index] : []))
    expect(numbers, `partition ${partition}`).to.deep.equal(wanted)
  }
  for (const [index, { offset }] of metadata.entries()) {
    // -1: the broker does not remember where; the record is there all the same.
    if (offset >= 0) expect(offset, `offset of ${index}`).to.equal(Math.floor(index / partitionCount))
  }
}

/** Every run ends, because after some connections all is well. */
const faultyConnections = 6

/**
 * Sometimes within the handshake, mostly after some data of this direction; enough comes through to get on. Not on the
 * first connection: it looks up the topic, for which a client waits no longer than for any request.
 */
function limitOf(random: Random, connection: number, dataBytes: number): number {
  if (connection === 0) return random.between(2000, dataBytes)
  return random.chance(0.15) ? random.between(1, 500) : random.between(500, dataBytes)
}

/** A producer's connection: what it sends is lost, or the answer is. */
function planOfProducer(random: Random, connection: number): ConnectionPlan {
  if (connection >= faultyConnections) return {}
  const delay = random.chance(0.3) ? { delayMs: random.between(1, 5) } : {}
  const up = limitOf(random, connection, 30_000)
  const down = limitOf(random, connection, 5000)
  switch (random.below(6)) {
    case 0:
      return { ...delay, endAfterBytesUp: up }
    case 1:
      return { ...delay, freezeAfterBytesUp: up }
    case 2:
      return { ...delay, cutAfterBytesUp: up }
    case 3:
      return { ...delay, freezeAfterBytesDown: down }
    default:
      return { ...delay, cutAfterBytesDown: down }
  }
}

function planOfConsumer(random: Random, connection: number): ConnectionPlan {
  if (connection >= faultyConnections) return {}
  const delay = random.chance(0.3) ? { delayMs: random.between(1, 5) } : {}
  const down = limitOf(random, connection, 60_000)
  switch (random.below(4)) {
    case 0:
      return { ...delay, endAfterBytesDown: down }
    case 1:
      return { ...delay, freezeAfterBytesDown: down }
    default:
      return { ...delay, cutAfterBytesDown: down }
  }
}

describe('a client whose connections fail', () => {
  let folder: string
  const brokers: Broker[] = []
  const processes: LocalBroker[] = []
  const proxies: TcpProxy[] = []
  const clients: Client[] = []

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'streambus-client-faults-'))
  })

  afterEach(async () => {
    for (const client of clients.splice(0)) await client.close()
    for (const proxy of proxies.splice(0)) await proxy.stop()
    for (const broker of brokers.splice(0)) await broker.close()
    for (const process of processes.splice(0)) await process.kill()
    rmSync(folder, { recursive: true, force: true })
  })

  async function brokerHere(options: Parameters<typeof startBroker>[0] = {}): Promise<Broker> {
    const broker = await startBroker({ ...small, dataFolder: join(folder, 'data'), port: 0, ...options })
    brokers.push(broker)
    return broker
  }

  async function brokerProcess(port: number): Promise<LocalBroker> {
    const process = await startBrokerProcess({ ...small, dataFolder: join(folder, 'data'), port })
    processes.push(process)
    return process
  }

  async function connected(options: ConnectOptions): Promise<Client> {
    const client = await connect(options)
    clients.push(client)
    return client
  }

  async function proxyTo(port: number, plan?: (connection: number) => ConnectionPlan): Promise<TcpProxy> {
    const proxy = await TcpProxy.start(port, plan)
    proxies.push(proxy)
    return proxy
  }

  /** The first connection may be cut before its handshake is done: `connect` then says so, and is called again. */
  async function connectedAtLast(options: ConnectOptions): Promise<Client> {
    for (;;) {
      try {
        return await connected(options)
      } catch (error) {
        if (!StreamBusError.is(error) || !error.retriable) throw error
      }
    }
  }

  it('loses and repeats nothing when sockets are cut at random bytes, delayed, half closed and frozen', async () => {
    const replay = `npm test -- ${thisFile}`
    await withSeedAsync(seedOfRun(), replay, async (random) => {
      const { port } = await brokerHere()
      const direct = await connected({ server: `127.0.0.1:${port}` })
      await direct.admin().createTopic({ name: 't', partitions: 3 })
      const up = await proxyTo(port, (connection) => planOfProducer(random, connection))
      const down = await proxyTo(port, (connection) => planOfConsumer(random, connection))
      const patience = { requestTimeoutMs: 400, connectTimeoutMs: 1000 }
      const reader = new Reader(await connectedAtLast({ server: down.address, ...patience }), 't', 3)
      const sender = await connectedAtLast({ server: up.address, ...patience })
      const isOver = () =>
        reader.isStopped || (up.connectionCount > faultyConnections && down.connectionCount > faultyConnections)
      const metadata = await produceNumbers(sender, 't', (count) => count >= 1000 && isOver(), 3, random)
      await reader.stopAfter(metadata.length)
      expectExactly(reader, metadata)
      expect(up.faultCount + down.faultCount, 'faults').to.be.greaterThan(4)
    })
  })

  it('goes on by itself with a broker that is killed, frozen and slow', async () => {
    const port = await freePort()
    const first = await brokerProcess(port)
    const proxy = await proxyTo(port)
    const admin = await connected({ server: first.server })
    await admin.admin().createTopic({ name: 't', partitions: 2 })
    const options = { server: proxy.address, requestTimeoutMs: 500, connectTimeoutMs: 500 }
    const client = await connectedAtLast(options)
    const reader = new Reader(await connectedAtLast(options), 't', 2)
    await withSeedAsync(seedOfRun(), `npm test -- ${thisFile}`, async (random) => {
      const metadata = produceNumbers(client, 't', (count) => count === 4000, 2, random)
      await until('records read', () => reader.count > 100)
      first.freeze()
      const connectionsBefore = proxy.connectionCount
      await until('both connect again', () => proxy.connectionCount >= connectionsBefore + 2)
      first.thaw()
      await until('more records read', () => reader.count > 200)
      await first.kill()
      await first.start()
      const all = await metadata
      await reader.stopAfter(4000)
      expectExactly(reader, all)
    })
  })

  it('waits for a slow answer instead of asking again', async () => {
    const { port } = await brokerHere()
    const proxy = await proxyTo(port, () => ({ delayMs: 100 }))
    const client = await connected({ server: proxy.address })
    await client.admin().createTopic({ name: 't', partitions: 1 })
    const producer = client.producer()
    const sent = await Promise.all(
      Array.from({ length: 50 }, (_, n) => producer.send({ topic: 't', value: String(n) })),
    )
    await producer.close()
    expect(sent.map(({ offset }) => offset)).to.deep.equal(Array.from({ length: 50 }, (_, n) => n))
    expect(proxy.connectionCount).to.equal(1)
  })

  it('says that the disk is full, and delivers once it is not', async () => {
    const port = await freePort()
    const full = await brokerHere({ port, diskReserveBytes: 2 ** 40 })
    const client = await connected({ server: `127.0.0.1:${port}` })
    await client.admin().createTopic({ name: 't', partitions: 1 })
    const impatient = client.producer({ deliveryTimeoutMs: 300 })
    const send = () => failureOf(impatient.send({ topic: 't', value: 'never' }))
    let error = await send()
    // On a busy machine the time may be over before the broker has answered at all.
    for (let left = 30; left > 0 && !/disk|reserve/i.test(error.message); left--) error = await send()
    expect(error).to.include({ name: 'REQUEST_TIMED_OUT', retriable: true })
    expect(error.message).to.match(/disk|reserve/i)
    expect(error.remedy).not.to.equal('')
    await impatient.close()
    const patient = client.producer()
    const sent = patient.send({ topic: 't', value: 'in the end' })
    await full.close()
    await brokerHere({ port })
    expect((await sent).offset).to.equal(0)
    await patient.close()
  })

  it('tells a consumer when another cluster answers at the address, and producers go on there', async () => {
    const port = await freePort()
    const first = await brokerHere({ port })
    const client = await connected({ server: `127.0.0.1:${port}` })
    const { clusterId } = client
    await client.admin().createTopic({ name: 't', partitions: 1 })
    const producer = client.producer()
    await producer.send({ topic: 't', value: 'first cluster' })
    const consumer = client.consumer({ topic: 't' })
    const batches = consumer[Symbol.asyncIterator]()
    await batches.next()
    await first.close()
    const second = await brokerHere({ port, dataFolder: join(folder, 'other') })
    const admin = await connected({ server: `127.0.0.1:${second.port}` })
    await admin.admin().createTopic({ name: 't', partitions: 1 })
    const error = await failureOf(batches.next())
    expect(error).to.include({ retriable: errorIsRetriable(error) })
    expect(error.name).to.be.oneOf(['UNKNOWN_TOPIC_ID', 'UNKNOWN_TOPIC_OR_PARTITION'])
    expect(error.remedy).not.to.equal('')
    expect((await producer.send({ topic: 't', value: 'second cluster' })).offset).to.equal(0)
    expect(client.clusterId).not.to.equal(clusterId)
    await producer.close()
  })
})

/** As its row says. */
function errorIsRetriable(error: StreamBusError): boolean {
  return new StreamBusError(error.name, '').retriable
}
