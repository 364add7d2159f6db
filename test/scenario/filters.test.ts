/**
 * Consumers with a filter: the broker looks through the records, in a thread of its own, and sends only what matches.
 * Runs on: the test process, with a broker in it. Touches: a temporary data folder.
 */
import { expect } from 'chai'
import type { Worker } from 'node:worker_threads'
import { WebSocket } from 'ws'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type TestHooks, workersIn } from '#src/broker/test-hooks.js'
import { findWorkers } from '#src/broker/worker-files.js'
import { type Client, connect, type ConsumerOptions, StreamBusError } from '#src/client/index.js'
import { TcpProxy } from '../support/tcp-proxy.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const countries = ['DE', 'FR', 'US', 'IT']

describe('a consumer with a filter', () => {
  const dataFolder = temporaryFolder()
  let broker: Broker
  let client: Client
  const filterWorkers: Worker[] = []

  const startWorker: TestHooks['startWorker'] = (name, options) => {
    const worker = workersIn(findWorkers())(name, options)
    if (name === 'filter') filterWorkers.push(worker as Worker)
    return worker
  }

  async function start(): Promise<void> {
    const memory = { journalMemoryBytes: 4 << 20, volatileMemoryBytes: 2 << 20, pinShards: false }
    broker = await startBroker({ dataFolder, port: 0, shards: 2, ...memory, testHooks: { startWorker } as TestHooks })
    client = await connect({ server: `127.0.0.1:${broker.port}` })
  }

  async function stop(): Promise<void> {
    await client.close()
    await broker.close()
  }

  before(async () => {
    await start()
    await client.admin().createTopic({ name: 'orders', partitions: 3 })
    await produce('orders', 0, 4000)
    // These are in segments only, and the others in memory.
    await stop()
    await start()
    await produce('orders', 4000, 2000)
  })

  after(() => stop())

  /** Records with `id` from `from` on, in batches of some hundred. */
  async function produce(topic: string, from: number, count: number, compression?: 'gzip'): Promise<void> {
    const producer = client.producer({ compression })
    const sent: Promise<unknown>[] = []
    for (let id = from; id < from + count; id++) {
      const value = JSON.stringify({ id, country: countries[id % 4], total: id % 100 })
      sent.push(producer.send({ topic, key: `customer-${id}`, value }))
    }
    await Promise.all(sent)
    await producer.close()
  }

  async function idsOf(options: ConsumerOptions, from = client): Promise<number[]> {
    const ids: number[] = []
    for await (const record of from.consumer({ untilEnd: true, ...options }).records()) {
      ids.push((record.json() as { id: number }).id)
    }
    return ids.sort((one, other) => one - other)
  }

  const idsWhere = (count: number, matches: (id: number) => boolean): number[] =>
    Array.from({ length: count }, (_, id) => id).filter(matches)

  it('gets the records that match, and no others', async () => {
    const expected = idsWhere(6000, (id) => id % 4 === 0 && id % 100 > 90)
    expect(await idsOf({ topic: 'orders', filter: 'value.country == "DE" && value.total > 90' })).to.deep.equal(
      expected,
    )
    expect(await idsOf({ topic: 'orders', filter: 'CUSTOMER-4711' })).to.deep.equal([4711])
    expect(await idsOf({ topic: 'orders', filter: '' })).to.have.lengthOf(6000)
  })

  it('knows how far the broker has looked, though nothing was found', async () => {
    const consumer = client.consumer({ topic: 'orders', filter: 'no such word', untilEnd: true })
    for await (const _ of consumer) expect.fail('nothing matches')
    expect(consumer.progress()).to.deep.equal({ scanned: 6000, total: 6000 })
    const ends = Object.values(consumer.positions())
    expect(ends.reduce((sum, position) => sum + position, 0)).to.equal(6000)
  })

  it('reads compressed topics, and what arrives later', async () => {
    await client.admin().createTopic({ name: 'packed', partitions: 1 })
    await produce('packed', 0, 100, 'gzip')
    const consumer = client.consumer({ topic: 'packed', filter: 'value.total == 7 || value.id == 150' })
    const records = consumer.records()
    expect((await records.next()).value?.offset).to.equal(7)
    await produce('packed', 100, 100, 'gzip')
    expect((await records.next()).value?.offset).to.equal(107)
    expect((await records.next()).value?.offset).to.equal(150)
    await consumer.close()
  })

  it('is told what is wrong with its filter', async () => {
    const error = await idsOf({ topic: 'orders', filter: 'value.total = 5 && true' }).catch((thrown: unknown) => thrown)
    expect(StreamBusError.is(error) && error.name).to.equal('INVALID_FILTER')
    expect((error as Error).message).to.contain('at character 13: use == to compare')
    const long = await idsOf({ topic: 'orders', filter: 'x'.repeat(2001) }).catch((thrown: unknown) => thrown)
    expect((long as Error).message).to.contain('2001 characters; expected at most 2000')
  })

  it('is there on the JSON protocol, too', async () => {
    const ws = new WebSocket(`ws://127.0.0.1:${broker.port}`, 'streambus.json.v1')
    const delivered = new Promise<{ records: { value: { id: number } }[] }>((resolve, reject) => {
      ws.once('error', reject)
      ws.on('message', (data: Buffer) => {
        const message = JSON.parse(data.toString())
        if (message.error !== undefined) reject(new Error(message.error.message))
        if (message.op === 'delivery') resolve(message)
      })
    })
    const request = {
      op: 'subscribeFiltered',
      topic: 'packed',
      partition: 0,
      from: 'earliest',
      filter: 'value.id == 42',
    }
    ws.once('open', () => ws.send(JSON.stringify(request)))
    const { records } = await delivered
    expect(records.map(({ value }) => value.id)).to.deep.equal([42])
    ws.terminate()
  })

  it('goes on exactly where it was after lost connections', async () => {
    const proxy = await TcpProxy.start(broker.port)
    const other = await connect({ server: proxy.address })
    const consumer = other.consumer({
      topic: 'orders',
      filter: 'value.total < 50',
      untilEnd: true,
      creditBytes: 10_000,
    })
    const ids: number[] = []
    for await (const record of consumer.records()) {
      ids.push((record.json() as { id: number }).id)
      if (ids.length % 1000 === 500) proxy.cutAll()
    }
    expect(ids.sort((one, other) => one - other)).to.deep.equal(idsWhere(6000, (id) => id % 100 < 50))
    await other.close()
    await proxy.stop()
  })

  it('goes on when the thread of the filters ends', async () => {
    const consumer = client.consumer({
      topic: 'orders',
      filter: 'value.total < 50',
      untilEnd: true,
      creditBytes: 10_000,
    })
    const ids: number[] = []
    for await (const record of consumer.records()) {
      ids.push((record.json() as { id: number }).id)
      if (ids.length === 500) await filterWorkers.at(-1)!.terminate()
    }
    expect(ids.sort((one, other) => one - other)).to.deep.equal(idsWhere(6000, (id) => id % 100 < 50))
  })
})
