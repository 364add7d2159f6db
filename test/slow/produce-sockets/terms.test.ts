/**
 * A produce socket gives a client nothing that its connection wouldn't.
 * Runs on: the test process.
 */
import { writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { connect } from '#src/client/index.js'
import { nodePacker } from '#src/client/platform/node-packers.js'
import { addAcls, loggedIn, quotaEntry, rootToken, withRoot } from '../../support/kafka-access.js'
import { batchOf, KafkaFixture } from '../../support/kafka-fixture.js'
import {
  BusyProducer,
  exits,
  hasProduceSockets,
  openByHand,
  produceMessage,
  socketBatches,
  withOffer,
} from '../../support/produce-sockets.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { until } from '../../support/until.js'

describe('the terms of a produce socket', () => {
  if (!hasProduceSockets) return
  const { token, tokenHash } = createToken()
  const app = { name: 'app', roles: ['produce'], topics: ['*'], tokenHash: `sha256:${tokenHash}` }
  let folder, fixture: KafkaFixture, root, topic, client, offer, producerId, other, busy
  let topicCount = 0
  const writeTokens = (...more: object[]) =>
    writeFileSync(`${folder}/tokens`, JSON.stringify([...JSON.parse(withRoot.tokenEntries), ...more]), { mode: 0o600 })
  const reload = (...entries: object[]) => {
    writeTokens(...entries)
    return fixture.broker.reload('a test')
  }
  const batchAt = (baseSequence: number, more = {}) =>
    batchOf(['x'], { producerId, producerEpoch: 0, baseSequence, ...more })
  const message = (id: number, batch = batchAt(id), acks = -1) => produceMessage(id, offer.partitionIds[0], batch, acks)
  const endOffset = async () => (await root.offsetAt(topic, -1)).offset
  const setRate = (rate: number | null) =>
    root.ask('AlterClientQuotas', { entries: [quotaEntry({ user: 'app' }, { producer_byte_rate: rate })] })
  const configure = (name: string, value: string) =>
    root.ask('AlterConfigs', { resources: [{ resourceType: 2, resourceName: topic, configs: [{ name, value }] }] })
  const open = async () => {
    const opened = await openByHand(fixture.broker.port, offer)
    opened.socket.write(message(0))
    await until('the first batch is answered', () => opened.answeredIds().length === 1)
    return opened
  }

  before(async () => {
    folder = temporaryFolder()
    writeTokens(app)
    const sizes = { shards: 2, journalMemoryBytes: 16 << 20, maxSocketsPerShard: 1 }
    fixture = await KafkaFixture.start({ ...sizes, tokensFile: `${folder}/tokens` })
    fixture.token = rootToken
    root = await loggedIn(fixture.broker.kafkaAddress)
    producerId = (await root.ask('InitProducerId', { transactionalId: null })).producerId
  })
  beforeEach(async () => {
    await root.createTopic((topic = `t${++topicCount}`), 2)
    ;({ client, offer } = await withOffer({ server: fixture.broker.url, token }, topic))
  })
  afterEach(async () => {
    await busy?.stop()
    await Promise.all([client.close(), other?.close()])
    await Promise.all([reload(app), setRate(null)])
    await until('no socket is left', async () => (await fixture.metric('produce_sockets')) === 0)
    expect(fixture.logs.filter((line) => line.includes('report this bug'))).to.deep.equal([])
  })
  after(async () => {
    root.close()
    await fixture.broker.close()
  })

  const changes: [what: string, reason: string, change: () => Promise<unknown>][] = [
    ['an ACL denies the topic', 'admission', () => addAcls(root, [`deny User:app write on topic ${topic}`])],
    ['the token loses the topic', 'admission', () => reload({ ...app, topics: ['other'] })],
    ['the token is revoked', 'closed', () => reload()],
    ['the user has a quota', 'quota', () => setRate(1e9)],
    ['the topic requires a schema', 'admission', () => configure('schema.validation', 'id')],
  ]
  for (const [what, reason, change] of changes) {
    it(`end at once when ${what}`, async () => {
      const { socket, closed, answeredIds } = await open()
      const [end, before] = [await endOffset(), await fixture.metric(exits(reason))]
      await change()
      socket.write(message(1))
      await closed
      expect([answeredIds(), await endOffset()]).to.deep.equal([[0], end])
      await until('the reason is counted', async () => (await fixture.metric(exits(reason))) > before)
    })
  }

  const compress = (_codec, bytes: Uint8Array) => nodePacker('gzip')!.pack(bytes)
  const excluded: Record<string, () => Buffer> = {
    "another shard's partition": () => produceMessage(2, offer.partitionIds[0] + 1, batchAt(0)),
    'a compressed batch': () =>
      message(2, batchOf(['x'.repeat(999)], { producerId, producerEpoch: 0, baseSequence: 2, codec: 1, compress })),
    'a damaged batch': () => message(2, batchAt(2).fill(1, -3)),
  }
  for (const [what, bytesOf] of Object.entries(excluded)) {
    it(`exclude ${what}, and the batch before it is answered`, async () => {
      const { socket, closed, answeredIds } = await open()
      const end = await endOffset()
      socket.write(Buffer.concat([message(1), bytesOf(), message(3)]))
      await closed
      expect([answeredIds(), (await endOffset()) - end]).to.deep.equal([[0, 1], 1])
    })
  }

  it('allow one try with the secret', async () => {
    expect((await openByHand(fixture.broker.port, { ...offer, secret: 'guess' })).status).to.equal(0)
    const { socket, status } = await openByHand(fixture.broker.port, offer)
    socket.destroy()
    expect(status).to.equal(404)
  })

  it('outlast other changes of the metadata, and end with the connection', async () => {
    const { socket, closed, answeredIds } = await open()
    await root.createTopic('unrelated', 1)
    socket.write(message(1))
    await until('it is answered', () => answeredIds().length === 2)
    await client.close()
    await closed
  })

  it('keep the order of more than the ring and the journal hold, and count it', async () => {
    const names = [socketBatches, 'request_duration_seconds_count{kind="Produce"}']
    const [batches, requests] = await Promise.all(names.map((name) => fixture.metric(name)))
    const { socket, answeredIds } = await open()
    const ids = [...Array(3000).keys()]
    for (const id of ids.slice(1)) {
      const value = 'x'.repeat(id < 30 ? 900_000 : 1)
      socket.write(message(id, batchOf([value], { producerId, producerEpoch: 0, baseSequence: id })))
    }
    await until('all are answered', () => answeredIds().length === ids.length)
    expect(answeredIds()).to.deep.equal(ids)
    await until('all requests count', async () => (await fixture.metric(names[1])) === requests + ids.length)
    expect(await fixture.metric(socketBatches)).to.equal(batches + ids.length)
  })

  it('end while two users write more than the shard takes', async () => {
    const { socket } = await open()
    const before = await fixture.metric(exits('contention'))
    other = await connect({ server: fixture.broker.url, token: rootToken })
    const producers = [client.producer(), other.producer()]
    const records = Array.from({ length: 10 }, () => ({ topic, partition: 0, value: Buffer.alloc(900_000) }))
    await until('the socket has ended for that', async () => {
      await Promise.all(producers.map((producer) => producer.sendBatch(records)))
      return socket.destroyed && (await fixture.metric(exits('contention'))) > before
    })
    expect(await fixture.metric(exits('idle'))).to.equal(0)
  })

  it('allow no more than maxSocketsPerShard', async () => {
    await open()
    const before = await fixture.metric(exits('limit'))
    other = await connect({ server: fixture.broker.url, token })
    busy = new BusyProducer(other, topic)
    await until('it gets none', async () => (await fixture.metric(exits('limit'))) > before)
    expect(await fixture.metric('produce_sockets')).to.equal(1)
  })
})
