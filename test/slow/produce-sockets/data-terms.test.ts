/**
 * A data socket lets a client read nothing that its connection couldn't.
 * Runs on: the test process.
 */
import { writeFileSync } from 'node:fs'
import { expect } from 'chai'
import { Api, writeCreditRequest, writeSubscribeRequest } from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter } from '#core/wire/protocol/frame.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { connect } from '#src/client/index.js'
import { addAcls, loggedIn, quotaEntry, rootToken, withRoot } from '../../support/kafka-access.js'
import { KafkaFixture } from '../../support/kafka-fixture.js'
import { exits, hasProduceSockets, openByHand, withOffer } from '../../support/produce-sockets.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { until } from '../../support/until.js'

function messageOf(api: number, write, request: object): Buffer {
  const writer = new FrameWriter()
  write(writer.begin(api, 0, 0), request)
  writer.end()
  return Buffer.from(writer.view())
}

describe('the terms of a data socket', () => {
  if (!hasProduceSockets) return
  const { token, tokenHash } = createToken()
  const app = { name: 'app', roles: ['produce', 'consume'], topics: ['*'], tokenHash: `sha256:${tokenHash}` }
  let folder, fixture: KafkaFixture, root, admin, topic, client, offer
  let topicCount = 0
  const writeTokens = (...more: object[]) =>
    writeFileSync(`${folder}/tokens`, JSON.stringify([...JSON.parse(withRoot.tokenEntries), ...more]), { mode: 0o600 })
  const reload = (...entries: object[]) => {
    writeTokens(...entries)
    return fixture.broker.reload('a test')
  }
  const setRate = (rate: number | null) =>
    root.ask('AlterClientQuotas', { entries: [quotaEntry({ user: 'app' }, { consumer_byte_rate: rate })] })
  const send = (value: string) => admin.producer({ lingerMs: 0 }).send({ topic, key: 'k', value })
  const subscribe = (subscriptionId: number, more = {}) => {
    const request = { subscriptionId, partitionId: offer.readPartitionIds[0], offset: 0, creditBytes: 1, ...more }
    return messageOf(Api.Subscribe, writeSubscribeRequest, request)
  }
  const open = async () => {
    const opened = await openByHand(fixture.broker.port, offer)
    const { offset } = await send('before')
    opened.socket.write(subscribe(1, { offset, creditBytes: 1 << 20 }))
    await until('a record is delivered', () => Buffer.concat(opened.chunks).includes('before'))
    return opened
  }

  before(async () => {
    folder = temporaryFolder()
    writeTokens(app)
    const sizes = { networkThreads: 2, journalMemoryBytes: 16 << 20, maxSubscriptionsPerConnection: 3 }
    fixture = await KafkaFixture.start({ ...sizes, tokensFile: `${folder}/tokens` })
    fixture.token = rootToken
    root = await loggedIn(fixture.broker.kafkaAddress)
    admin = await connect({ server: fixture.broker.url, token: rootToken })
  })
  beforeEach(async () => {
    await root.createTopic((topic = `t${++topicCount}`), 1)
    ;({ client, offer } = await withOffer({ server: fixture.broker.url, token }, topic, Api.DataSocket))
  })
  afterEach(async () => {
    await client.close()
    await Promise.all([reload(app), setRate(null)])
    await until('no socket is left', async () => (await fixture.metric('data_sockets')) === 0)
    expect(fixture.logs.filter((line) => line.includes('report this bug'))).to.deep.equal([])
  })
  after(async () => {
    root.close()
    await admin.close()
    await fixture.broker.close()
  })

  const changes: [what: string, reason: string, change: () => Promise<unknown>][] = [
    ['an ACL denies the topic', 'admission', () => addAcls(root, [`deny User:app read on topic ${topic}`])],
    ['the token loses the role', 'admission', () => reload({ ...app, roles: ['produce'] })],
    ['the token is revoked', 'closed', () => reload()],
    ['the user has a quota', 'quota', () => setRate(1e9)],
    [
      'the topic is compacted',
      'admission',
      () => admin.admin().alterTopicConfig(topic, { 'cleanup.policy': 'compact' }),
    ],
  ]
  for (const [what, reason, change] of changes) {
    it(`end at once when ${what}`, async () => {
      const { closed, chunks } = await open()
      const before = await fixture.metric(exits(reason))
      await change()
      await send('after')
      await closed
      expect(Buffer.concat(chunks).includes('after')).to.equal(false)
      await until('the reason is counted', async () => (await fixture.metric(exits(reason))) > before)
    })
  }

  const excluded: Record<string, () => Buffer | Promise<Buffer>> = {
    "another topic's partition": () => subscribe(2, { partitionId: offer.readPartitionIds[0] - 1 }),
    'more subscriptions than a connection may have': () => Buffer.concat([2, 3, 4].map((id) => subscribe(id))),
    'a negative offset': () => subscribe(2, { offset: -1 }),
    'deleted records': () =>
      admin
        .admin()
        .deleteRecords(topic, 0, 1)
        .then(() => subscribe(2)),
    'too much credit': () => messageOf(Api.Credit, writeCreditRequest, { subscriptionId: 1, creditBytes: 1 << 30 }),
    'a short message': () => messageOf(Api.Subscribe, () => undefined, {}),
    'other requests': () => messageOf(Api.ListTopics, () => undefined, {}),
  }
  for (const [what, bytesOf] of Object.entries(excluded)) {
    it(`exclude ${what}`, async () => {
      const { socket, closed } = await open()
      const before = await fixture.metric(exits('idle'))
      socket.write(await bytesOf())
      await closed
      await until('main knows', async () => (await fixture.metric('data_sockets')) === 0)
      expect(await fixture.metric(exits('idle'))).to.equal(before)
    })
  }
})
