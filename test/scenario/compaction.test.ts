/**
 * Compaction in a real broker, and every kind of reader on what it leaves: long gaps, and empty batches at the end.
 * Runs on: the test process. Touches: a broker with a temporary folder.
 */
import { expect } from 'chai'
import { readSpans } from '../../console/topic/read-spans.js'
import { codecNames, forEachBatch } from '#core/storage/log/record-batch.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { until } from '../support/cluster-fixture.js'
import { errorOf } from '../support/failures.js'
import { fetchRequest, KafkaClient } from '../support/kafka-client.js'
import { consumeAll, KeyedHistory, recordsIn, recordsOnDisk } from '../support/keyed-history.js'

const topic = 'table'
const eager = { 'max.compaction.lag.ms': 1, 'delete.retention.ms': 0 }

describe('a compacted topic', () => {
  const history = new KeyedHistory()
  const offsetsOf = (records: readonly { offset: number }[]) => records.map(({ offset }) => offset)
  const http = (path: string, init?: RequestInit) => fetch(`http://127.0.0.1:${broker.port}${path}`, init)
  const countOnDisk = (name: string) => recordsOnDisk(`${broker.dataFolder}/topics/${name}-0`)?.length
  let broker: Broker
  let client: Client

  before(async () => {
    const slow = { compactionCheckIntervalMs: 3_600_000, compactionBytesPerSecond: 65_536 }
    broker = await startBroker({ temporary: true, port: 0, kafkaPort: 0, shards: 1, pinShards: false, ...slow })
    client = await connect(broker.url)
    const admin = client.admin()
    await admin.createTopic({ name: topic, configs: { 'cleanup.policy': 'compact', 'key.index': 'latest', ...eager } })
    for (const compression of codecNames) {
      const producer = client.producer({ compression })
      const write = (key: string, value: string | null) =>
        producer.write({ topic, key, value: history.add(key, value).value })
      for (let index = 0; index < 30; index++) write(`${compression}-${index}`, `value ${index}`)
      for (let index = 0; index < 1000; index++) write('busy', 'x'.repeat(1000))
      write('busy', null)
      await producer.close()
    }
    expect((await http(`/v1/topics/${topic}/keys/none-1`)).status).to.equal(200)
    await admin.alterBrokerConfig({ compactionCheckIntervalMs: 10, compactionBytesPerSecond: '1GiB' })
    await until('the tombstones are gone', () => countOnDisk(topic) === history.live.length)
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  it('is read from its start, from a gap, and through a filter', async () => {
    expect(await consumeAll(client, { topic })).to.deep.equal(history.live)
    expect(await consumeAll(client, { topic, from: 500 })).to.deep.equal(history.live.slice(30))
    expect(await consumeAll(client, { topic, from: history.all.length - 5 })).to.deep.equal([])
    expect(await consumeAll(client, { topic, filter: 'key.startsWith("zstd")' })).to.deep.equal(history.live.slice(-30))
  })

  it('leaves a group without lag, though its last offsets have no records', async () => {
    const consumer = client.consumer({ topic, group: 'readers', from: 'earliest' })
    const running = consumer.run({ eachRecord: () => undefined })
    await until('it is at the end', () => consumer.positions()[0] === history.all.length)
    await consumer.close()
    await running
    expect(await (await http('/v1/groups/readers/offsets')).text()).to.contain('"lagRecords":0')
  })

  it('is read by Kafka clients, with every codec kept', async () => {
    const kafka = await KafkaClient.connect(broker.kafkaAddress!)
    const { responses } = await kafka.ask('Fetch', fetchRequest(topic, [0]), 12)
    kafka.close()
    const bytes = responses[0]!.partitions[0]!.records!
    const codecs: number[] = []
    forEachBatch(bytes, 0, bytes.length, ({ codec, recordCount }) => recordCount > 0 && codecs.push(codec))
    expect(recordsIn(bytes)).to.deep.equal(history.live)
    expect([...new Set(codecs)]).to.deep.equal([0, 1, 2, 3, 4])
  })

  it('never answers a Kafka client with empty batches alone while records follow', async () => {
    const kafka = await KafkaClient.connect(broker.kafkaAddress!)
    const { responses } = await kafka.ask('Fetch', { ...fetchRequest(topic, [1030]), maxBytes: 1 }, 12)
    kafka.close()
    expect(recordsIn(responses[0]!.partitions[0]!.records!)[0]).to.deep.equal(history.live[30])
  })

  it('gives a Kafka client the empty batch at its end only when the wait is over', async () => {
    const kafka = await KafkaClient.connect(broker.kafkaAddress!)
    const startedMs = performance.now()
    const [fetched] = await kafka.fetch(topic, [history.all.length - 1], { maxWaitMs: 200 })
    expect(performance.now() - startedMs).to.be.at.least(200)
    kafka.close()
    const batches: number[][] = []
    const bytes = fetched!.records!
    forEachBatch(bytes, 0, bytes.length, ({ recordCount, lastOffset }) => batches.push([recordCount, lastOffset + 1]))
    expect(batches).to.deep.equal([[0, history.all.length]])
  })

  it('is read over HTTP in both directions, and by key', async () => {
    for (const query of ['records?from=earliest', 'records?before=latest', 'keys?prefix=']) {
      const page = JSON.parse(await (await http(`/v1/topics/${topic}/${query}&limit=1000`)).text())
      expect(offsetsOf(page.items), query).to.have.members(offsetsOf(history.live))
    }
    expect(await (await http(`/v1/topics/${topic}/keys/lz4-7`)).text()).to.contain('value 7')
    expect((await http(`/v1/topics/${topic}/keys/busy`)).status).to.equal(404)
  })

  it('fills every page of the console', async () => {
    let rest: Parameters<typeof readSpans>[1] = [{ topic, partition: 0, startOffset: 0, endOffset: history.all.length }]
    for (let end = history.live.length; end > 110; end -= 5) {
      const page = await readSpans(client, rest, 5, 'newest', new AbortController().signal)
      expect(offsetsOf(page.lines.filter((line) => line.kind === 'record'))).to.deep.equal(
        offsetsOf(history.live.slice(end - 5, end)),
      )
      rest = page.rest
    }
  })

  it('refuses a record without a key, also in a compressed batch', async () => {
    for (const compression of ['none', 'gzip'] as const) {
      const sent = client.producer({ compression }).send({ topic, value: 'x'.repeat(2000) })
      expect(await sent.catch((error) => error.message)).to.contain('without a key')
    }
  })

  it('frees the space of deleted streams, and keeps every append of the others', async () => {
    await client.admin().createTopic({ name: 'chats', configs: { kind: 'streams' } })
    const call = async (method: string, name: string, body: string | null = null) => {
      const response = await http(`/v1/topics/chats/stream/${name}`, {
        method,
        body,
        headers: { 'content-type': 'text/plain' },
      })
      return response.ok ? response.text() : response.status
    }
    for (const method of ['PUT', 'POST', 'POST'])
      for (const name of ['kept', 'again', 'gone']) await call(method, name, 'a')
    await call('DELETE', 'again')
    await call('PUT', 'again', 'new')
    await call('DELETE', 'gone')
    await client.admin().alterTopicConfig('chats', eager)
    await until('only live streams are left', () => countOnDisk('chats') === 4)
    expect(await Promise.all(['kept', 'again', 'gone'].map((name) => call('GET', name)))).to.deep.equal([
      'aaa',
      'new',
      404,
    ])
    await call('PUT', 'gone', 'back')
    expect(await call('GET', 'gone')).to.equal('back')
  })

  it('reports what it removed', async () => {
    await until('metrics', async () =>
      /compaction_removed_records_total\S* 50\d\d/.test(await (await http('/metrics')).text()),
    )
  })

  it('keeps a committed record that only aborted ones follow', async () => {
    await client.admin().createTopic({ name: 'bank', configs: { 'cleanup.policy': 'compact' } })
    const producer = client.producer({ transactionalId: 'bank' })
    const recordOf = (value: string | null, key = 'k') => ({ topic: 'bank', key, value })
    const values = async () => (await consumeAll(client, { topic: 'bank' })).map(({ value }) => value)
    for (const value of ['old', 'kept']) await producer.transaction((tx) => tx.send(recordOf(value)))
    await errorOf(
      producer.transaction(async (tx) => {
        await tx.sendBatch([recordOf('aborted'), recordOf(null)])
        throw new Error('on purpose')
      }),
    )
    await client.producer().send(recordOf('last', 'other'))
    await until('the transactions have ended', async () => (await values()).includes('last'))
    await client.admin().alterTopicConfig('bank', eager)
    await until('it is compacted', async () => !(await values()).includes('old'))
    expect(await values()).to.deep.equal(['kept', 'last'])
  })
})
