/**
 * The webhook connector against an endpoint that refuses, hangs and goes down.
 * Runs on: the test process with a broker and the endpoint, workers.
 */
import { expect } from 'chai'
import { untilCount } from '../engines/under-load.js'
import { type KafkaBrokers, oneBroker } from '../kafka/brokers.js'
import { killPrograms } from '../kafka/program.js'
import { Endpoint, followNew, secret, TestWorker } from './workers.js'

describe('the webhook connector', () => {
  let broker: KafkaBrokers
  let endpoint: Endpoint
  let worker: TestWorker
  let count = 0
  let topic: string

  before(async () => (broker = await oneBroker()))
  beforeEach(async () => {
    endpoint = await new Endpoint().start()
    await broker.client.admin().createTopic({ name: (topic = `hook${count++}`) })
  })
  afterEach(() => killPrograms().then(() => endpoint.close()))
  after(() => broker.close())

  const send = (key: string, ...values: (string | null)[]) =>
    broker.client.producer().sendBatch(values.map((value) => ({ topic, key, value })))
  const accepted = (total: number) => worker.until(`${total} arrive`, () => new Set(endpoint.accepted).size >= total)

  function start(settings = {}): TestWorker {
    const config = { 'connector.class': 'webhook', topics: topic, url: endpoint.url, secret, ...settings }
    return (worker = new TestWorker(broker.server, { [topic]: config }, ['--group', topic]))
  }

  it("passes on a record's headers and a binary key, and counts the headers that don't fit", async () => {
    const given = [
      ['Type', 'a,b'],
      ['type', 'é'],
      ['x\r\nauthorization', null],
      ['long', 'x'.repeat(5000)],
    ] as const
    await broker.client.producer().send({ topic, key: Buffer.of(0xff, 0x41), value: '{}', headers: given })
    start()
    await accepted(1)
    expect(endpoint.requests[0].headers).to.include({
      'streambus-key': '%FFA',
      'streambus-header-type': 'a%2Cb,%C3%A9',
      'streambus-header-x%0d%0aauthorization': '',
      'streambus-headers-omitted': '1',
    })
  })

  it('moves a refused record to the dead letters after its attempts', async () => {
    const dead = await followNew(broker.client, `${topic}.dead`)
    endpoint.answer = (body) => [body === 'bad' ? 422 : 200]
    await send('a', 'bad', 'good')
    await untilCount(start(), dead, 1)
    await accepted(1)
    expect(endpoint.requests.map(({ body }) => body)).to.deep.equal(['bad', 'bad', 'bad', 'good'])
    expect(dead.map((record) => record.text())).to.deep.equal(['bad'])
  })

  it("reports a dead letter that can't be stored, and continues once it can", async () => {
    const admin = broker.client.admin()
    await admin.createTopic({ name: `${topic}.dead`, configs: { 'max.message.bytes': 128 } })
    endpoint.answer = (body) => [body === 'good' ? 200 : 413]
    await send('a', 'x'.repeat(5000), 'good')
    await start({ attempts: 1 }).logs('restarting')
    await admin.alterTopicConfig(`${topic}.dead`, { 'max.message.bytes': null })
    await accepted(1)
  })

  it('waits out hangs, resets, errors and redirects, without dead letters', async () => {
    const statuses = [0, 200, -1, 200, 500, 200, 404, 200, 307]
    endpoint.answer = () => [statuses.shift() ?? 200, { location: '/elsewhere' }]
    await send('a', '1', '2', '3', '4', '5')
    await start({ timeout: '4s', attempts: 1 }).logs('waiting for the endpoint: it answered 307')
    await accepted(5)
    expect(endpoint.accepted.join('')).to.equal('12345')
    expect(endpoint.requests.filter(({ path }) => path !== '/hook')).to.deep.equal([])
  })

  it('holds back all keys until Retry-After', async () => {
    endpoint.answer = () => (endpoint.requests.length === 0 ? [429, { 'retry-after': '3' }] : [200])
    for (const key of 'abcdef') await send(key, key)
    start({ concurrency: 1 })
    await accepted(6)
    expect(endpoint.requests[1]!.atMs - endpoint.requests[0]!.atMs).to.be.at.least(3000)
  })

  it('stops while its endpoint is down, and delivers everything in key order through a kill', async () => {
    const values = (key: string) => Array.from({ length: 100 }, (_, index) => `${key}${index}`)
    for (const key of 'abcd') await send(key, ...values(key))
    endpoint.answer = () => [503]
    await start().logs('503')
    expect(await worker.stop()).to.equal(0)
    endpoint.answer = () => [endpoint.accepted.length < 150 ? 200 : 0]
    start()
    await accepted(150)
    await worker.stop('SIGKILL')
    endpoint.answer = () => [200]
    start()
    await accepted(400)
    for (const key of 'abcd')
      expect([...new Set(endpoint.accepted)].filter((body) => body[0] === key)).to.deep.equal(values(key))
    expect(new Set(endpoint.requests.map(({ headers }) => headers['webhook-id'])).size).to.equal(400)
  })
})
