/**
 * Requests that wait for a quota or a turn: their order, their user, and what remains when their client leaves.
 * Runs on: the test process.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { WebSocket } from 'ws'
import { quotaLimits } from '#core/frontend/quotas/quota-limits.js'
import { readTunnelFrame, tunnelFrame, tunnelSubprotocol } from '#core/wire/protocol/tunnel-frame.js'
import { createToken } from '#src/broker/gateway/token-hashing.js'
import { type Client, connect } from '#src/client/index.js'
import { sendChanges } from '#src/client/row-requests.js'
import { batchOf, GatewayFixture } from '../support/gateway-fixture.js'
import { JsonSocket } from '../support/json-socket.js'
import { byName, produceRequest, requestFrame } from '../support/kafka-client.js'
import { batchOf as kafkaBatchOf, KafkaFixture } from '../support/kafka-fixture.js'
import { countingOnlyPauses } from '../support/patient-time.js'
import { until } from '../support/until.js'

describe('requests that wait for a quota', () => {
  const [root, shop] = [createToken(), createToken()]
  const large = 'x'.repeat(2000)
  const usualLimits = { ...quotaLimits }
  const open: { close(): unknown }[] = []
  let fixture: KafkaFixture
  let admin: Client
  let server: string
  let topic = 't'
  let noticeCount = 0

  const limit = (rate: number, action: 'set' | 'delete' = 'set') =>
    sendChanges(admin, [{ table: 'quotas', action, row: { user: 'shop', values: { producer_byte_rate: rate } } }])
  const lift = () => limit(1, 'delete')
  const http = async (path: string, method = 'GET') => {
    const headers = { authorization: `Bearer ${root.token}`, 'content-type': 'text/plain' }
    return (await fetch(`http://${server}${path}`, { method, headers })).text()
  }
  const end = async () => (await admin.admin().describeTopic(topic)).partitions[0]!.highWatermark
  const client = () => connect({ server, token: shop.token, onThrottle: () => noticeCount++ })

  /** Returns a connection that has stored one record, and whose further writes wait. */
  async function holding(...writes: object[]): Promise<JsonSocket> {
    const json = await JsonSocket.open(server)
    open.push(json)
    await json.ask({ op: 'hello', token: shop.token })
    await json.ask({ op: 'produce', topic, value: large })
    for (const write of writes) void json.ask({ op: 'produce', topic, ...write })
    await json.ask({ op: 'ping' })
    return json
  }

  before(async () => {
    const tokenEntries = JSON.stringify([
      { name: 'root', roles: ['admin'], tokenHash: `sha256:${root.tokenHash}` },
      { name: 'shop', roles: ['produce', 'consume'], topics: ['*'], tokenHash: `sha256:${shop.tokenHash}` },
    ])
    fixture = await KafkaFixture.start({
      tokenEntries,
      journalMemoryBytes: 128 << 20,
      requestRingBytes: 64 << 20,
      maxKafkaBufferBytes: 48 << 20,
      maxKafkaRequestBytes: 20 << 20,
    })
    server = `127.0.0.1:${fixture.broker.port}`
    admin = await connect({ server, token: root.token })
  })

  beforeEach(async () => {
    noticeCount = 0
    await admin.admin().createTopic({ name: (topic += 't'), partitions: 1 })
    await limit(1)
  })

  afterEach(async () => {
    Object.assign(quotaLimits, usualLimits)
    await lift()
    for (const one of open.splice(0)) await one.close()
  })

  after(async () => {
    await admin.close()
    await fixture.broker.close()
  })

  it('are stored after their client has left only with acks 0', async () => {
    const json = await holding({ value: 'stale' }, { value: 'kept', acks: 0 })
    json.close()
    await lift()
    await until(async () => (await end()) > 1)
    assert.deepEqual((await http(`/v1/topics/${topic}/records?from=earliest`)).match(/stale|kept/g), ['kept'])
  })

  for (const [requests, records] of [
    [1, 80_000],
    [1000, 1],
  ] as const) {
    it(`do not include ${requests} JSON writes whose client closes at once, without a quota`, async () => {
      await lift()
      const socket = new WebSocket(`ws://${server}`, 'streambus.json.v1')
      await once(socket, 'open')
      socket.send(JSON.stringify({ id: 1, op: 'hello', token: root.token }))
      await once(socket, 'message')
      const request = JSON.stringify({ op: 'produce', topic, records: Array(records).fill({ value: 1 }) })
      for (let left = requests; left > 0; left--) socket.send(request)
      socket.close()
      await once(socket, 'close')
      await until(async () => (await end()) === requests * records)
    })
  }

  it('keep their order while a long one is read in slices', async () => {
    await holding({ records: Array(80_000).fill({ value: 1 }) }, { value: 'last' })
    await lift()
    await until(async () => (await end()) === 80_002)
    assert.match(await http(`/v1/topics/${topic}/records?from=80001`), /last/)
  })

  /** Sends the frames behind a batch that uses up the quota, and leaves. */
  async function leaveKafka(...frames: Buffer[]): Promise<void> {
    const kafka = await fixture.connect()
    await kafka.login(shop.token)
    await kafka.produce(topic, kafkaBatchOf([large]))
    kafka.socket.end(Buffer.concat(frames))
    await kafka.closed
    await lift()
  }
  const kafkaWrite = (value: string, acks: number) =>
    requestFrame('Produce', { ...produceRequest(topic, kafkaBatchOf([value])), acks }, byName)

  it("are dropped when Kafka's client has left without its acknowledgement", async () => {
    await leaveKafka(kafkaWrite('kept', 0), kafkaWrite('stale', -1))
    await until(async () => (await end()) > 1)
    assert.equal((await admin.producer().send({ topic, value: 'new' })).offset, 2)
  })

  it("are stored with Kafka's acks 0, also behind another request", async () => {
    await leaveKafka(kafkaWrite('a', 0), requestFrame('Metadata', {}), kafkaWrite('b', 0))
    await until(async () => (await end()) === 3)
  })

  it("don't keep the turn of Kafka's large requests from other users", async () => {
    await admin.admin().alterTopicConfig(topic, { 'max.message.bytes': String(16 << 20) })
    const [slow, small, other] = await Promise.all([fixture.connect(), fixture.connect(), fixture.connect()])
    open.push(slow, small, other)
    await Promise.all([slow.login(shop.token), small.login(shop.token), other.login(root.token)])
    const value = 'x'.repeat(15 << 20)
    const frame = kafkaWrite(value, -1)
    const received = async () =>
      Number(/^streambus_kafka_received_bytes_total\S* (\d+)/m.exec(await http('/metrics'))![1])
    const before = await received()
    slow.socket.write(frame.subarray(0, -2))
    await until(async () => (await received()) >= before + frame.length - 2)
    await small.produce(topic, kafkaBatchOf([large]))
    slow.socket.write(frame.subarray(-2, -1))
    assert.equal((await other.produce(topic, kafkaBatchOf([value]))).errorCode, 0)
  })

  it('lose a right that their user loses after its client has left', async () => {
    await admin.admin().createTopic({ name: 'denied', partitions: 1 })
    const json = await holding({ topic: 'denied', value: 1, acks: 0 }, { value: 2, acks: 0 })
    json.close()
    const rule = { principal: 'User:shop', permission: 'deny', operation: 'write', resource: 'topic' } as const
    await sendChanges(admin, [{ table: 'acls', action: 'set', row: { ...rule, pattern: 'literal', name: 'denied' } }])
    await lift()
    await until(async () => (await end()) > 1)
    assert.equal((await admin.producer().send({ topic: 'denied', value: 'first' })).offset, 0)
  })

  it('let a renewed token pass, but not the login of another user', async () => {
    const json = await holding({ value: 1 })
    await json.ask({ op: 'authenticate', token: shop.token })
    let isRoot = false
    const login = json.ask({ op: 'authenticate', token: root.token }).then(() => (isRoot = true))
    await until(() => isRoot || json.pushes.length > 1)
    assert.equal(isRoot, false)
    await lift()
    await login
  })

  it('are counted if an error ends their connection', async () => {
    const json = await holding({ value: 1, acks: 0 }, { value: 2 })
    await json.ask({ op: 'authenticate', token: 'wrong' })
    assert.match(await http('/metrics'), /^streambus_dropped_batches_total\S* 1$/m)
  })

  /** Returns a client whose socket the broker has stopped reading. */
  async function paused(): Promise<Client> {
    Object.assign(quotaLimits, { heldBytes: 1 })
    const own = await client()
    const producer = own.producer({ acks: 0 })
    for (let count = 0; count < 6; count++) {
      await producer.send({ topic, value: large.repeat(20) })
      await end()
    }
    return own
  }

  it('keep close() waiting until the broker has read what was sent with acks 0', async () => {
    let isClosed = false
    const closing = (await paused()).close().then(() => (isClosed = true))
    assert.deepEqual([(await end()) < 6, isClosed], [true, false])
    await lift()
    await closing
    await until(async () => (await end()) === 6)
  })

  it('make close() fail at a timeout that the program chose', async () => {
    await assert.rejects((await paused()).close({ timeoutMs: 20 }), { name: 'REQUEST_TIMED_OUT' })
  })

  it('are repeated by put(), unless it has a newer value for the key', async () => {
    await admin.admin().alterTopicConfig(topic, { 'key.index': 'latest' })
    const own = await client()
    open.push(own)
    const keys = own.topic(topic)
    await keys.put('k', large)
    Object.assign(quotaLimits, { webSocketWaitMs: 0 })
    const outcomes = Promise.allSettled([keys.put('k', 'old'), keys.put('k', 'new')])
    await until(() => noticeCount > 1)
    await lift()
    assert.deepEqual(
      (await outcomes).map(({ status }) => status),
      ['rejected', 'fulfilled'],
    )
    assert.equal(await end(), 2)
  })

  it("keep the order of a tunnel's appends", async () => {
    await limit(20_000)
    await http('/v1/stream/s', 'PUT')
    const ws = new WebSocket(`ws://${server}`, tunnelSubprotocol)
    open.push(ws)
    const headers = { authorization: `Bearer ${shop.token}`, 'content-type': 'text/plain' }
    const sent: string[] = []
    const append = (): void => {
      const id = sent.push(String(sent.length))
      const body = `${id - 1} `.padEnd(id === 1 ? 20_500 : (id * 37) % 150)
      ws.send(tunnelFrame({ op: 'request', id, method: 'POST', target: '/v1/stream/s', headers }, body))
    }
    let answerCount = 0
    ws.on('message', (frame: Buffer) => {
      const { op } = readTunnelFrame(frame, 9999).message as { op: string }
      if (op === 'admitted') for (let count = 0; count < 30; count++) append()
      if (op === 'answer' && ++answerCount <= 70) append()
      if (op === 'answer' && answerCount === 50) void lift()
    })
    await once(ws, 'open')
    ws.send(tunnelFrame({ op: 'admit', id: 0, token: shop.token }))
    await until(() => answerCount === 100)
    assert.deepEqual((await http('/v1/stream/s')).match(/\d+/g), sent)
  })
})

describe('requests that wait for a turn', () => {
  let fixture: GatewayFixture
  let inside: any
  beforeEach(async () => {
    fixture = await GatewayFixture.open()
    inside = fixture.gateway
  })
  afterEach(() => fixture.close())

  for (const protocol of ['streambus.v1', 'streambus.json.v1']) {
    /** Returns the acks of the batches that reach the shard. */
    async function sendAndLeave(allAcks: number[], delay: (session: any) => void): Promise<number[]> {
      const client = await fixture.connect(protocol)
      const [session] = inside.connections.all
      const seen: number[] = []
      inside.context.router.proxies[0].produce = (_sender, { acks }) => seen.push(acks) && 0
      delay(session)
      for (const acks of allAcks) {
        if (session.isJson) client.sendJson({ op: 'produce', topic: 't', partition: 0, value: 1, acks })
        else void client.produce(0, batchOf(1), acks)
      }
      client.ws.close()
      // It doesn't wait for the broker to confirm the close.
      ;(client.ws as any)._socket.end()
      await until(() => session.isClosed)
      return seen
    }

    it(`run when their client closes, on ${protocol}`, async () => {
      const stopGate = () => Object.assign(inside.context.turns, { tryEnter: () => false, wait: () => undefined })
      // A client that has left gets one last turn of 4 ms, which a busy machine must not use up.
      assert.deepEqual(await countingOnlyPauses(() => sendAndLeave([1], stopGate)), [1])
    })

    it(`run later than that only with acks 0, on ${protocol}`, async () => {
      const hold = (session: any) => session.holdUntil(until(() => session.inbox.hasPeerLeft))
      assert.deepEqual(await sendAndLeave([1, 0, -1], hold), [0])
    })
  }

  it('are dropped from a tunnel whose client has left', async () => {
    const ws = new WebSocket(`ws://127.0.0.1:${inside.port}`, tunnelSubprotocol)
    await once(ws, 'open')
    const [session] = inside.connections.all
    let servedCount = 0
    session.serve = () => servedCount++
    const left = until(() => session.isClosed)
    session.holdUntil(left)
    ws.send(tunnelFrame({ op: 'request', id: 1, method: 'PUT', target: '/v1/stream/s', headers: {} }))
    ws.close()
    await left
    assert.deepEqual([servedCount, session.hasWaitingRequests], [0, false])
  })

  it('reach a coordinator in one lane from all connections without tokens', async () => {
    await Promise.all([fixture.connect(), fixture.connect()])
    const senders: unknown[] = []
    inside.context.router.proxies[0].request = (_type, _id, _size, _reply, { sender }) => sender && senders.push(sender)
    for (const session of inside.connections.all) void inside.services.groups.sendHere(session, 0, 0, new Uint8Array(0))
    assert.deepEqual([senders.length, new Set(senders).size], [2, 1])
  })
})
