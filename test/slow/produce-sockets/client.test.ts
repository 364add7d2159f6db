/**
 * The client's records are stored once and in order, however its produce sockets open, fail and end.
 * Runs on: the test process, and a broker process for the power cuts.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { tmpdir } from 'node:os'
import { text } from 'node:stream/consumers'
import { expect } from 'chai'
import { connect } from '#src/client/index.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { seedOfRun, withSeedAsync } from '../../../bench/support/random.js'
import { cutPower, startBrokerProcess } from '../../support/broker-processes.js'
import { Authority } from '../../support/certificates.js'
import { KafkaFixture, metricAt } from '../../support/kafka-fixture.js'
import {
  BusyProducer,
  exits,
  hasProduceSockets,
  openByHand,
  socketBatches,
  withOffer,
} from '../../support/produce-sockets.js'
import { TcpProxy } from '../../support/tcp-proxy.js'
import { until } from '../../support/until.js'

const seeded = (run) => () => withSeedAsync(seedOfRun(), 'npm test -- test/slow/produce-sockets/client.test.ts', run)

describe('a client with produce sockets', () => {
  if (!hasProduceSockets) return
  let folder: string
  const cleanUps: (() => unknown)[] = []
  const start = async (options = {}) => {
    const fixture = await KafkaFixture.start({ frontEnd: 'ws', kafkaPort: -1, ...options })
    cleanUps.push(() => fixture.broker.close())
    return fixture
  }
  const keepBusy = async (options, partitions = 1, producerOptions = {}) => {
    const client = await connect(options)
    await client.admin().createTopic({ name: 'busy', partitions })
    const busy = new BusyProducer(client, 'busy', partitions, producerOptions)
    cleanUps.push(() => busy.stop().then(() => client.close()))
    return { client, busy }
  }
  const rises = async (fixture: KafkaFixture, name: string) => {
    const before = await fixture.metric(name)
    await until(`${name} rises`, async () => (await fixture.metric(name)) > before)
  }
  const expectAllStored = async ({ client, busy }) =>
    expect([await busy.verify(client), ...busy.errors]).to.deep.equal([0])

  beforeEach(() => void (folder = mkdtempSync(`${tmpdir()}/streambus-produce-sockets-`)))
  afterEach(async () => {
    while (cleanUps.length > 0) await cleanUps.pop()!()
    rmSync(folder, { recursive: true })
  })

  it('has one for each shard, with certificates on both sides', async () => {
    const authority = await Authority.make()
    const tls = { ca: authority.cert, ...(await authority.issue()) }
    for (const [name, pem] of Object.entries(tls)) writeFileSync(`${folder}/${name}`, pem, { mode: 0o600 })
    const files = { tlsCertificateFile: `${folder}/cert`, tlsKeyFile: `${folder}/key`, tlsClientCaFile: `${folder}/ca` }
    const { broker } = await start({ ...files, shards: 4, journalMemoryBytes: 32 << 20 })
    const metrics = async () =>
      text(
        await new Promise((resolve) =>
          get(`https://127.0.0.1:${broker.port}/metrics`, { ...tls, agent: false }, resolve),
        ),
      )
    const writing = await keepBusy({ server: broker.url, tls }, 4)
    await until('four are in use', async () =>
      /produce_sockets 4\n.*socket_batches_total \d\d\d/s.test(await metrics()),
    )
    await expectAllStored(writing)
    // While an offer is open, the broker looks into the other connections from this address too.
    const { client } = await withOffer({ server: broker.url, tls }, 'busy')
    cleanUps.push(() => client.close())
    expect(await metrics()).to.include('streambus_produce_sockets')
  })

  const faults = {
    'is reset in the handshake': { cutAfterBytesDown: 20 },
    'is reset in a batch': { cutAfterBytesUp: 650_000 },
    'ends in an answer': { endAfterBytesDown: 300 },
    'is slower than the connection': { delayMs: 60, endAfterBytesUp: 1_050_000 },
    'falls silent': { freezeAfterBytesDown: 300 },
  }
  for (const [what, plan] of Object.entries(faults)) {
    it(`loses and repeats nothing when one ${what}`, async () => {
      const fixture = await start()
      const proxy = await TcpProxy.start(fixture.broker.port, (number) => (number === 1 ? plan : {}))
      cleanUps.push(() => proxy.stop())
      const timeout = 'freezeAfterBytesDown' in plan ? { requestTimeoutMs: 2000 } : {}
      const writing = await keepBusy({ server: proxy.address, ...timeout })
      await until('the fault has happened', () => proxy.faultCount > 0 && proxy.connectionCount > 2)
      await rises(fixture, socketBatches)
      await expectAllStored(writing)
    })
  }

  it('gets another for a new topic', async () => {
    const fixture = await start()
    const { client, busy } = await keepBusy(fixture.broker.url, 1, { onRetry: () => busy.errors.add('retry') })
    await rises(fixture, socketBatches)
    await client.admin().createTopic({ name: 'later', partitions: 1 })
    const later = new BusyProducer(client, 'later')
    cleanUps.push(() => later.stop())
    await rises(fixture, exits('changed'))
    await expectAllStored({ client, busy })
    await rises(fixture, socketBatches)
    await expectAllStored({ client, busy: later })
  })

  it("doesn't keep a broker from stopping while a socket is quiet", async () => {
    const { broker } = await start()
    const admin = await connect(broker.url)
    await admin.admin().createTopic({ name: 'busy' })
    await admin.close()
    const { client, offer } = await withOffer({ server: broker.url }, 'busy')
    const { socket } = await openByHand(broker.port, offer)
    cleanUps.push(
      () => socket.destroy(),
      () => client.close(),
    )
    // This client wouldn't answer the shard's end of the socket either.
    socket.allowHalfOpen = true
    let isStopped = false
    void broker.close().then(() => (isStopped = true))
    await until('the broker has stopped', () => isStopped)
    await until('the socket has ended', () => socket.readableEnded)
  })

  it('sends to one shard while the socket to another is full', async () => {
    const fixture = await start({ shards: 2, journalMemoryBytes: 16 << 20, maxInFlightBytesPerConnection: 1 << 20 })
    const proxy = await TcpProxy.start(fixture.broker.port, (number) => (number === 1 ? faults['falls silent'] : {}))
    cleanUps.push(() => proxy.stop())
    const { client, busy } = await keepBusy({ server: proxy.address, requestTimeoutMs: 600_000 })
    cleanUps.push(() => proxy.cutAll())
    await client.admin().createTopic({ name: 'other' })
    await busy.producer.send({ topic: 'other', value: 'first' })
    await until('the socket is silent', () => proxy.faultCount > 0 && client.connection.isWaiting)
    for (let count = 0; count < 2; count++) busy.producer.write({ topic: 'busy', value: Buffer.alloc(1_000_000) })
    expect((await busy.producer.send({ topic: 'other', value: 'second' })).offset).to.equal(1)
    expect(await fixture.metric(exits('idle')), 'it waited until the broker gave up on the socket').to.equal(0)
  })

  it('gets none for batches that it could not repeat', async () => {
    const fixture = await start()
    await keepBusy(fixture.broker.url, 1, { idempotent: false })
    await rises(fixture, exits('batch'))
    expect(await fixture.metric(socketBatches)).to.equal(0)
  })

  it(
    'gets the same answers and stores the same records as without them',
    seeded(async (random) => {
      const timestampMs = Date.now()
      const records = Array.from({ length: 300 }, (_, index) => {
        const odd =
          index > 50 && index % 40 === 0 && random.pick([{ value: 'x'.repeat(300_000) }, { timestampMs: 4e12 }])
        return {
          topic: 'busy',
          partition: 1,
          key: `${index}`,
          value: random.hex(random.below(3000)),
          timestampMs,
          ...odd,
        }
      })
      const run = async (produceLane: boolean) => {
        const fixture = await start({ produceLane })
        const client = await connect(fixture.broker.url)
        const configs = { 'max.message.bytes': 200_000, 'message.timestamp.after.max.ms': 3_600_000 }
        await client.admin().createTopic({ name: 'busy', partitions: 2, configs })
        const busy = new BusyProducer(client, 'busy')
        cleanUps.push(() => busy.stop().then(() => client.close()))
        if (produceLane) await rises(fixture, socketBatches)
        const sent = records.map((record) =>
          busy.producer.send(record).then(
            ({ offset }) => offset,
            ({ name }) => name,
          ),
        )
        const answers = await Promise.all(sent)
        if (produceLane) await until('a refusal has ended it', () => fixture.metric(exits('refused')).then(Boolean))
        const stored: string[] = []
        for await (const one of client
          .consumer({ topic: 'busy', partitions: [1], from: 'earliest', untilEnd: true })
          .records()) {
          stored.push([one.offset, one.timestampMs, one.key, one.value].join())
        }
        return { answers, stored }
      }
      const without = await run(false)
      expect(without.stored).to.have.length(294)
      expect(await run(true)).to.deep.equal(without)
    }),
  )

  it(
    'loses and repeats nothing in a power cut while the shard reads during its syncs',
    seeded(async (random) => {
      const [dataFolder, port] = [`${folder}/data`, await freePort()]
      const options = { dataFolder, port, frontEnd: 'ws', shards: 1, journalMemoryBytes: 8 << 20 }
      let broker = await startBrokerProcess(options, { powerCuts: 'synced' })
      cleanUps.push(() => broker.kill())
      const writing = await keepBusy(`127.0.0.1:${port}`, 1, { batchBytes: 1_000_000 })
      await until('the shard reads', async () => (await metricAt(port, socketBatches)) > 0)
      writing.busy.flood()
      const bypassed = () => metricAt(port, 'commits_bypassing_journal_total{shard="0"}')
      const count = (await bypassed()) + random.between(5, 20)
      await until('the bypass runs', async () => (await bypassed()) > count)
      await broker.kill()
      void writing.busy.stop()
      await cutPower([broker], random)
      broker = await startBrokerProcess(options)
      await expectAllStored(writing)
    }),
  )

  for (const shards of [1, 4]) {
    it(
      `loses and repeats nothing in a power cut and a restart, with ${shards} shards`,
      seeded(async (random) => {
        const [dataFolder, port] = [`${folder}/data`, await freePort()]
        const options = { dataFolder, port, frontEnd: 'ws', shards, journalMemoryBytes: 16 << 20 }
        const served = (count: number) =>
          until('shards have read', async () => (await metricAt(port, socketBatches)) > count)
        let broker = await startBrokerProcess(options, { powerCuts: 'synced' })
        cleanUps.push(() => broker.kill())
        const writing = await keepBusy(`127.0.0.1:${port}`, 2)
        await served(random.between(1, 80))
        await cutPower([broker], random)
        broker = await startBrokerProcess(options)
        await served(0)
        await broker.stop()
        await broker.start()
        await expectAllStored(writing)
      }),
    )
  }
})
