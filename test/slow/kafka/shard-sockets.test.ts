/**
 * A connection that a shard reads keeps its order, its limits and its rights.
 * Runs on: the test process.
 */
import { writeFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { expect } from 'chai'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { everyAcl } from '#core/frontend/access/kafka-acls.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { workersIn } from '#src/broker/test-hooks.js'
import { findWorkers } from '#src/broker/worker-files.js'
import { addAcls, loggedIn, quotaEntry, rootToken, withRoot } from '../../support/kafka-access.js'
import { byName, framed, type KafkaClient, produceRequest, requestFrame } from '../../support/kafka-client.js'
import { batchOf, KafkaFixture, valuesOf } from '../../support/kafka-fixture.js'
import { burst, hasLoans, lentSockets, moveToShard, onShards } from '../../support/kafka-lane.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { until } from '../../support/until.js'

/** The real shard, which stops between two turns while the test wants it to: 1 asks for that, and 2 confirms it. */
const stalling = `
  const { stall } = require('node:worker_threads').workerData
  setInterval(() => Atomics.compareExchange(stall, 0, 1, 2) === 1 && Atomics.wait(stall, 0, 2), 5).unref()
  import(${JSON.stringify(pathToFileURL(`${findWorkers()}/shard.js`))})`

describe("a Kafka producer's socket on a shard", () => {
  if (!hasLoans) return
  const { token, tokenHash } = createToken()
  const app = { name: 'app', roles: ['produce'], topics: ['*'], tokenHash: `sha256:${tokenHash}` }
  let folder: string
  let fixture: KafkaFixture
  let root: KafkaClient
  let client: KafkaClient
  const kafkaThreads = []
  const stalls = [0, 1].map(() => new Int32Array(new SharedArrayBuffer(4)))
  let topicCount = 0
  let topic: string
  let producerId: number
  const writeTokens = (...more: object[]) =>
    writeFileSync(`${folder}/tokens`, JSON.stringify([...JSON.parse(withRoot.tokenEntries), ...more]), { mode: 0o600 })
  const allAreBack = () => until('no socket is lent', async () => (await fixture.metric(lentSockets)) === 0)
  const send = (batch = batchOf(['x'])) => client.produce(topic, batch, 1)
  const errorOf = async (batch?: Uint8Array) => errorNameOf((await send(batch)).errorCode)
  const connect = () => loggedIn(fixture.broker.kafkaAddress, 'app', token)

  before(async () => {
    folder = temporaryFolder()
    writeTokens(app)
    const startWorker = (name, options) => {
      if (name === 'shard') {
        const workerData = { ...options.workerData, stall: stalls[options.workerData.shard] }
        return new Worker(stalling, { ...options, workerData, eval: true })
      }
      const worker = workersIn(findWorkers())(name, options)
      if (name === 'kafka') kafkaThreads.push(worker)
      return worker
    }
    const sizes = { shards: 2, journalMemoryBytes: 16 << 20, maxSocketsPerShard: 2 }
    fixture = await KafkaFixture.start({ ...sizes, tokensFile: `${folder}/tokens`, testHooks: { startWorker } })
    fixture.token = rootToken
  })
  beforeEach(async () => {
    await allAreBack()
    root = await until(() => loggedIn(fixture.broker.kafkaAddress).catch(() => false))
    producerId = (await root.ask('InitProducerId', { transactionalId: null })).producerId
    await root.createTopic((topic = `t${++topicCount}`), 2)
    client = await until(() => connect().catch(() => false))
    await moveToShard(fixture, client, topic)
  })
  afterEach(() => {
    client.close()
    root.close()
    expect(fixture.logs.filter((line) => line.includes('report this bug'))).to.deep.equal([])
  })
  after(() => fixture.broker.close())

  it('answers other requests in their order, and moves again', async () => {
    const [first, described, second] = await Promise.all([send(), client.describe(topic), send()])
    expect([first.baseOffset, described.name, second.baseOffset]).to.deep.equal([0, topic, 1])
    await allAreBack()
    await moveToShard(fixture, client, topic)
    expect((await send()).baseOffset).to.equal(2)
  })

  it('comes back with half a request when the client pauses', async () => {
    const frame = requestFrame('Produce', produceRequest(topic, batchOf(['halves']), 1), byName)
    client.socket.write(frame.subarray(0, 50))
    await allAreBack()
    await client.exchange(frame.subarray(50))
    expect(valuesOf((await root.fetch(topic, [0, 0]))[1])).to.deep.equal(['halves'])
  })

  it('keeps the order of more than the rings and the journal hold', async () => {
    const batch = batchOf(['x'.repeat(900_000)])
    const offsets = [...Array(40).keys()]
    expect((await Promise.all(offsets.map(() => send(batch)))).map(({ baseOffset }) => baseOffset)).to.deep.equal(
      offsets,
    )
  })

  it("doesn't let a batch pass a first one that must be sent again", async () => {
    const at = (baseSequence: number) => batchOf(['x'], { producerId, producerEpoch: 0, baseSequence })
    const errors = [await errorOf(at(3).fill(1, -1)), await errorOf(at(4)), await errorOf(at(3))]
    expect(errors).to.deep.equal(['CORRUPT_MESSAGE', 'OUT_OF_ORDER_SEQUENCE_NUMBER', 'NONE'])
  })

  it("doesn't store what its client gave up on while the shard stalled", async () => {
    const stall = stalls[fixture.broker.image().topicByName(topic)!.partitions[0].partitionId % 2]
    const witness = await connect()
    const resume = () => {
      witness.close()
      Atomics.store(stall, 0, 0)
      Atomics.notify(stall, 0)
    }
    Atomics.store(stall, 0, 1)
    try {
      await until('the shard stalls', () => {
        // A shard that has returned the socket meanwhile runs its timers only after work.
        witness.offsetAt(topic, -1).catch(() => undefined)
        return Atomics.load(stall, 0) === 2
      })
      client.socket.end(requestFrame('Produce', produceRequest(topic, batchOf(['old']), 1), byName))
      // The stall must be longer than the second after which a socket goes back.
      await delay(1100)
      await root.produce(topic, batchOf(['old', 'new']), 1)
    } finally {
      resume()
    }
    await client.closed
    await root.produce(topic, batchOf(['last']), 1)
    expect(valuesOf((await root.fetch(topic, [0, 0]))[1]).slice(-2)).to.deep.equal(['new', 'last'])
  })

  it('comes back while another user is busy too, so that one gate shares the shard', async () => {
    const large = batchOf(['x'.repeat(100_000)])
    await until('both are with the listener', async () => {
      await Promise.all([send(large), root.produce(topic, large), delay(5)])
      return (await fixture.metric(lentSockets)) === 0
    })
  })

  it('is refused from the moment that an ACL denies it', async () => {
    await addAcls(root, [`deny User:app write on topic ${topic}`])
    expect(await errorOf()).to.equal('TOPIC_AUTHORIZATION_FAILED')
    await root.ask('DeleteAcls', { filters: [everyAcl] })
    expect((await send()).baseOffset).to.equal(0)
  })

  it('is refused when its token loses the topic, and closed when the token is revoked', async () => {
    const reload = async (...entries: object[]) => {
      writeTokens(...entries)
      await fixture.broker.reload('a test')
    }
    const witness = await connect()
    await reload({ ...app, topics: ['other'] })
    await until('the right is gone', async () => (await witness.describe(topic)).errorCode !== 0)
    expect(await errorOf()).to.equal('TOPIC_AUTHORIZATION_FAILED')
    await reload(app)
    await allAreBack()
    await moveToShard(fixture, client, topic)
    await reload()
    await witness.closed
    expect(await send().catch(() => 'closed')).to.equal('closed')
    await reload(app)
  })

  it('obeys a new quota, and stays with the listener under it', async () => {
    const setRate = (rate: number | null) =>
      root.ask('AlterClientQuotas', { entries: [quotaEntry({ user: 'app' }, { producer_byte_rate: rate })] })
    await setRate(1e9)
    await allAreBack()
    const before = await fixture.metric(onShards)
    await burst(client, topic, 1100)
    await setRate(10_000)
    const request = produceRequest(topic, batchOf(['x'.repeat(900_000)]))
    expect((await client.ask('Produce', request, byName)).throttleTimeMs).to.be.above(0)
    expect(await fixture.metric(onShards)).to.equal(before)
    await setRate(null)
  })

  it('has its records checked once the topic requires a schema', async () => {
    const configs = [{ name: 'schema.validation', value: 'id' }]
    await root.ask('AlterConfigs', { resources: [{ resourceType: 2, resourceName: topic, configs }] })
    const answers = await burst(client, topic, 600)
    expect(answers.filter(({ errorCode }) => errorCode === 0)).to.deep.equal([])
  })

  it('counts its requests and bytes', async () => {
    const names = ['kafka_request_duration_seconds_count{api="Produce"}', 'kafka_received_bytes_total']
    await allAreBack()
    const [requests, bytes] = await Promise.all(names.map((name) => fixture.metric(name)))
    const { bytesWritten } = client.socket
    await burst(client, topic, 1500)
    await until('all requests count', async () => (await fixture.metric(names[0])) === requests + 1500)
    expect((await fixture.metric(names[1])) - bytes).to.equal(client.socket.bytesWritten - bytesWritten)
  })

  it('ends after a malformed request', async () => {
    expect(await client.exchange(framed(Buffer.from('0000000c00000001ffff00', 'hex')))).to.equal(undefined)
  })

  for (const leave of ['end', 'resetAndDestroy'] as const) {
    it(`is forgotten after the client's ${leave}`, async () => {
      burst(client, topic).catch(() => undefined)
      client.socket[leave]()
      await until('only root is left', async () => (await fixture.metric('kafka_connections')) === 1)
      await until('its memory is free', async () => (await fixture.metric('kafka_buffer_bytes')) === 0)
    })
  }

  it('is one of no more than maxSocketsPerShard', async () => {
    const all = [client, await connect(), await connect(), await connect()]
    const lentAfterBursts = async () => {
      await Promise.all(all.map((one) => burst(one, topic)))
      return fixture.metric(lentSockets)
    }
    await until('the shard is full', async () => (await lentAfterBursts()) >= 2)
    for (let round = 0; round < 4; round++) expect(await lentAfterBursts()).to.be.at.most(2)
    for (const one of all) one.close()
  })

  it('ends with the Kafka thread, whose successor lends sockets again', async () => {
    await Promise.all(kafkaThreads.map((one) => one.terminate()))
    await until('it is closed', () =>
      send().then(
        () => false,
        () => true,
      ),
    )
    client = await until(() => connect().catch(() => false))
    await moveToShard(fixture, client, topic)
  })

  it('ends when the broker stops', async () => {
    await Promise.all([fixture.broker.close(), client.closed])
    expect(await send().catch(() => 'closed')).to.equal('closed')
  })
})
