/**
 * Topics that are tables: what they keep by default, and the mistakes that they refuse.
 * Runs on: the test process, with a broker in it. Touches: a temporary data folder.
 */
import { expect } from 'chai'
import { partitionForKey } from '#core/storage/log/murmur2.js'
import { codecNames } from '#core/storage/log/record-batch.js'
import { keyPlaceLimits } from '#src/broker/key-places.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { HttpClient } from '../support/http-client.js'
import { errorOf, quiet, untilCounts } from '../support/queue-fixture.js'
import { until } from '../support/until.js'

const keys = Array.from({ length: 20 }, (_, index) => `key-${index}`)
const placeOf = (key: string) => partitionForKey(Buffer.from(key), 2)

describe('a table', () => {
  let broker: Broker
  let client: Client

  before(async () => {
    broker = await startBroker({ temporary: true, port: 0, shards: 1, pinShards: false })
    client = await connect(broker.url)
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  const create = (name: string, configs = {}) => client.admin().createTopic({ name, partitions: 2, configs })
  const configsOf = async (name: string) => (await client.admin().describeTopic(name)).configs

  it('keeps its keys, unless the user has chosen what it deletes', async () => {
    await create('latest', { 'key.index': 'latest' })
    await create('all', { 'key.index': 'all' })
    await create('cache', { 'key.index': 'latest', 'retention.ms': 60_000 })
    expect(await configsOf('latest')).to.include({ 'cleanup.policy': 'compact', 'retention.ms': '-1' })
    expect(await configsOf('all')).to.include({ 'cleanup.policy': 'delete', 'retention.ms': '-1' })
    expect(await configsOf('cache')).to.include({ 'cleanup.policy': 'delete', 'retention.ms': '60000' })
  })

  it('keeps its records when the index is turned off', async () => {
    await create('off', { 'key.index': 'latest' })
    await client.admin().alterTopicConfig('off', { 'key.index': 'none' })
    expect(await configsOf('off')).to.include({ 'cleanup.policy': 'delete', 'retention.ms': '-1' })
  })

  for (const compression of codecNames) {
    it(`refuses each key in another partition, and stores the rest of the batch (${compression})`, async () => {
      const topic = `placed-${compression}`
      await create(topic, { 'key.index': 'latest' })
      const producer = client.producer({ compression })
      const value = JSON.stringify('x'.repeat(500))
      const results = await Promise.allSettled(keys.map((key) => producer.send({ topic, key, value, partition: 0 })))
      for (const [index, result] of results.entries()) {
        const key = keys[index]!
        expect(result.status, key).to.equal(placeOf(key) === 0 ? 'fulfilled' : 'rejected')
        if (result.status === 'rejected') expect(result.reason.message).to.contain('belongs in another partition')
        expect((await client.topic(topic).get(key)) !== undefined, key).to.equal(placeOf(key) === 0)
      }
    })
  }

  it('refuses a key in another partition over HTTP', async () => {
    await create('web', { 'key.index': 'latest' })
    const url = `http://127.0.0.1:${broker.port}/v1/topics/web/keys/k?partition=${1 - placeOf('k')}`
    const answer = await fetch(url, { method: 'PUT', body: '1' })
    expect(await answer.text()).to.contain('belongs in another partition')
    expect((await new HttpClient(broker.port).ok('GET /v1/topics/web/keys')).items).to.deep.equal([])
  })

  it('refuses a conditional write whose offset is undefined', async () => {
    await create('stock', { 'key.index': 'latest' })
    const stock = client.topic('stock')
    await stock.put('fig', 3)
    const write = async () => stock.put('fig', 9, { ifOffset: undefined })
    expect((await errorOf(write())).message).to.contain('ifOffset is undefined')
    expect(await stock.get('fig')).to.equal(3)
  })

  it('gets no index if its keys are in other partitions', async () => {
    await create('foreign')
    await client.producer().sendBatch(keys.map((key) => ({ topic: 'foreign', key, value: '1', partition: 0 })))
    const error = await errorOf(client.admin().alterTopicConfig('foreign', { 'key.index': 'latest' }))
    expect(error.name).to.equal('INVALID_CONFIG')
    expect(error.message).to.contain('in another partition')
  })

  /** Fills 20 partitions with well-placed keys, and calls `between` in the middle. */
  async function fillWide(topic: string, between = async () => {}): Promise<void> {
    await client.admin().createTopic({ name: topic, partitions: 20 })
    const value = 'x'.repeat(1000)
    const records = Array.from({ length: 8000 }, (_, index) => ({ topic, key: `key-${index}`, value }))
    await client.producer().sendBatch(records)
    await between()
    await client.producer().sendBatch(records)
  }

  it('gets no index if a single key in the middle of its last partition is misplaced', async () => {
    const stray = { topic: 'mixed', key: keys.find((key) => partitionForKey(Buffer.from(key), 20) !== 19), value: '1' }
    let offset = -1
    await fillWide('mixed', async () => {
      ;({ offset } = await client.producer({ compression: 'gzip' }).send({ ...stray, partition: 19 }))
    })
    const turnOn = () => client.admin().alterTopicConfig('mixed', { 'key.index': 'latest' })
    expect((await errorOf(turnOn())).message).to.contain(`record 19:${offset} in another partition`)
    await client.admin().deleteRecords('mixed', 19, offset + 1)
    await turnOn()
  })

  it('gets its index if a misplaced key was aborted, but not while its transaction is open', async () => {
    await create('undone')
    const turnOn = () => client.admin().alterTopicConfig('undone', { 'key.index': 'latest' })
    const aborted = client.producer({ transactionalId: 'undone' }).transaction(async (tx) => {
      await tx.send({ topic: 'undone', key: 'k', value: '1', partition: 1 - placeOf('k') })
      throw await errorOf(turnOn())
    })
    expect((await errorOf(aborted)).message).to.contain('in another partition')
    await until(async () =>
      (await client.admin().describeTopic('undone')).partitions.some((one) => one.highWatermark === 2),
    )
    await turnOn()
  })

  it('gets its index after several requests, if checking its keys takes long', async () => {
    await fillWide('large')
    const { requestMs } = keyPlaceLimits
    keyPlaceLimits.requestMs = 0
    try {
      const configs = { 'key.index': 'latest' }
      const request = { method: 'PATCH', headers: { 'content-type': 'application/json' } }
      const url = `http://127.0.0.1:${broker.port}/v1/topics/large`
      const answer = await fetch(url, { ...request, body: JSON.stringify({ configs }) })
      expect(answer.status).to.equal(503)
      expect(await answer.text()).to.match(/has checked \d % of the keys of topic large.*Repeat the change/)
      expect(await configsOf('large')).to.include({ 'key.index': 'none' })
      const percents: number[] = []
      await client
        .admin()
        .alterTopicConfig('large', configs, { onProgress: (text) => percents.push(+/\d+/.exec(text)[0]) })
      expect(percents).to.deep.equal(percents.toSorted((one, other) => one - other))
      expect(percents.at(-1)).to.equal(99)
      expect(await configsOf('large')).to.include(configs)
    } finally {
      keyPlaceLimits.requestMs = requestMs
    }
  })

  it('gets more partitions only while it is empty, if it is compacted', async () => {
    await create('growing', { 'cleanup.policy': 'compact' })
    await client.admin().addPartitions('growing', { partitions: 3 })
    await client.producer().send({ topic: 'growing', key: 'k', value: '1' })
    const error = await errorOf(client.admin().addPartitions('growing', { partitions: 4 }))
    expect(error.name).to.equal('INVALID_PARTITIONS')
    expect((await client.admin().describeTopic('growing')).partitions).to.have.length(3)
  })

  it('gets no more partitions while a queue runs its jobs in order by key', async () => {
    const queue = client.queue('ordered')
    await queue.add(1, { key: 'k' })
    const working = queue.work({ ...quiet, orderBy: 'key' }, () => {})
    await untilCounts(queue, { done: 1 })
    const error = await errorOf(client.admin().addPartitions('ordered', { partitions: 64 }))
    expect(error.message).to.contain('in order by key').and.contain('queue.order=none')
    await queue.configure({ 'queue.order': 'none' })
    await client.admin().addPartitions('ordered', { partitions: 64 })
    await Promise.all([queue.close(), working])
  })
})
