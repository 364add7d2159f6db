/**
 * Quotas on a running broker. A tiny rate stops a client after its first piece, and deleting the quota lets it finish.
 * Runs on: the test process.
 */
import assert from 'node:assert/strict'
import type { QuotaRow } from '#core/cluster/metadata/rows.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { type Client, connect } from '#src/client/index.js'
import { sendChanges } from '#src/client/row-requests.js'
import { GrpcClient } from '../support/grpc-client.js'
import { JsonSocket } from '../support/json-socket.js'
import { byName, fetchRequest, produceRequest } from '../support/kafka-client.js'
import { batchOf, KafkaFixture, valuesOf } from '../support/kafka-fixture.js'
import { runCli } from '../support/run-cli.js'
import { until } from '../support/until.js'

describe('a broker with quotas', () => {
  const [root, shop, scraper] = [createToken(), createToken(), createToken()]
  const values = ['a', 'b', 'c'].map((letter) => letter.repeat(2000))
  const open: { close(): unknown }[] = []
  let fixture: KafkaFixture
  let admin: Client
  let server: string
  let notices: string[]

  const limit = (limits: QuotaRow['values'], action: 'set' | 'delete' = 'set') =>
    sendChanges(admin, [{ table: 'quotas', action, row: { user: null, values: limits } }])
  const lift = () => limit({}, 'delete')
  const closing = <Thing extends { close(): unknown }>(thing: Thing): Thing => (open[open.length] = thing)
  const client = async ({ token } = shop) =>
    closing(await connect({ server, token, onThrottle: (_message, quota) => notices.push(quota) }))
  const http = (path: string, init: RequestInit = {}, { token } = shop) =>
    fetch(`http://${server}${path}`, { ...init, headers: { authorization: `Bearer ${token}` } })
  const endOf = async (topic: string) => (await admin.admin().describeTopic(topic)).partitions[0]!.highWatermark

  async function kafka() {
    const connection = closing(await fixture.connect())
    await connection.login(shop.token)
    return connection
  }

  function grpc(): GrpcClient {
    const headers = { authorization: `Bearer ${shop.token}` }
    return closing(Object.assign(new GrpcClient(fixture.broker.grpcAddress), { headers }))
  }

  before(async () => {
    const tokenEntries = JSON.stringify([
      { name: 'root', roles: ['admin'], tokenHash: `sha256:${root.tokenHash}` },
      { name: 'shop', roles: ['produce', 'consume'], topics: ['*'], tokenHash: `sha256:${shop.tokenHash}` },
      { name: 'scraper', roles: ['metrics'], tokenHash: `sha256:${scraper.tokenHash}` },
    ])
    fixture = await KafkaFixture.start({ tokenEntries, grpcPort: 0 })
    server = `127.0.0.1:${fixture.broker.port}`
    admin = await connect({ server, token: root.token })
    const rule = { principal: 'User:shop', permission: 'allow', operation: 'all', resource: 'topic' } as const
    await sendChanges(admin, [{ table: 'acls', action: 'set', row: { ...rule, pattern: 'prefixed', name: 'shop.' } }])
    for (const name of ['full', 'in', 'other']) await admin.admin().createTopic({ name, partitions: 1 })
    for (const value of values) await admin.producer().send({ topic: 'full', value })
  })

  beforeEach(() => void (notices = []))

  afterEach(async () => {
    await lift()
    for (const one of open.splice(0)) await one.close()
  })

  after(async () => {
    await admin.close()
    await fixture.broker.close()
  })

  it('limits the connections of a user, but never locks out an admin', async () => {
    await limit({ connections: 1 })
    await client()
    await assert.rejects(client(), { name: 'TOO_MANY_CONNECTIONS', message: /its quota allows 1/ })
    await until('a refusal by Kafka', async () => {
      const other = await fixture.connect()
      const { errorCode } = await other.login(shop.token).catch(() => ({ errorCode: -1 }))
      other.close()
      return errorCode !== 0
    })
    await limit({ connections: 1, request_percentage: 1e-9, producer_byte_rate: 1, consumer_byte_rate: 1 })
    const second = await client(root)
    for (let count = 0; count < 3; count++) await second.admin().listTopics()
    assert.deepEqual(notices, [])
  })

  it('holds the writes of every protocol back, says so, and then stores them in order', async () => {
    await limit({ producer_byte_rate: 1 })
    const own = await client()
    const producer = own.producer({ batchBytes: 1 })
    const sent = values.map((value) => producer.send({ topic: 'in', value }))
    await sent[0]
    const json = closing(await JsonSocket.open(server))
    await json.ask({ op: 'hello', token: shop.token })
    const others = [json.ask({ op: 'produce', topic: 'in', value: 1 }), grpc().fill('in', ['g'])]
    const connection = await kafka()
    await connection.produce('other', batchOf(values))
    const last = connection.produce('in', batchOf(['k']))
    await until(() => notices.length > 0 && json.pushes.length > 0)
    for (const [method, path] of [
      ['POST', 'topics/in/records'],
      ['PUT', 'topics/in/keys/k'],
      ['POST', 'stream/s'],
    ]) {
      const { status, headers } = await http(`/v1/${path}`, { method: method!, body: 'h' })
      assert.deepEqual([status, Number(headers.get('retry-after')) > 1], [429, true])
    }
    await own.admin().listTopics()
    assert.deepEqual([notices[0], json.pushes[0]!['op'], await endOf('in')], ['producer_byte_rate', 'throttled', 1])
    await lift()
    await Promise.all([...others, last, ...sent])
    assert.equal(await endOf('in'), 6)
    assert.deepEqual(
      (await grpc().values('in')).filter(({ length }) => length > 1),
      values,
    )
  })

  it('holds the reads of every protocol back, and then delivers them in order', async () => {
    await limit({ consumer_byte_rate: 1 })
    const records = (await client()).consumer({ topic: 'full', from: 'earliest' }).records()
    const next = async () => String((await records.next()).value!.value)
    assert.equal(await next(), values[0])
    await until(() => notices.includes('consumer_byte_rate'))
    const call = grpc().open('Subscribe', { topic: 'full', untilEnd: true })
    for (const path of ['topics/full/records?live=sse', 'topics/full/keys/k', 'stream/s']) {
      assert.equal((await http(`/v1/${path}`)).status, 429)
    }
    const connection = await kafka()
    const fetchAt = (offset: number) => connection.ask('Fetch', fetchRequest('full', [offset]), byName)
    assert.ok((await fetchAt(0)).throttleTimeMs > 0)
    assert.deepEqual([valuesOf((await fetchAt(0)).responses[0]!.partitions[0]), call.records], [[], []])
    await lift()
    assert.deepEqual([await next(), await next()], values.slice(1))
    await call.finish()
    assert.deepEqual(
      call.records.map(({ value }) => value),
      values,
    )
    assert.deepEqual(valuesOf((await connection.fetch('full', [0]))[0]), values)
  })

  it("debits main for Kafka's writes, and names the quota in HTTP's answers", async () => {
    await limit({ producer_byte_rate: 1 })
    const post = () => http('/v1/topics/other/records?raw=true', { method: 'POST', body: values[0]! })
    assert.equal((await post()).headers.get('streambus-quota'), 'producer_byte_rate=1; waited-ms=0')
    const { throttleTimeMs } = await (await kafka()).ask('Produce', produceRequest('other', batchOf(values)), byName)
    assert.ok(throttleTimeMs > 0)
    await until(async () => Number((await post()).headers.get('retry-after')) > 3000)
  })

  it("stops a producer's default timeout while it is throttled, but not a chosen one", async () => {
    await limit({ producer_byte_rate: 1 })
    const own = await client()
    const producers = [own.producer(), own.producer({ deliveryTimeoutMs: 120_000 })]
    await producers[0]!.send({ topic: 'other', value: values[0]! })
    for (const producer of producers) producer.write({ topic: 'other', value: 'held' })
    await until(() => notices.length > 1)
    const batches = producers.map(({ sender }) => sender.slots[0]!.producer.unfinished[0]!)
    assert.deepEqual(
      batches.map((batch) => batch.deadlineMs - batch.createdAtMs > 120_000),
      [true, false],
    )
  })

  it('charges the time of requests', async () => {
    const [own, connection] = [await client(), await kafka()]
    await limit({ request_percentage: 1e-6 })
    await until(async () => (await connection.ask('Fetch', fetchRequest('full', [0]), byName)).throttleTimeMs > 0)
    const asked = until(async () => (await own.admin().listTopics()) && notices.length > 0)
    await until(() => notices.includes('request_percentage'))
    await lift()
    await asked
  })

  it('limits the partitions of a user, their size, and how fast they change', async () => {
    await limit({ partitions: 3, partition_bytes: 5_000_000 })
    const own = (await client()).admin()
    const outcomes = await Promise.allSettled(
      ['shop.a', 'shop.b'].map((name) => own.createTopic({ name, partitions: 2 })),
    )
    assert.deepEqual(
      outcomes.map((one: any) => one.reason?.name),
      [undefined, 'TOO_MANY_PARTITIONS'],
    )
    assert.match(await (await http('/v1/topics/shop.a')).text(), /5000000/)
    for (const size of ['-1', '1GB']) {
      await assert.rejects(own.alterTopicConfig('shop.a', { 'retention.bytes': size }), /partition_bytes/)
    }
    await limit({ controller_mutation_rate: 0.001 })
    await own.deleteTopic('shop.a')
    await assert.rejects(own.createTopic({ name: 'shop.c' }), { name: 'THROTTLING_QUOTA_EXCEEDED' })
    const connection = await kafka()
    await connection.createTopic('shop.d')
    assert.equal((await connection.createTopic('shop.e')).errorCode, 89)
  })

  it('sets, lists and deletes quotas from the command line', async () => {
    const env = { STREAMBUS_SERVER: server, STREAMBUS_TOKEN: root.token }
    const quota = (line: string) => runCli(['quota', ...line.split(' ')], { env })
    await limit({ producer_byte_rate: 1, share: 2 })
    await quota('set --user shop --produce 10MB --consume 8MiB/s --time 25%')
    await quota('set --user shop --time none')
    assert.deepEqual(
      JSON.parse((await quota('list --user shop --json')).stdout).quotas.map((row: any) => row.values),
      [{ producer_byte_rate: 1e7, consumer_byte_rate: 8 << 20 }, { share: 2 }],
    )
    assert.match((await quota('set --user shop --produce 10M')).stderr, /such as 500kB/)
    await quota('delete --user shop')
    assert.match((await quota('delete --user shop')).stderr, /no quota for user shop/)
  })

  it('shows who uses what, and no name to a scraper', async () => {
    await (await kafka()).describe('full')
    const metrics = async (who: typeof root) => (await http('/metrics', {}, who)).text()
    await until(async () => (await metrics(root)).includes('streambus_account_sent_bytes_total{account="shop"}'))
    const seen = (await metrics(scraper)) + JSON.stringify(await (await client(scraper)).admin().clusterStatus())
    assert.match(seen, /account="\(others\)"/)
    assert.doesNotMatch(seen, /"shop"/)
  })
})
