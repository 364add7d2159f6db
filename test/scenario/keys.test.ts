/**
 * A topic by key, over HTTP: values, conditions, lists, live reads, and the life of the index.
 * Runs on: the test process, with a broker in it. Touches: a temporary data folder.
 */
import { expect } from 'chai'
import type { Worker } from 'node:worker_threads'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { partitionForKey } from '#core/storage/log/murmur2.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { silentLog } from '#src/broker/process/log-sink.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type StartWorker, workersIn } from '#src/broker/test-hooks.js'
import { findWorkers } from '#src/broker/worker-files.js'
import { type Client, connect } from '#src/client/index.js'
import { until } from '../support/cluster-fixture.js'
import { HttpClient, valuesOf } from '../support/http-client.js'

const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index)

describe('a topic by key', () => {
  const workers: Worker[] = []
  const warnings: string[] = []
  let broker: Broker
  let client: Client
  let http: HttpClient

  const startWorker: StartWorker = (name, options) => {
    const worker = workersIn(findWorkers())(name, options)
    if (name === 'keys') workers.push(worker as Worker)
    return worker
  }

  before(async () => {
    const log = { ...silentLog, warn: (message: string) => void warnings.push(message) }
    const small = { shards: 1, journalMemoryBytes: 4 << 20, pinShards: false, compactionCheckIntervalMs: 20 }
    broker = await startBroker({ temporary: true, port: 0, ...small, log, testHooks: { startWorker } })
    client = await connect(broker.url)
    http = new HttpClient(broker.port)
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  async function create(name: string, partitions = 1, mode = 'latest'): Promise<string> {
    await client.admin().createTopic({ name, partitions, configs: { 'key.index': mode } })
    return `/v1/topics/${name}/keys`
  }

  async function allOf(query: string): Promise<{ key: string; value: unknown; partition: number }[]> {
    const items = []
    for (let after = ''; ;) {
      const page = await http.ok(`GET ${query}${after}`)
      items.push(...page.items)
      if (page.next === null) return items
      after = `&after=${page.next}`
    }
  }

  it('starts its thread only when a topic asks for an index, which then includes old records', async () => {
    const keys = await create('old', 3, 'none')
    const records = upTo(300).map((value) => ({ topic: 'old', key: `k${value % 100}`, value: `${value}` }))
    await client.producer({ compression: 'gzip' }).sendBatch(records)
    expect(await http.problem(`GET ${keys}/k7`)).to.match(/^409 KEY_INDEX_OFF/)
    expect(workers).to.have.length(0)
    await client.admin().alterTopicConfig('old', { 'key.index': 'latest' })
    expect(await http.ok(`GET ${keys}/k7`)).to.equal(207)
    expect(warnings).to.deep.equal([])
    expect((await allOf(`${keys}?limit=30`)).map(({ key }) => key)).to.deep.equal(
      upTo(100)
        .map((id) => `k${id}`)
        .sort(),
    )
    expect(await http.problem(`GET ${keys}/missing`)).to.match(/^404 KEY_NOT_FOUND/)
    expect(await http.problem(`GET ${keys}/k7?history=oldest`)).to.match(/^409 KEY_INDEX_OFF/)
    await client.admin().alterTopicConfig('old', { 'key.index': 'all' })
    expect(valuesOf(await allOf(`${keys}/k7?history=oldest&limit=2`))).to.deep.equal([7, 107, 207])
    expect(valuesOf(await allOf(`${keys}/k7?history=newest&limit=1`))).to.deep.equal([207, 107, 7])
  })

  it('obeys If-Match and If-None-Match', async () => {
    const key = `${await create('conditions')}/a/b%20%C3%A4`
    const steps: [string, Record<string, string>, number][] = [
      ['GET', {}, 404],
      ['PUT', { 'if-match': '*' }, 412],
      ['PUT', { 'if-none-match': '*' }, 200],
      ['PUT', { 'if-none-match': '*' }, 412],
      ['GET', { 'if-none-match': '"7", "0"' }, 304],
      ['PUT', { 'if-match': '"0"' }, 200],
      ['DELETE', { 'if-match': '"0"' }, 412],
      ['PUT', { 'if-match': 'nonsense' }, 400],
      ['PUT', { 'if-match': '' }, 400],
      ['DELETE', { 'if-match': '"1"' }, 200],
      ['GET', {}, 404],
      ['PUT', { 'if-match': '"2"' }, 412],
      ['PUT', { 'if-none-match': '*' }, 200],
    ]
    for (const [method, headers, status] of steps) {
      const answer = await http.send(`${method} ${key}`, method === 'PUT' ? '<b>' : undefined, headers)
      expect(answer.status, `${method} ${JSON.stringify(headers)} ${await answer.text()}`).to.equal(status)
    }
    const { headers } = await http.send(`HEAD ${key}`)
    expect([headers.get('etag'), headers.get('content-type')]).to.deep.equal(['"3"', 'text/plain; charset=utf-8'])
    expect(await http.ok(`GET ${key}?format=record`)).to.include({ key: 'a/b ä', value: '<b>' })
  })

  for (const compression of ['none', 'gzip'] as const) {
    it(`lets no producer (${compression}) come between a condition and its write`, async () => {
      const topic = `race-${compression}`
      const key = `${await create(topic, 1, 'all')}/hot`
      await http.ok(`PUT ${key}`, '"plain"')
      let wins = 0
      const flood = async (): Promise<void> => {
        const producer = client.producer({ compression })
        for (let count = 1; wins < 8; count++) {
          await producer.send({ topic, key: count % 50 === 0 ? 'hot' : 'other', value: 'plain'.repeat(50) })
        }
      }
      const race = async (): Promise<void> => {
        while (wins < 8) {
          const { offset } = await http.ok(`GET ${key}?format=record`)
          const { status } = await http.send(`PUT ${key}`, `${offset}`, { 'if-match': `"${offset}"` })
          expect(status).to.be.oneOf([200, 412])
          if (status === 200) wins++
        }
      }
      await Promise.all([flood(), flood(), race(), race(), race()])
      const { items } = await http.ok(`GET ${key}?history=oldest&limit=1000`)
      for (const [index, { value }] of items.entries()) {
        if (typeof value === 'number') expect(value).to.equal(items[index - 1].offset)
      }
    })
  }

  it('finds huge keys, binary keys, and keys in unusual partitions', async () => {
    // Only the state of a flow takes a key in any partition.
    const topic = 'odd.state'
    const configs = { 'key.index': 'latest', 'cleanup.policy': 'compact', 'segment.bytes': 32 << 20 }
    await client.admin().createTopic({ name: topic, partitions: 3, configs })
    const keys = `/v1/topics/${topic}/keys`
    const huge = 'h'.repeat(2000)
    const records = [0, 1, 2].map((partition) => ({ topic, key: 'k', partition, value: `${partition}` }))
    await client.producer().sendBatch([...records, ...upTo(4).map((id) => ({ topic, key: huge + id, value: `${id}` }))])
    expect(await http.ok(`GET ${keys}/k`)).to.equal(partitionForKey(Buffer.from('k'), 3))
    expect(await http.ok(`GET ${keys}/6b?partition=1&keyEncoding=hex`)).to.equal(1)
    expect(valuesOf(await allOf(`${keys}?prefix=k&limit=1`))).to.deep.equal([0, 1, 2])
    expect(await http.ok(`GET ${keys}/${huge}2`)).to.equal(2)
    expect(valuesOf(await allOf(`${keys}?prefix=h&limit=1`))).to.have.members(upTo(4))
  })

  it('follows one key', async () => {
    const key = `${await create('one', 1, 'all')}/job`
    const values = http.events(`GET ${key}?live=sse`)
    const next = async (events = values) => (await events.next()).value!.data
    expect(await next()).to.equal(null)
    const polled = http.ok(`GET ${key}?live=long-poll`)
    await http.ok(`PUT ${key}`, 1)
    expect([await polled, (await next()).value]).to.deep.equal([1, 1])
    expect(
      (await http.send(`GET ${key}?live=long-poll&waitMs=0`, undefined, { 'if-none-match': '"0"' })).status,
    ).to.equal(304)
    await http.ok(`DELETE ${key}`)
    expect(await next()).to.equal(null)
    const history = http.events(`GET ${key}?history=oldest&live=sse`, { 'last-event-id': '0' })
    expect(await next(history)).to.include({ offset: 1, value: null })
    await http.ok(`PUT ${key}`, 2)
    expect(await next(history)).to.include({ offset: 2, value: 2 })
    await Promise.all([values.return(), history.return()])
  })

  it('continues a snapshot as a tail while keys change, without a gap or a repeat', async () => {
    const keys = await create('table', 3)
    const producer = client.producer()
    const write = (ids: number[], value: number) =>
      producer.sendBatch(ids.map((id) => ({ topic: 'table', key: `k${id}`, value: `${value}` })))
    await write(upTo(1500), 0)
    const writing = (async () => {
      await producer.send({ topic: 'table', value: 'no key' })
      for (let round = 1; round <= 20; round++) await write([1, 998, 999], round)
    })()
    const table = new Map<string, number>()
    let isReady = false
    for await (const line of http.lines(`GET ${keys}?live=body`)) {
      const { event, key, value } = JSON.parse(line)
      if (table.has(key)) expect(value).to.equal(table.get(key)! + 1)
      if (event === undefined) table.set(key, value)
      isReady ||= event === 'ready'
      if (isReady) expect(table.size).to.equal(1500)
      if (isReady && table.get('k999') === 20) break
    }
    await writing
  })

  it('resumes a live prefix, and starts over when its place is gone', async () => {
    const keys = await create('resumed')
    const readUntilReady = async (id: string) => {
      let text = ''
      for await (const line of http.lines(`GET ${keys}?live=sse&prefix=a%22`, { 'last-event-id': id })) {
        if (text.endsWith('event: ready')) return { id: line.slice(4), seen: text.match(/snapshot|"value":\d/g) }
        text += line
      }
      throw new Error(text)
    }
    await http.ok(`PUT ${keys}/a%221`, 1)
    const { id, seen } = await readUntilReady('')
    expect(seen).to.deep.equal(['snapshot', '"value":1'])
    await http.ok(`PUT ${keys}/b`, 2)
    await http.ok(`PUT ${keys}/a%223`, 3)
    expect((await readUntilReady(id)).seen).to.deep.equal(['"value":3'])
    await http.ok('DELETE /v1/topics/resumed/records?before=2')
    expect((await readUntilReady(id)).seen).to.deep.equal(['snapshot', '"value":3'])
  })

  it('reads compacted segments, with the index that it had and with a new one', async () => {
    const keys = await create('compacted', 1, 'all')
    for (const [value, key] of 'abacab'.split('').entries()) await http.ok(`PUT ${keys}/${key}`, value)
    await http.ok(`DELETE ${keys}/b`)
    await http.ok(`GET ${keys}`)
    await client.admin().alterTopicConfig('compacted', { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1' })
    await until('compaction', async () => (await allOf(`${keys}/a?history=oldest&limit=1`)).length === 1)
    for (const mode of ['all', 'latest'] as const) {
      await client.admin().alterTopicConfig('compacted', { 'key.index': mode })
      expect(valuesOf(await allOf(`${keys}?limit=1`))).to.deep.equal([4, 3])
    }
  })

  it('lists the streams of a streams topic', async () => {
    for (const path of ['jobs/1', 'jobs/2', 'rooms/1']) await http.ok(`PUT /v1/stream/${path}`, [1, 2])
    await http.ok('DELETE /v1/stream/jobs/1')
    const items = await allOf('/v1/topics/streams/keys?prefix=jobs/')
    expect(items).to.have.length(1)
    expect(items[0]).to.include({ key: 'jobs/2', length: 2, closed: false })
    expect(await http.problem('PUT /v1/topics/streams/keys/jobs/2', 1)).to.match(/^400/)
  })

  it('limits the key requests of one connection', async () => {
    await create('many')
    const request = {
      partitionId: broker.image().topicByName('many')!.partitions[0]!.partitionId,
      key: Buffer.from('k'),
    }
    const ask = () =>
      client.connection.request(
        {
          api: codecs.Api.GetKey,
          write: (body) => codecs.writeGetKeyRequest(body, request),
          read: () => 'ok',
          isRepeatable: false,
        },
        {},
      )
    await ask()
    // Otherwise the index may answer the first requests before the last have arrived.
    const worker = workers.at(-1)!
    const post = worker.postMessage.bind(worker)
    const held: unknown[] = []
    worker.postMessage = (message) => void held.push(message)
    const outcomes = upTo(fixedLimits.keyRequestsPerConnection + 1).map(() => ask().catch(({ name }) => name))
    const last = await outcomes.pop()
    worker.postMessage = post
    for (const message of held) post(message)
    expect(last).to.equal('THROTTLING_QUOTA_EXCEEDED')
    expect([...new Set(await Promise.all(outcomes))]).to.deep.equal(['ok'])
  })

  it('forgets the keys of a deleted topic, and survives the end of its thread', async () => {
    const keys = await create('again')
    await http.ok(`PUT ${keys}/a`, 1)
    await client.admin().deleteTopic('again')
    await create('again')
    await http.ok(`PUT ${keys}/b`, 2)
    await workers.at(-1)!.terminate()
    expect(valuesOf(await allOf(`${keys}?limit=9`))).to.deep.equal([2])
    await until('metrics', async () =>
      /_key_index_records_total [1-9]/.test(await (await http.send('GET /metrics')).text()),
    )
    expect(warnings.filter((warning) => warning.includes('key index'))).to.deep.equal([])
  })
})
