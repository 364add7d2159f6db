/**
 * TLS, SASL and rights on the Kafka listener.
 * Runs on: the test process.
 */
import { writeFileSync } from 'node:fs'
import type { ConnectionOptions } from 'node:tls'
import { expect } from 'chai'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import { copyMark } from '#core/storage/log/copied-batch.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { signTicket, ticketKeyOf } from '#src/client/sign-ticket.js'
import { createToken, scramKeysOf } from '#src/broker/gateway/token-hashing.js'
import { apiTable } from '#workers/kafka/api-table.js'
import { Authority, selfSigned } from '../../support/certificates.js'
import { until } from '../../support/cluster-fixture.js'
import { type ApiName, framed, type KafkaClient, requestFrame } from '../../support/kafka-client.js'
import { batchOf, KafkaFixture, valuesOf } from '../../support/kafka-fixture.js'
import { scram } from '../../support/scram-client.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

function account(name: string, rest: object) {
  const { token, tokenHash } = createToken()
  return { token, entry: { name, tokenHash: `sha256:${tokenHash}`, scramKeys: `v1:${scramKeysOf(token)}`, ...rest } }
}

describe('security of the Kafka listener', () => {
  const rights = { roles: ['produce', 'consume'], topics: ['orders'] }
  const admin = account('admin', { roles: ['admin'], certificateName: 'operator' })
  const [app, successor] = [account('app', rights), account('app', rights)]
  const expired = account('late', { ...rights, expires: '2020-01-01' })
  let folder: string
  let fixture: KafkaFixture
  let authority: Authority
  let tls: ConnectionOptions
  let lastAddress = 1

  const write = (name: string, text: string): string => {
    writeFileSync(`${folder}/${name}`, text, { mode: 0o600 })
    return `${folder}/${name}`
  }
  const writeTokens = (...more: object[]) => write('tokens', JSON.stringify([admin.entry, app.entry, ...more]))
  /** Failures of one address get ever slower answers. Linux has more than one. */
  const stranger = () =>
    fixture.connect({ ...tls, ...(process.platform === 'linux' && { localAddress: `127.0.0.${++lastAddress}` }) })
  const loggedIn = async (token: string): Promise<KafkaClient> => {
    const client = await fixture.connect(tls)
    expect((await client.login(token)).errorCode).to.equal(0)
    return client
  }

  before(async () => {
    folder = temporaryFolder()
    authority = await Authority.make()
    const { cert, key } = await authority.issue()
    tls = { ca: authority.cert, cert, key }
    Object.assign(app.entry, { ticketKey: `ed25519:${await ticketKeyOf(app.token)}` })
    fixture = await KafkaFixture.start({
      tlsCertificateFile: write('cert', cert),
      tlsKeyFile: write('key', key),
      tlsClientCaFile: write('ca', authority.cert),
      tokensFile: writeTokens(successor.entry, expired.entry),
    })
    const client = await loggedIn(admin.token)
    for (const name of ['orders', 'secret']) await client.createTopic(name)
  })
  after(() => fixture.broker.close())

  it('lets only an admin copy into a topic that is being migrated', async () => {
    const [operator, producer] = [await loggedIn(admin.token), await loggedIn(app.token)]
    await operator.createTopic('orders-moving', 1, { migrating: 'true' })
    const copy = batchOf(['a'])
    new RecordBatchView(copy).partitionLeaderEpoch = copyMark
    expect((await producer.produce('orders-moving', copy)).errorMessage).to.include('not open to producers')
    expect(await operator.produce('orders-moving', copy)).to.include({ errorCode: 0, baseOffset: 0 })
    await operator.ask('DeleteTopics', { topicNames: ['orders-moving'] }, 5)
  })

  it('serves nothing but versions and SASL before a login, and only small requests', async () => {
    const names = apiTable.map(({ message }) => message.name as ApiName).filter((name) => !/Sasl|ApiV/.test(name))
    const large = requestFrame('ApiVersions', { clientSoftwareName: 'x'.repeat(20_000) })
    for (const frame of [...names.map((name) => requestFrame(name, {})), large]) {
      expect(await (await stranger()).exchange(frame)).to.equal(undefined)
    }
  })

  it('accepts SCRAM with either token of a name, and PLAIN without headers', async () => {
    const clients = [await stranger(), await stranger(), await stranger()] as const
    expect(await scram(clients[0], 256, 'app', app.token)).to.equal(0)
    expect(await scram(clients[1], 512, 'app', successor.token)).to.equal(0)
    await clients[2].ask('SaslHandshake', { mechanism: 'PLAIN' }, 0)
    expect(await clients[2].exchange(framed(Buffer.from(`\0app\0${app.token}`)))).to.have.length(0)
    for (const client of clients) expect((await client.produce('orders', batchOf(['a']))).errorCode).to.equal(0)
    await until('it is audited', () => fixture.logs.some((line) => /"app".*"Authenticate".*"done"/.test(line)))
  })

  it('audits the name of an expired token that SCRAM has proved', async () => {
    await scram(await stranger(), 256, 'late', expired.token)
    const entry = () => fixture.logs.find((line) => /"Authenticate".*expired at 2020/.test(line))
    await until('it is audited', entry)
    expect(entry()).to.contain('"late"')
  })

  it('refuses wrong and expired tokens, tickets and foreign nonces, and then closes the connection', async () => {
    const ticket = await signTicket({ token: app.token, topic: 'orders', prefix: 'a/', may: ['read'], expiresIn: '5m' })
    const plain = (token: string) => async (client: KafkaClient) => (await client.login(token)).errorCode
    const attempts: ReturnType<typeof plain>[] = [
      ...[createToken().token, expired.token, ticket].map(plain),
      (client) => scram(client, 256, 'admin', app.token),
      (client) => scram(client, 256, 'unknown', app.token),
      (client) => scram(client, 512, 'late', expired.token),
      (client) => scram(client, 256, 'app', app.token, (final) => `${final}0`),
    ]
    await Promise.all(
      attempts.map(async (attempt) => {
        const client = await stranger()
        expect(await attempt(client)).to.equal(58)
        await client.closed
      }),
    )
    expect(fixture.logs.join()).not.to.contain('sbt_')
  })

  it('keeps a token to its topics and roles', async () => {
    const client = await loggedIn(app.token)
    expect((await client.ask('Metadata', { topics: null })).topics.map(({ name }) => name)).to.deep.equal(['orders'])
    const { topicId } = await (await loggedIn(admin.token)).describe('secret')
    const [byId] = (await client.ask('Metadata', { topics: [{ name: null, topicId }] })).topics
    const resources = (resourceName: string) => [
      { resourceType: 2, resourceName, configurationKeys: null, configs: [] },
    ]
    const partitions = [{ partitionIndex: 0, offset: 0 }]
    const topics = [{ name: 'orders', topicId: zeroUuid, count: 9, assignments: null, partitions }]
    const answers = [
      byId,
      await client.describe('secret'),
      await client.describe('missing'),
      await client.produce('secret', batchOf(['a'])),
      ...(await client.fetch('secret', [0])),
      await client.offsetAt('secret', -1),
      ...(await client.ask('DescribeConfigs', { resources: resources('secret') })).results,
      ...(await client.ask('AlterConfigs', { resources: resources('orders') })).responses,
      await client.createTopic('orders2'),
      ...(await client.ask('CreatePartitions', { topics, validateOnly: true })).results,
      ...(await client.ask('DeleteRecords', { topics })).topics[0]!.partitions,
      ...(await client.ask('DeleteTopics', { topics })).responses,
    ]
    expect(answers.map((one) => one!.errorCode)).to.deep.equal(Array(12).fill(29))
    expect(byId!.name).to.equal(null)
    expect((await client.describe('orders2', { allowAutoTopicCreation: true })).errorCode).to.equal(3)
    expect((await client.ask('DescribeLogDirs', { topics: null })).errorCode).to.equal(31)
    await until('it is audited', () => fixture.logs.some((line) => /"Produce".*"secret".*"denied"/.test(line)))
  })

  it('knows a client by its certificate, and refuses those of other authorities', async () => {
    const operator = await fixture.connect({ ...tls, ...(await authority.issue({ names: ['operator'] })) })
    expect((await operator.describe('secret')).errorCode).to.equal(0)
    for (const options of [undefined, { ca: tls.ca }, { ...tls, ...(await selfSigned()) }]) {
      const asking = fixture.connect(options).then((client) => client.ask('ApiVersions'))
      expect(await asking.catch(() => 'refused')).to.equal('refused')
    }
  })

  it('ends a waiting fetch when its token is revoked or expires', async () => {
    for (const isRevoked of [true, false]) {
      writeTokens(successor.entry)
      await fixture.broker.reload('a test')
      const other = await loggedIn(app.token)
      const client = await loggedIn(successor.token)
      const fetching = client.fetch('orders', [0], { minBytes: 1e6, maxWaitMs: 30_000 }).catch(() => 'ended')
      writeTokens(...(isRevoked ? [] : [{ ...successor.entry, expires: new Date(Date.now() + 100) }]))
      await fixture.broker.reload('a test')
      expect(await fetching).to.equal('ended')
      expect((await other.describe('orders')).errorCode).to.equal(0)
    }
  })

  it('gives a waiting fetch no records once its token has lost the topic', async () => {
    const writer = await loggedIn(admin.token)
    writeTokens({ ...successor.entry, topics: ['secret'] })
    await fixture.broker.reload('a test')
    const [client, witness] = [await loggedIn(successor.token), await loggedIn(successor.token)]
    const fetching = client.fetch('secret', [0], { maxWaitMs: 30_000 })
    await witness.offsetAt('secret', -1)
    writeTokens(successor.entry)
    await fixture.broker.reload('a test')
    await until('the right is gone', async () => (await witness.describe('secret')).errorCode === 29)
    await writer.produce('secret', batchOf(['later']))
    expect((await fetching)[0]).to.include({ errorCode: 29, highWatermark: -1 })
    expect(valuesOf((await fetching)[0])).to.deep.equal([])
  })

  it('gives new connections a renewed certificate', async () => {
    const before = await loggedIn(app.token)
    const { cert, key } = await authority.issue({ names: ['renewed'] })
    write('cert', cert)
    write('key', key)
    await fixture.broker.reload('a test')
    await until('it is in use', () => fixture.connect({ ...tls, servername: 'renewed' }).catch(() => false))
    expect((await before.describe('orders')).errorCode).to.equal(0)
  })

  it("doesn't listen beyond loopback without TLS and tokens", async () => {
    const error: unknown = await KafkaFixture.start({ host: '0.0.0.0' }).catch((thrown: unknown) => thrown)
    expect(error).to.include({ name: 'INSECURE_LISTENER' })
  })
})
