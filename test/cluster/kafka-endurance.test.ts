/**
 * The Kafka listener under hostile clients, and when its thread fails.
 * Runs on: the test process.
 */
import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { type TestHooks, workersIn } from '#src/broker/test-hooks.js'
import { findWorkers } from '#src/broker/worker-files.js'
import { until } from '../support/cluster-fixture.js'
import { byName, fetchRequest, type KafkaClient, produceRequest, requestFrame } from '../support/kafka-client.js'
import { batchOf, KafkaFixture, valuesOf } from '../support/kafka-fixture.js'

const MiB = 1 << 20

/** The real worker, which also runs the code that the test sends to its standard input. */
const obedient = `
  process.stdin.on('data', (code) => { eval(String(code)) })
  import(${JSON.stringify(pathToFileURL(`${findWorkers()}/kafka.js`))})`

describe('the Kafka listener', () => {
  let fixture: KafkaFixture
  let client: KafkaClient
  let thread: Worker
  let check: () => void
  const testHooks: TestHooks = {
    startWorker: (name, options) =>
      name === 'kafka'
        ? (thread = new Worker(obedient, { ...options, eval: true, stdin: true }))
        : workersIn(findWorkers())(name, options),
    everyKafkaCheck(_intervalMs, task) {
      check = task
      return () => undefined
    },
  }
  const several = (count: number) => Promise.all(Array.from({ length: count }, () => fixture.connect()))
  const isEmpty = async () =>
    (await fixture.metric('kafka_connections')) === 1 && (await fixture.metric('kafka_buffer_bytes')) === 0

  before(async () => {
    const limits = { maxKafkaBufferBytes: 16 * MiB, maxInFlightBytes: MiB, requestRingBytes: MiB, maxConnections: 300 }
    fixture = await KafkaFixture.start({ ...limits, maxKafkaRequestBytes: 4 * MiB, testHooks })
    client = await fixture.connect()
  })
  after(() => fixture.broker.close())

  it('stores nothing of a request that is cut at any byte', async () => {
    await client.createTopic('cut')
    const frame = requestFrame('Produce', produceRequest('cut', batchOf(['whole'])), byName)
    for (let length = 0; length < frame.length; length++) {
      const { socket, closed } = await fixture.connect()
      socket.write(frame.subarray(0, length), () => (length % 2 === 0 ? socket.end() : socket.resetAndDestroy()))
      await closed
    }
    await client.exchange(frame)
    expect((await client.fetch('cut', [0])).flatMap(valuesOf)).to.deep.equal(['whole'])
  })

  it('closes a connection that announces too many bytes or elements', async () => {
    const announcing = (key: number, length: number) =>
      Buffer.from(`${length.toString(16).padStart(8, '0')}000${key}`, 'hex')
    const frames = [
      Buffer.from('POST / HTTP/1.1\r\n'),
      announcing(0, 2 ** 32 - 1),
      announcing(0, 4 * MiB + 1),
      announcing(3, fixedLimits.kafkaRequestBytes + 1),
      requestFrame('DeleteTopics', { topicNames: Array<string>(fixedLimits.kafkaRequestElements + 1).fill('') }, 5),
    ]
    for (const frame of frames) expect(await (await fixture.connect()).exchange(frame)).to.equal(undefined)
  })

  it('slows down a flood, and neither refuses nor reorders a batch', async () => {
    await client.createTopic('flood', 8)
    const batch = batchOf(['x'.repeat(100_000)])
    const offsets = [...Array(60).keys()]
    await Promise.all(
      (await several(8)).map(async (producer, partition) => {
        const answers = await Promise.all(offsets.map(() => producer.produce('flood', batch, partition)))
        expect(answers.map(({ baseOffset }) => baseOffset)).to.deep.equal(offsets)
        producer.close()
      }),
    )
  })

  it("holds little for a client that doesn't read, and sends it intact records later", async () => {
    const slow = await fixture.connect()
    slow.socket.pause()
    const fetches = Array.from({ length: 40 }, () => slow.fetch('flood', [0]))
    await until('its socket is full', async () => (await fixture.metric('kafka_buffer_bytes')) > 100_000)
    for (let round = 0; round < 10; round++) await client.ask('Fetch', fetchRequest('flood', [20]), byName)
    expect(await fixture.metric('kafka_buffer_bytes')).to.be.below(3 * MiB)
    slow.socket.resume()
    for (const [fetched] of await Promise.all(fetches)) {
      expect(valuesOf(fetched)).not.to.have.length(0)
      expect(fetched!.records![7], 'the base offset').to.equal(0)
    }
    slow.close()
  })

  it('closes the connections that hoard memory, and serves the others', async () => {
    const unfinished = requestFrame('Produce', produceRequest('cut', new Uint8Array(3 * MiB)), byName).subarray(0, -1)
    const waiting = client.fetch('cut', [1], { maxWaitMs: 30_000 })
    const [producer, ...hoarders] = await several(13)
    for (const { socket } of hoarders) socket.write(unfinished)
    await until('no more are left than fit', () => hoarders.filter(({ socket }) => !socket.destroyed).length <= 5)
    await producer!.produce('cut', batchOf(['served']))
    expect((await waiting).flatMap(valuesOf)).to.deep.equal(['served'])
    for (const one of [producer!, ...hoarders]) one.close()
    await until('all memory is free', isEmpty)
  })

  it('wakes hundreds of consumers at once, though all that they ask for would not fit', async () => {
    const all = await several(290)
    const fetches = Promise.all(all.map((one) => one.fetch('cut', [2], { maxWaitMs: 30_000 })))
    await until('they wait', async () => (await fixture.metric('kafka_buffer_bytes')) > 290 * 768)
    await client.produce('cut', batchOf(['news']))
    expect((await fetches).flat().flatMap(valuesOf)).to.have.length(290)
    for (const one of all) one.close()
    await until('all memory is free', isEmpty)
  })

  it('turns away connections beyond maxConnections, and forgets fetches whose client left', async () => {
    const all = await several(305)
    for (const one of all) one.fetch('cut', [3], { maxWaitMs: 30_000 }).catch(() => undefined)
    await until('six are closed', () => all.filter(({ socket }) => socket.destroyed).length === 6)
    for (const one of all) one.close()
    await until('all memory is free', isEmpty, 20_000)
  })

  it('closes stalled connections, and later idle ones', async () => {
    const skip = (ms: number) =>
      thread.stdin!.write(`{const now = performance.now.bind(performance); performance.now = () => now() + ${ms}}`)
    const stalled = await fixture.connect()
    await stalled.exchange(Buffer.concat([requestFrame('ApiVersions', {}), Buffer.alloc(1)]))
    await client.ask('ApiVersions')
    skip(fixture.broker.config.idleTimeoutMs)
    await stalled.closed
    await client.ask('ApiVersions')
    await until('it is counted', async () => (await fixture.metric('kafka_disconnects_total{reason="timeout"}')) === 1)
    skip(fixedLimits.kafkaIdleMs)
    await client.closed
  })

  for (const [fate, code] of [
    ['crashes', 'throw new Error("on purpose")'],
    ['hangs', 'for (;;);'],
  ] as const) {
    it(`gets a new thread on the same port when the old one ${fate}`, async () => {
      const ended = new Promise((resolve) => thread.once('exit', resolve))
      thread.stdin!.write(code)
      await fixture.metric('kafka_restarts_total')
      if (fate === 'hangs') for (let second = 0; second < fixedLimits.stuckThreadSeconds; second++) check()
      await ended
      check()
      await until('it listens', () =>
        fixture.connect().then(
          (one) => (client = one),
          () => false,
        ),
      )
      const { baseOffset } = await client.produce('cut', batchOf([fate]))
      expect((await client.fetch('cut', [baseOffset])).flatMap(valuesOf)).to.deep.equal([fate])
      expect((await client.fetch('cut', [0])).flatMap(valuesOf)).to.include('whole')
    })
  }

  it('acknowledges all that it has stored before the broker stops', async () => {
    const options = { temporary: false, dataFolder: `${fixture.broker.dataFolder}/second-broker` }
    const first = await KafkaFixture.start(options)
    const producer = await first.connect()
    await producer.createTopic('last')
    const batch = batchOf(['x'])
    const sent = Array.from({ length: 2000 }, () => producer.produce('last', batch).catch(() => undefined))
    await sent[0]
    await first.broker.close()
    const second = await KafkaFixture.start(options)
    const { offset } = await (await second.connect()).offsetAt('last', -1)
    await second.broker.close()
    expect((await Promise.all(sent)).filter((answer) => answer?.errorCode === 0)).to.have.length(offset)
  })

  it('names the setting when its port is taken', async () => {
    const kafkaPort = Number(fixture.broker.kafkaAddress.split(':')[1])
    const message = await KafkaFixture.start({ kafkaPort }).catch((error: Error) => error.message)
    expect(message).to.match(/^kafkaPort is \d+, but .* is already in use$/)
  })
})
