/**
 * Readers without a group that fall behind a compacted topic's tombstones, on a real broker.
 * Runs on: the test process. Touches: a broker with a temporary folder.
 */
import { expect } from 'chai'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect, type Consumer, type ConsumerOptions } from '#src/client/index.js'
import { errorOf } from '../support/failures.js'
import { GrpcClient } from '../support/grpc-client.js'
import { HttpClient } from '../support/http-client.js'
import { JsonSocket } from '../support/json-socket.js'
import { TcpProxy } from '../support/tcp-proxy.js'
import { until } from '../support/until.js'

const configs = {
  'cleanup.policy': 'compact',
  'key.index': 'latest',
  'max.compaction.lag.ms': 1,
  'delete.retention.ms': 0,
}

describe('a reader that has missed deletions', () => {
  let broker: Broker
  let client: Client
  let http: HttpClient
  let topic: string
  let records: string
  let topicCount = 0

  const put = (key: string, value: string | null = '1') => client.producer().send({ topic, key, value })

  /** Resolves once the log has no trace of the key. */
  async function purge(key: string): Promise<void> {
    await put(key, null)
    await until(`${key} is gone`, async () => {
      const { items } = await http.ok(`GET ${records}`)
      return items.every((item: { key: string }) => item.key !== key)
    })
  }

  async function keysOf(consumer: Consumer): Promise<(string | null)[]> {
    const keys = []
    for await (const record of consumer.records()) keys.push(record.keyText())
    return keys
  }

  const read = (options: Partial<ConsumerOptions>) => keysOf(client.consumer({ topic, untilEnd: true, ...options }))

  before(async () => {
    broker = await startBroker({
      temporary: true,
      port: 0,
      grpcPort: 0,
      shards: 1,
      pinShards: false,
      compactionCheckIntervalMs: 10,
    })
    client = await connect(broker.url)
    http = new HttpClient(broker.port)
  })

  beforeEach(async () => {
    topic = `table-${++topicCount}`
    records = `/v1/topics/${topic}/records`
    await client.admin().createTopic({ name: topic, configs })
    for (const key of ['a', 'b', 'z']) await put(key)
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  it('gets 416 for its token, as a page and as events', async () => {
    const { next } = await http.ok(`GET ${records}`)
    await purge('a')
    for (const response of [
      await http.send(`GET ${records}?after=${next}`),
      await http.send(`GET ${records}?from=${next}&live=long-poll`),
      await http.send(`GET ${records}?live=sse`, undefined, { 'last-event-id': next }),
    ]) {
      expect(response.status).to.equal(416)
      expect(await response.text()).to.contain('delete.retention.ms')
    }
    expect((await http.ok(`GET ${records}?before=${next}`)).items).to.have.length(2)
  })

  it('is not confused with one that began after the deletions, whichever protocol it continues on', async () => {
    await purge('a')
    const first = await http.ok(`GET ${records}?limit=1`)
    expect((await http.ok(`GET ${records}?after=${first.next}`)).items[0].key).to.equal('z')
    const consumer = client.consumer({ topic, from: { token: first.next } })
    await consumer.records().next()
    const token = consumer.resumeToken()!
    await consumer.close()
    expect((await http.ok(`GET ${records}?after=${token}`)).items[0].key).to.equal('z')
    const found = await http.ok(`GET /v1/topics/${topic}/offsets?at=2`)
    expect(await read({ from: { token: found.token } })).to.deep.equal(['z'])
    await purge('b')
    expect((await http.send(`GET ${records}?after=${token}`)).status).to.equal(416)
  })

  it('gets a new snapshot of a live table', async () => {
    const untilReady = async (id: string) => {
      let text = ''
      for await (const line of http.lines(`GET /v1/topics/${topic}/keys?live=sse`, { 'last-event-id': id })) {
        if (text.endsWith('event: ready')) return { id: line.slice(4), seen: text.match(/snapshot|"key":"\w"/g) }
        text += line
      }
      throw new Error(text)
    }
    const { id } = await untilReady('')
    await purge('a')
    const again = await untilReady(id)
    expect(again.seen).to.deep.equal(['snapshot', '"key":"b"', '"key":"z"'])
    expect((await untilReady(again.id)).seen).to.equal(null)
  })

  it('is refused on the JSON protocol', async () => {
    const { next } = await http.ok(`GET ${records}`)
    await purge('a')
    const socket = await JsonSocket.open(`127.0.0.1:${broker.port}`)
    const subscribe = (more: object) => socket.ask({ op: 'subscribe', topic, partition: 0, ...more })
    const { compactedOffset } = await subscribe({ from: 'earliest' })
    expect(await subscribe({ from: next })).to.nested.include({ 'error.name': 'OFFSET_OUT_OF_RANGE' })
    expect(await subscribe({ from: 2, compactedOffset: 0 })).to.nested.include({ 'error.name': 'OFFSET_OUT_OF_RANGE' })
    expect(await subscribe({ from: 2, compactedOffset })).to.include({ ok: true })
    socket.close()
  })

  it('is refused over gRPC, with a token or with the start of its last call', async () => {
    const grpc = new GrpcClient(broker.grpcAddress)
    const startOfCall = async () => (await grpc.ask('Subscribe', { topic, untilEnd: true })).started
    const { next: from } = await http.ok(`GET ${records}`)
    const early = await startOfCall()
    await purge('a')
    for (const start of [{ from }, { offsets: { ...early, next: { 0: 2 } } }]) {
      expect((await errorOf(grpc.read(topic, { start }))).name).to.equal('OFFSET_OUT_OF_RANGE')
    }
    const offsets = { ...(await startOfCall()), next: { 0: 2 } }
    expect(await grpc.read(topic, { start: { offsets } })).to.have.length(1)
    grpc.close()
  })

  it('fails as a consumer with a token, and is warned with offsets or as a group', async () => {
    const { next: token } = await http.ok(`GET ${records}`)
    await read({ group: topic, from: 'earliest' })
    await purge('a')
    await put('c')
    const error = await errorOf(read({ from: { token } }))
    expect(error.name).to.equal('OFFSET_OUT_OF_RANGE')
    expect(error.remedy).to.contain('delete.retention.ms')
    for (const options of [{ from: { offsets: { 0: 3 } } }, { from: 3 }, { group: topic }]) {
      const warnings: string[] = []
      expect(await read({ ...options, onWarning: ({ name }) => warnings.push(name) })).to.deep.equal(['c'])
      expect(warnings).to.deep.equal(['OFFSET_OUT_OF_RANGE'])
    }
    expect(await read({ onWarning: ({ message }) => expect.fail(message) })).to.deep.equal(['b', 'z', 'c'])
  })

  for (const filter of [undefined, 'key != "none"']) {
    it(`fails after a pause on an open connection${filter ? ', with a filter' : ''}`, async () => {
      const consumer = client.consumer({ topic, creditBytes: 1, filter })
      const loop = consumer.records()
      expect((await loop.next()).value!.keyText()).to.equal('a')
      await purge('a')
      await put('end')
      const readOn = async () => {
        for await (const record of loop) if (record.keyText() === 'end') return
      }
      expect((await errorOf(readOn())).name).to.equal('OFFSET_OUT_OF_RANGE')
    })
  }

  it('fails after a lost connection, while a live map reloads and reports the difference', async () => {
    let isCut = false
    const proxy = await TcpProxy.start(broker.port, () => (isCut ? { cutAfterBytesUp: 1 } : {}))
    const away = await connect(`ws://${proxy.address}`)
    try {
      const changes: unknown[] = []
      const map = await away.topic<number>(topic).liveMap({ onChange: (...change) => changes.push(change) })
      const consumer = away.consumer({ topic })
      const failure = errorOf(keysOf(consumer))
      await until(() => consumer.position(0) === 3)
      isCut = true
      proxy.cutAll()
      await put('b', '2')
      await purge('a')
      isCut = false
      await until(() => !map.has('a'))
      await put('c', '3')
      await until(() => map.has('c'))
      expect(Object.fromEntries(map)).to.deep.equal({ b: 2, c: 3, z: 1 })
      expect(changes).to.deep.equal([
        ['b', 2],
        ['a', undefined],
        ['c', 3],
      ])
      expect((await failure).name).to.equal('OFFSET_OUT_OF_RANGE')
      await map.close()
      await map.closed
    } finally {
      await away.close()
      await proxy.stop()
    }
  })
})
