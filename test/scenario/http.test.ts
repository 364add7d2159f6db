/**
 * The routes of the HTTP API against a real broker.
 * Runs on: the test process, with the broker's workers.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { RouteFinder } from '#core/frontend/http/route-finder.js'
import { routeTable } from '#core/frontend/http/route-table.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { until } from '../support/cluster-fixture.js'
import { chunkedLines, HttpClient, valuesOf } from '../support/http-client.js'

const ndjson = { 'content-type': 'application/x-ndjson' }
const numbers = (count: number): number[] => Array.from({ length: count }, (_, index) => index)
const finder = new RouteFinder(routeTable)

/** Also checks that each answer has the fields that the table promises. */
class CheckingClient extends HttpClient {
  override async ok(line: string, body?: unknown, headers?: Record<string, string>): Promise<any> {
    const answer = await super.ok(line, body, headers)
    const [method, path] = line.split(/[ ?]/)
    const { answers } = finder.find(path!)!.byMethod.get(method!)!
    const schema = Object.values(answers)[0]!.content?.['application/json']
    for (const name of schema?.required ?? []) expect(answer, line).to.have.property(name)
    for (const name of schema?.properties?.['items']?.items?.required ?? []) {
      if (answer.items.length > 0) expect(answer.items[0], line).to.have.property(name)
    }
    return answer
  }
}

describe('the HTTP API', () => {
  let broker: Broker
  let client: Client
  let http: HttpClient
  const startMs = Date.now() - 3_600_000
  const spread = '/v1/topics/spread/records'

  async function topic(name: string, partitions = 1, configs = {}): Promise<string> {
    await http.ok('POST /v1/topics', { name, partitions, configs })
    return `/v1/topics/${name}/records`
  }

  const read = async (path: string): Promise<unknown[]> => valuesOf((await http.ok(`GET ${path}`)).items)

  async function bothWays(path: string): Promise<[unknown[], unknown[]]> {
    const [forward, backward]: [unknown[], unknown[]] = [[], []]
    for (let page: any = { next: '' }; !page.upToDate; forward.push(...valuesOf(page.items))) {
      page = await http.ok(`GET ${path}&after=${page.next}`)
    }
    for (let page: any = { previous: 'latest' }; page.previous !== null; backward.unshift(...valuesOf(page.items))) {
      page = await http.ok(`GET ${path}&before=${page.previous}`)
    }
    return [forward, backward]
  }

  before(async () => {
    broker = await startBroker({ temporary: true, port: 0 })
    client = await connect({ servers: [broker.url] })
    http = new CheckingClient(broker.port)
    await topic('spread', 4)
    await http.ok(
      `POST ${spread}`,
      numbers(300).map((value) => ({ key: `k${value}`, value, timestamp: startMs + value * 1000 })),
    )
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  it('stores JSON as it was sent, and raw bodies of any bytes', async () => {
    const path = await topic('forms')
    const json = '{"key":"a","headers":{"h":"1"},"value":{"n":\n12345678901234567890}}'
    const stored = await http.ok(`POST ${path}`, json, { 'content-type': 'application/json; charset=utf-8' })
    expect(stored).to.deep.equal({ count: 1, items: [{ partition: 0, offset: 0, count: 1 }] })
    await http.ok(`POST ${path}?key=%C3%A4+b`, Buffer.from([255, 0]))
    await http.ok(`POST ${path}?raw=true`, { any: 1 })
    const text = await (await http.send(`GET ${path}`)).text()
    expect(text).to.contain('"key":"a","headers":{"h":"1"},"value":{"n": 12345678901234567890}')
    expect(text).to.contain('"key":"ä b","headers":{},"value":"/wA=","encoding":"base64"').and.contain('{"any":1}')
  })

  it('stores nothing of an array with a wrong record or too large a batch', async () => {
    const path = await topic('whole', 2, { 'max.message.bytes': 2000 })
    expect(await http.problem(`POST ${path}`, [{ value: 1 }, { valu: 2 }])).to.match(/^400 .*records\[1\]/)
    const records = numbers(9).map((key) => ({ key: `${key}`, value: 'x'.repeat(key === 8 ? 3000 : 1) }))
    expect(await http.problem(`POST ${path}`, records)).to.match(/^413/)
    expect(await read(path)).to.deep.equal([])
  })

  it('says which partitions stored their records when another refuses', async () => {
    const records = numbers(9).map((key) => ({ key: `${key}`, value: 0, timestamp: key === 8 ? 2 * startMs : startMs }))
    const problem = await http.problem(`POST ${await topic('partly', 2)}`, records)
    expect(problem).to.match(/stored their records: \d; what was sent may be stored$/)
  })

  it('stores lines as they arrive, in batches that fit, up to the first wrong one', async () => {
    const path = await topic('lines', 1, { 'max.message.bytes': 2000 })
    const request = http.bare(`POST ${path}`, chunkedLines)
    request.chunk('{"value":"a"}\r\n\n{"val')
    expect(await read(`${path}?live=long-poll`)).to.deep.equal(['a'])
    request.chunk(`ue":"b"}\n${'{"value":"c"}\n'.repeat(500)}nonsense\n{"value":"d"}\n`)
    await request.sees('Everything before line 504 is stored')
    expect((await read(`${path}?limit=1000`)).join('')).to.equal(`ab${'c'.repeat(500)}`)
    expect(await http.problem(`POST ${path}`, 'x'.repeat(5 << 20), ndjson)).to.match(/^413 .*a line has more/)
  })

  it('stores a repeated request once, over all partitions', async () => {
    const path = await topic('repeats', 3)
    const { producerId } = await http.ok('POST /v1/producers')
    const as = (seq: number) => ({ 'producer-id': producerId, 'producer-seq': `${seq}` })
    const records = numbers(9).map((value) => ({ key: value === 0 ? null : `${value}`, value }))
    for (const seq of [0, 1, 32_767]) {
      const lines = records.map((record) => JSON.stringify(record)).join('\n')
      const post = () =>
        seq === 1
          ? http.ok(`POST ${path}`, lines, { ...as(seq), ...ndjson })
          : http.ok(`POST ${path}`, records, as(seq))
      expect(await post()).to.deep.equal(await post())
    }
    expect(await http.problem(`POST ${path}`, records, as(1))).to.match(/^409 .*after a higher one/)
    expect(await http.problem(`POST ${path}`, records, as(32_768))).to.match(/^400/)
    expect(await http.problem(`POST ${path}`, records, { ...as(0), 'producer-id': '0' })).to.contain('UNKNOWN_PRODUCER')
    expect(await read(path)).to.have.length(27)
  })

  it("doesn't count the start of the filters' thread as a page's time to search", async () => {
    // This is the broker's first filter.
    let stallCount = 0
    process.once('worker', () => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, fixedLimits.httpPageMs)
      stallCount++
    })
    const page = await http.ok(`GET ${spread}?filter=${encodeURIComponent('key == "k3"')}`)
    expect({ stallCount, ...page }).to.include({ stallCount: 1, upToDate: true, scanned: 300 })
  })

  it('pages through all partitions in the order of time, in both directions, with and without a filter', async () => {
    expect(await bothWays(`${spread}?limit=47`)).to.deep.equal([numbers(300), numbers(300)])
    const filter = encodeURIComponent('key.endsWith("77") || key == "k3"')
    for (const found of await bothWays(`${spread}?limit=3&filter=${filter}`))
      expect(found).to.deep.equal([3, 77, 177, 277])
    expect((await http.ok(`GET ${spread}?filter=${filter}`)).scanned).to.equal(300)
    expect(await http.problem(`GET ${spread}?from=latest&filter=key==(`)).to.contain('INVALID_FILTER')
  })

  it('fills large pages from uneven partitions, in both directions', async () => {
    const path = await topic('uneven', 8)
    const partitionOf = (number: number) => (number % 5 === 0 ? number % 7 : Math.floor(number / 250))
    const records = numbers(2000).map((value) => ({ value, timestamp: startMs + value }))
    for (const [partition, some] of Map.groupBy(records, ({ value }) => partitionOf(value)))
      await http.ok(`POST ${path}?partition=${partition}`, some)
    expect(await read(`${path}?limit=300`)).to.deep.equal(numbers(300))
    expect(await read(`${path}?limit=300&before=latest`)).to.deep.equal(numbers(2000).slice(-300))
    expect(await bothWays(`${path}?limit=300`)).to.deep.equal([numbers(2000), numbers(2000)])
  })

  it('pages through large batches for several readers at once, but not through deleted records', async () => {
    const path = await topic('large', 4)
    const values = numbers(6000).map((number) => `${number} \ufffd ä ${'x'.repeat(number % 300)}`)
    const records = values.map((value, number) => ({ key: `${number}`, value, timestamp: startMs + number }))
    await http.ok(`POST ${path}`, records)
    const readers = await Promise.all([1000, 450, 130].map((limit) => bothWays(`${path}?limit=${limit}`)))
    for (const found of readers.flat()) expect(found).to.deep.equal(values)
    expect(await read(`${path}?limit=200`)).to.deep.equal(values.slice(0, 200))
    await http.ok(`DELETE ${path}?before=${new Date(startMs + 500).toISOString()}`)
    expect(await read(`${path}?limit=200`)).to.deep.equal(values.slice(500, 700))
  })

  it('keeps pages small, and skips nothing, with large records, many partitions and disordered times', async () => {
    const path = await topic('wide', 70)
    const records = numbers(400).map((value) => ({ key: `${value}`, value, timestamp: startMs + ((value * 37) % 11) }))
    await http.ok(`POST ${path}`, records)
    for (const value of [400, 401, 402, 403])
      await http.ok(`POST ${path}?partition=1`, { key: 'k'.repeat(600_000), value })
    for (const found of await bothWays(`${path}?limit=150`)) expect(found).to.have.members(numbers(404))
    expect(await read(`${path}?partition=1&before=latest`)).to.deep.equal([402, 403])
    const { items } = await http.ok(`POST ${path}/read`, { limit: 1000, partition: '0,2-69' })
    expect(new Set(items.map(({ partition }: any) => partition)).size).to.equal(64)
  })

  it('starts where the command line would', async () => {
    const time = new Date(startMs + 298_000).toISOString().slice(0, -1)
    expect(await read(`${spread}?from=${time}`)).to.deep.equal([298, 299])
    expect(await read(`${spread}?before=${time}&limit=2`)).to.deep.equal([296, 297])
    expect(await read(`${spread}?from=-3`)).to.deep.equal([297, 298, 299])
    expect(await read(`${spread}?from=-15m`)).to.deep.equal([])
    expect(await http.problem(`GET ${spread}?from=999`)).to.match(/^416/)
  })

  it('continues a token over long polls, events and WebSocket alike', async () => {
    const path = await topic('live', 3)
    const { next } = await http.ok(`GET ${path}?from=latest&live=long-poll&waitMs=0`)
    const poll = http.ok(`GET ${path}?after=${next}&live=long-poll`)
    await until('the poll waits', async () =>
      /^streambus_subscriptions 3/m.test(await (await http.send('GET /metrics')).text()),
    )
    await client.producer({ compression: 'gzip' }).send({ topic: 'live', value: 'one' })
    expect(valuesOf((await poll).items)).to.deep.equal(['one'])
    await http.ok(`POST ${path}`, 'two')
    let token = (await poll).next
    for await (const { id, data } of http.events(`GET ${path}?live=sse&from=earliest`, { 'last-event-id': token })) {
      if (data.length === 0) continue
      expect(valuesOf(data)).to.deep.equal(['two'])
      token = id
      break
    }
    await http.ok(`POST ${path}`, 'three')
    const consumer = client.consumer({ topic: 'live', from: { token }, untilEnd: true })
    const texts = []
    for await (const record of consumer.records()) texts.push(record.text())
    expect(texts).to.deep.equal(['three'])
    await http.ok(`POST ${path}`, 'four')
    expect(await read(`${path}?after=${consumer.resumeToken()}`)).to.deep.equal(['four'])
  })

  it('tells readers when their records or their topic are gone', async () => {
    const path = await topic('gone')
    const { token } = await http.ok('GET /v1/topics/gone/offsets')
    await http.ok(`POST ${path}`, [{ value: 0 }, { value: 1 }])
    await http.ok(`DELETE ${path}?before=1`)
    expect(await http.problem(`GET ${path}?after=${token}`)).to.match(/^416/)
    expect(await http.problem(`GET ${path}?after=${token.slice(0, -1)}`)).to.contain('INVALID_RESUME_TOKEN')
    const lines = http.lines(`GET ${path}?live=body`)
    expect((await lines.next()).value).to.contain('"value":1')
    await http.ok('DELETE /v1/topics/gone')
    expect((await lines.next()).value).to.match(/^\{"problem":.*UNKNOWN_TOPIC/)
    expect(await http.problem(`GET ${await topic('gone')}?after=${token}`)).to.contain('INVALID_RESUME_TOKEN')
  })

  it('administers topics and the broker', async () => {
    await topic('managed')
    const path = '/v1/topics/managed'
    const { configs } = await http.ok(`GET ${path}`)
    expect((await http.ok(`PATCH ${path}`, { configs: { 'retention.ms': 60_000 } })).configs['retention.ms']).to.equal(
      '60000',
    )
    expect((await http.ok(`PATCH ${path}`, { configs: { 'retention.ms': null } })).configs).to.deep.equal(configs)
    await http.ok(`POST ${path}/partitions`, { partitions: 2 })
    expect((await http.ok(`GET ${path}/partitions`)).items).to.have.length(2)
    const first = await http.ok('GET /v1/topics?limit=1')
    expect((await http.ok(`GET /v1/topics?after=${first.next}`)).items).to.have.length(first.total - 1)
    expect(await http.problem('POST /v1/topics', { name: 'managed' })).to.match(/^409/)
    expect(await http.problem('GET /v1/topic/managed')).to.match(/^404 UNKNOWN_ROUTE/)
    expect(await http.problem('POST /v1/topics', { name: 'x', partition: 1 })).to.contain('unknown field "partition"')
    await http.ok('PATCH /v1/brokers/self/config', { configs: { maxConnections: 777 } })
    expect(JSON.stringify(await http.ok('GET /v1/brokers/0/config'))).to.contain('"777"')
    expect(await http.problem('GET /v1/brokers/7/config')).to.contain('this is broker 0')
    expect(await http.ok('GET /v1/cluster')).to.have.property('brokerId', 0)
  })

  it("shows and moves a group's offsets", async () => {
    const path = '/v1/groups/a%2Fb'
    const { next } = await http.ok(`GET ${spread}?limit=10`)
    await http.ok(`PUT ${path}/offsets`, { topic: 'spread', to: next })
    await http.ok(`PUT ${path}/offsets?dryRun=true`, { topic: 'spread', to: 'latest' })
    expect((await http.ok(`GET ${path}`)).lagRecords).to.equal(290)
    expect((await http.ok(`GET ${path}/offsets`)).items).to.have.length(4)
    expect((await http.ok('GET /v1/groups')).items[0].group).to.equal('a/b')
    await http.ok(`DELETE ${path}`)
    expect(await http.problem(`GET ${path}`)).to.match(/^404 GROUP_ID_NOT_FOUND/)
  })
})
