/**
 * Through a data socket, a client writes and reads what it would through its connection, however the socket ends.
 * Runs on: the test process, and a broker process for the power cut.
 */
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { text } from 'node:stream/consumers'
import { expect } from 'chai'
import { stateOf } from '#core/frontend/figures/connection-state.js'
import { workersIn } from '#src/broker/test-hooks.js'
import { findWorkers } from '#src/broker/worker-files.js'
import { connect } from '#src/client/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { seedOfRun, withSeedAsync } from '../../../bench/support/random.js'
import { cutPower, startBrokerProcess } from '../../support/broker-processes.js'
import { Authority } from '../../support/certificates.js'
import { KafkaFixture, metricAt } from '../../support/kafka-fixture.js'
import { BusyProducer, BusyReader, exits, hasProduceSockets, socketBatches } from '../../support/produce-sockets.js'
import { TcpProxy } from '../../support/tcp-proxy.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { until } from '../../support/until.js'

const seeded = (run) => () =>
  withSeedAsync(seedOfRun(), 'npm test -- test/slow/produce-sockets/data-sockets.test.ts', run)
const threads = { frontEnd: 'ws', networkThreads: 2, shards: 2, journalMemoryBytes: 16 << 20 }

describe('a client with a data socket', () => {
  if (!hasProduceSockets) return
  const cleanUps: (() => unknown)[] = []
  const start = async (options = {}) => {
    const fixture = await KafkaFixture.start({ ...threads, kafkaPort: -1, ...options })
    cleanUps.push(async () => {
      await fixture.broker.close()
      expect(fixture.logs.filter((line) => line.includes('report this bug'))).to.deep.equal([])
    })
    return fixture
  }
  const open = async (options) => {
    const client = await connect(options)
    cleanUps.push(() => client.close())
    return client
  }
  const keepBusy = async (writer, readerClient = writer, readerOptions = {}) => {
    await writer.admin().createTopic({ name: 'busy', partitions: 2 })
    const busy = new BusyProducer(writer, 'busy', 2, { compression: 'lz4' })
    const reader = new BusyReader(readerClient, 'busy', readerOptions)
    cleanUps.push(() => Promise.all([busy.stop(), reader.stop()]))
    return { busy, reader }
  }
  const isCarried = (reader: BusyReader, client) =>
    until('the subscriptions have moved', () => client.connection.produceSockets?.carriers.size === 2).then(() => {
      const { count } = reader
      return until('records arrive', () => reader.count > count + 20 || reader.problems.length > 0)
    })

  afterEach(async () => {
    while (cleanUps.length > 0) await cleanUps.pop()!()
  })

  it('writes and reads over TLS, and the broker still counts and shows it all', async () => {
    const [authority, folder] = [await Authority.make(), temporaryFolder()]
    const tls = { ca: authority.cert, ...(await authority.issue()) }
    for (const [name, pem] of Object.entries(tls)) writeFileSync(`${folder}/${name}`, pem, { mode: 0o600 })
    const files = { tlsCertificateFile: `${folder}/cert`, tlsKeyFile: `${folder}/key`, tlsClientCaFile: `${folder}/ca` }
    const { broker } = await start(files)
    const url = `https://127.0.0.1:${broker.port}/metrics`
    const metric = async (name: string) => {
      const all = await text(await new Promise((resolve) => get(url, { ...tls, agent: false }, resolve)))
      return Number(new RegExp(`\nstreambus_${name} (\\S+)`).exec(all)![1])
    }
    const client = await open({ server: broker.url, tls })
    const { busy, reader } = await keepBusy(client)
    await isCarried(reader, client)
    await until('batches take it too', async () => (await metric(socketBatches)) > 20)
    await reader.verify(busy)
    expect([await metric('data_sockets'), await metric('subscriptions')]).to.deep.equal([1, 2])
    const [session] = broker.parts.gateway.connections.all
    const shown = () => session.subscriptions.values().reduce((sum, { nextOffset }) => sum + nextOffset, 0)
    await until('main has the offsets', () => shown() === reader.count)
    await until('the load shows', async () => (await metric('network_thread_utilisation_ratio')) > 0)
    await until('main has counted the writes', () => session.traffic.writtenRecords === reader.count)
    expect(session.traffic.sentRecords).to.be.at.least(reader.count)
    await reader.stop()
    await until('no feed is left', async () => (await metric('subscriptions')) + (await metric('tail_feeds')) === 0)
    expect(await busy.verify(client)).to.equal(0)
  })

  const faults = {
    'is reset in a delivery': { cutAfterBytesDown: 650_000 },
    'ends in a delivery': { endAfterBytesDown: 420_000 },
    'is reset in the first Subscribe': { cutAfterBytesUp: 260 },
    'is slower than the connection': { delayMs: 60, endAfterBytesDown: 1_050_000 },
    'loses the first Subscribe': { freezeAfterBytesUp: 260 },
    'falls silent': { freezeAfterBytesDown: 300_000 },
  }
  for (const [what, plan] of Object.entries(faults)) {
    it(`skips and repeats no record when it ${what}`, async () => {
      const { broker } = await start()
      const proxy = await TcpProxy.start(broker.port, (number) => (number === 1 ? plan : {}))
      cleanUps.push(() => proxy.stop())
      const client = await open({ server: proxy.address, requestTimeoutMs: 2000 })
      const { busy, reader } = await keepBusy(await open(broker.url), client)
      await until('the fault has happened', () => proxy.faultCount > 0)
      if (what === 'falls silent') await busy.stop()
      else await until('another socket opens', () => proxy.connectionCount > 2).then(() => isCarried(reader, client))
      await reader.verify(busy)
    })
  }

  it('is listed as not reading while its socket is full', async () => {
    const { broker } = await start({ maxSendBufferBytes: 65_536 })
    const client = await open(broker.url)
    const { busy, reader } = await keepBusy(await open(broker.url), client, { creditBytes: 64 << 20 })
    await isCarried(reader, client)
    const { socket } = client.connection.produceSockets.data.socket
    const session = [...broker.parts.gateway.connections.all].find(({ subscriptions }) => subscriptions.size > 0)
    const state = () => stateOf(session, { highWatermarkOf: () => 1e9, rateOf: () => 1 }, performance.now()).state
    socket.pause()
    await until('it is listed so', () => state() === 'network')
    socket.resume()
    await reader.verify(busy)
    await until('that has passed', () => state() !== 'network')
  })

  it('continues when the network thread crashes', async () => {
    const workers = []
    const startWorker = (name, options) => {
      const worker = workersIn(findWorkers())(name, options)
      if (name === 'network') workers.push(worker)
      return worker
    }
    const fixture = await start({ testHooks: { startWorker } })
    const client = await open(fixture.broker.url)
    const { busy, reader } = await keepBusy(client)
    await isCarried(reader, client)
    await workers[0].terminate()
    await until('it is replaced', () => workers.length === 2)
    await isCarried(reader, client)
    await reader.verify(busy)
    expect(await busy.verify(client)).to.equal(0)
  })

  it('leaves no thread running if the broker stops while one starts', async () => {
    const timers = () => process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length
    const timerCount = timers()
    const ended: Promise<unknown>[] = []
    let closing: Promise<void> | undefined
    const startWorker = (name, options) => {
      const worker = workersIn(findWorkers())(name, options)
      if (name !== 'network') return worker
      ended.push(once(worker, 'exit'))
      closing ??= Promise.resolve().then(() => broker.close())
      return worker
    }
    const { broker, logs } = await start({ testHooks: { startWorker } })
    const client = await open(broker.url)
    await client.admin().createTopic({ name: 'busy', partitions: 1 })
    const busy = new BusyProducer(client, 'busy', 1, { compression: 'lz4', deliveryTimeoutMs: 1000 })
    await until('the broker stops', () => closing !== undefined)
    await closing
    await busy.stop()
    await Promise.all(ended)
    await client.close()
    // Mocha adds one for the test.
    await until('no timer is left', () => timers() <= timerCount + 1, 5000)
    expect([ended.length, ...logs.filter((line) => line.includes('network thread'))]).to.deep.equal([1])
  })

  it(
    'seeks and pauses while its subscriptions move',
    seeded(async (random) => {
      const client = await open((await start()).broker.url)
      const { busy, reader } = await keepBusy(client)
      for (let round = 0; round < 4; round++) {
        await isCarried(reader, client)
        const partition = random.below(2)
        reader.consumer.pause([partition])
        const offset = random.below(reader.nextOffsets[partition])
        await reader.consumer.seek(partition, offset)
        reader.nextOffsets[partition] = offset
        reader.consumer.resume([partition])
      }
      await reader.verify(busy)
    }),
  )

  it('commits and aborts transactions', async () => {
    const fixture = await start()
    const client = await open(fixture.broker.url)
    await client.admin().createTopic({ name: 'busy', partitions: 2 })
    const producer = client.producer({ transactionalId: 'one' })
    const committed: string[] = []
    let round = 0
    await until('many batches took the socket', async () => {
      const keys = [0, 1, 2, 3].map((index) => `${round}.${index}`)
      const isAborted = ++round % 3 === 0
      const records = keys.map((key, index) => ({ topic: 'busy', partition: index % 2, key, value: Buffer.alloc(1e5) }))
      const work = async (transaction) => {
        await transaction.sendBatch(records)
        if (isAborted) throw new Error('aborted')
      }
      await producer.transaction(work).then(
        () => committed.push(...keys),
        ({ message }) => expect(message).to.equal('aborted'),
      )
      return (await fixture.metric(socketBatches)) > 30
    })
    const stored: string[] = []
    for await (const { key } of client.consumer({ topic: 'busy', from: 'earliest', untilEnd: true }).records())
      stored.push(String(key))
    expect(stored.sort()).to.deep.equal(committed.sort())
    expect(await fixture.metric(exits('refused'))).to.equal(0)
  })

  it('stores a batch that unpacks to much through its connection', async () => {
    const fixture = await start()
    const client = await open(fixture.broker.url)
    const { busy, reader } = await keepBusy(client)
    await until('batches take the socket', async () => (await fixture.metric(socketBatches)) > 5)
    await reader.verify(busy)
    const { offset } = await busy.producer.send({ topic: 'busy', partition: 0, value: Buffer.alloc(12 << 20) })
    expect(offset).to.equal(busy.acknowledged[0].length)
    await until('the socket has refused it', async () => (await fixture.metric(exits('refused'))) === 1, 5000)
  })

  const rules = [
    ['cleanup.policy', 'compact'],
    ['schema.validation', 'id'],
  ]
  for (const [name, value] of rules) {
    it(`gets the error of a compressed batch that breaks a new ${name}`, async () => {
      const fixture = await start()
      const client = await open(fixture.broker.url)
      const { busy, reader } = await keepBusy(client)
      await until('batches take the socket', async () => (await fixture.metric(socketBatches)) > 5)
      await reader.verify(busy)
      await reader.stop()
      await client.admin().alterTopicConfig('busy', { [name]: value })
      const error = await busy.producer.send({ topic: 'busy', value: 'x'.repeat(5000) }).catch((thrown) => thrown)
      expect(error.name).to.equal('INVALID_RECORD')
      expect(error).not.to.have.property('mayBeStored')
      expect(await busy.verify(client)).to.equal(0)
    })
  }

  it(
    'loses and repeats nothing in a power cut and a restart',
    seeded(async (random) => {
      const port = await freePort()
      const options = { ...threads, networkThreads: 4, dataFolder: `${temporaryFolder()}/data`, port }
      const served = (count: number) => until('it is used', async () => (await metricAt(port, socketBatches)) > count)
      let broker = await startBrokerProcess(options, { powerCuts: 'synced' })
      cleanUps.push(() => broker.kill())
      const client = await open(`127.0.0.1:${port}`)
      const { busy, reader } = await keepBusy(client)
      await served(random.between(1, 80))
      await cutPower([broker], random)
      broker = await startBrokerProcess(options)
      await served(0)
      await broker.stop()
      await broker.start()
      await reader.verify(busy)
      expect(await busy.verify(client)).to.equal(0)
    }),
  )
})
