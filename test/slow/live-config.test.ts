/**
 * Every key that needs no restart takes effect in a broker that runs: each is changed over the wire, and its effect is
 * seen.
 * Runs on: the test process with a broker in it. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { request } from 'node:http'
import { WebSocket } from 'ws'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { brokerConfigRows } from '#core/base/config/broker-config.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter } from '#core/wire/protocol/frame.js'
import { type Log, silentLog } from '#src/broker/process/log-sink.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import type { BrokerConfigChanges, Client } from '#src/client/index.js'
import { connect } from '#src/client/index.js'
import { type Answer, batchOf, codeOf, RawClient } from '../support/gateway-fixture.js'
import { makeBatch } from '../support/log-fixture.js'
import { runCli } from '../support/run-cli.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { until } from '../support/until.js'

const small = { journalMemoryBytes: 4 << 20, volatileMemoryBytes: 2 << 20, shards: 1, pinShards: false } as const
const throttled = codeOf('THROTTLING_QUOTA_EXCEEDED')

describe('a key that needs no restart', function () {
  let folder: string
  let broker: Broker
  let client: Client
  let partitionId: number
  const said: string[] = []
  let level = ''
  const log: Log = { ...silentLog, info: (text) => void said.push(text), setLevel: (next) => void (level = next) }

  before(async () => {
    folder = temporaryFolder()
    broker = await startBroker({ ...small, dataFolder: folder, port: 0, log })
    client = await connect({ server: `127.0.0.1:${broker.port}` })
    await client.admin().createTopic({ name: 't', partitions: 1 })
    partitionId = (await client.admin().describeTopic('t')).partitions[0]!.partitionId
  })

  after(async () => {
    await client.close()
    await broker.close()
  })

  const set = (changes: BrokerConfigChanges) => client.admin().alterBrokerConfig(changes)

  function statusFor(host: string, path = '/metrics'): Promise<number | undefined> {
    return new Promise((resolve, reject) => {
      const options = { port: broker.port, host: '127.0.0.1', path, headers: { host } }
      const asked = request(options, (answer) => {
        answer.resume()
        resolve(answer.statusCode)
      })
      asked.on('error', reject)
      asked.end()
    })
  }

  /** Of a page of that origin: the code that it is closed with, or undefined when it stays open. */
  function closeCodeFor(origin: string): Promise<number | undefined> {
    return new Promise((resolve, reject) => {
      const socket = new WebSocket(broker.url, ['streambus.json.v1'], { headers: { origin } })
      socket.on('open', () => socket.send('{"op":"ping"}'))
      socket.on('message', (data) => {
        if (!String(data).includes('brokerTimeMs')) return
        socket.close()
        resolve(undefined)
      })
      socket.on('close', (code) => resolve(code))
      socket.on('error', reject)
    })
  }

  async function greeted(): Promise<RawClient> {
    const raw = new RawClient(new WebSocket(broker.url, ['streambus.v1']))
    await raw.opened
    return raw
  }

  async function hello(raw: RawClient): Promise<codecs.HelloResponse> {
    const greeting = { protocolVersion: 1, clientName: 'test' }
    const { body } = await raw.ask('Hello', (writer) => codecs.writeHelloRequest(writer, greeting))
    return codecs.readHelloResponse(new ByteReader(body))
  }

  /** Several messages in one frame: the broker looks at all of them before any is answered. */
  async function inOneFrame(
    count: number,
    name: string,
    write: (body: Parameters<typeof codecs.writeFetchRequest>[0]) => void,
  ) {
    const raw = await greeted()
    await hello(raw)
    const writer = new FrameWriter(1 << 20)
    const answers = Array.from({ length: count }, () => raw.put(writer, name, write))
    raw.send(writer.view())
    const codes = (await Promise.all(answers)).map(({ error }) => error?.code ?? 0)
    raw.ws.close()
    return codes
  }

  async function fetchNow(maxBytes: number, offset: number, maxWaitMs: number): Promise<codecs.FetchResponse> {
    const raw = await greeted()
    await hello(raw)
    const { body } = await raw.fetch({ partitionId, offset, maxBytes, minBytes: maxWaitMs > 0 ? 1 : 0, maxWaitMs })
    raw.ws.close()
    return codecs.readFetchResponse(new ByteReader(body))
  }

  /** Each sees that its key has no effect yet, changes it, and sees the effect. */
  const effects: Readonly<Record<string, () => Promise<void>>> = {
    async allowedHosts() {
      expect(await statusFor('bus.example')).to.equal(403)
      await set({ allowedHosts: ['bus.example', 'other.example'] })
      expect(await statusFor('bus.example')).to.equal(200)
    },
    async allowedOrigins() {
      expect(await closeCodeFor('https://dash.example')).to.equal(4403)
      await set({ allowedOrigins: ['https://dash.example'] })
      expect(await closeCodeFor('https://dash.example')).to.equal(undefined)
    },
    async console() {
      expect(await statusFor('localhost', '/')).to.equal(200)
      await set({ console: false })
      expect(await statusFor('localhost', '/')).to.equal(404)
    },
    async logLevel() {
      await set({ logLevel: 'debug' })
      expect(level).to.equal('debug')
    },
    async diskReserveBytes() {
      const offset = async () => (await client.admin().describeTopic('t')).partitions[0]!.highWatermark
      const raw = await greeted()
      await hello(raw)
      const answerOf = async () => (await raw.produce(partitionId, batchOf(1))).error?.code ?? 0
      const before = await offset()
      expect(await answerOf()).to.equal(0)
      await set({ diskReserveBytes: '1TiB' })
      await until(async () => (await answerOf()) === codeOf('DISK_RESERVE_REACHED'))
      await set({ diskReserveBytes: 1 })
      await until(async () => (await answerOf()) === 0)
      expect(await offset()).to.be.greaterThan(before)
      raw.ws.close()
    },
    async maxConnections() {
      await set({ maxConnections: 1 })
      const refused = new RawClient(new WebSocket(broker.url, ['streambus.v1']))
      await refused.closed
      expect(refused.failure()?.code).to.equal(codeOf('TOO_MANY_CONNECTIONS'))
    },
    async maxInFlightBytesPerConnection() {
      const batch = batchOf(1, 40_000)
      const produce = () =>
        inOneFrame(2, 'Produce', (body) => codecs.writeProduceRequest(body, { partitionId, acks: -1, batch }))
      expect(await produce()).to.deep.equal([0, 0])
      await set({ maxInFlightBytesPerConnection: '64KiB' })
      expect(await produce()).to.deep.equal([0, throttled])
    },
    async maxInFlightRequestsPerConnection() {
      const list = () =>
        inOneFrame(2, 'ListOffsets', (body) => codecs.writeListOffsetsRequest(body, { partitionId, timestampMs: -1 }))
      expect(await list()).to.deep.equal([0, 0])
      await set({ maxInFlightRequestsPerConnection: 1 })
      expect(await list()).to.deep.equal([0, throttled])
    },
    async maxSubscriptionsPerConnection() {
      const raw = await greeted()
      await hello(raw)
      const codeFor = async (subscriptionId: number) =>
        (await raw.subscribe({ subscriptionId, partitionId, offset: -1, creditBytes: 1000 })).error?.code ?? 0
      expect([await codeFor(1), await codeFor(2)]).to.deep.equal([0, 0])
      await set({ maxSubscriptionsPerConnection: 2 })
      expect(await codeFor(3)).to.equal(throttled)
      raw.ws.close()
    },
    async maxFetchBytes() {
      const producer = client.producer()
      for (let index = 0; index < 4; index++) await producer.send({ topic: 't', value: 'x'.repeat(50_000) })
      await producer.close()
      const bytes = async () => (await fetchNow(1 << 20, 0, 0)).batches.length
      expect(await bytes()).to.be.greaterThan(200_000)
      await set({ maxFetchBytes: '64KiB' })
      expect(await bytes()).to.be.lessThan(120_000)
    },
    async maxFetchWaitMs() {
      await set({ maxFetchWaitMs: 0 })
      const { highWatermark } = await fetchNow(1000, 0, 0)
      const started = performance.now()
      await fetchNow(1000, highWatermark, 60_000)
      expect(performance.now() - started).to.be.lessThan(50_000)
    },
    async idleTimeoutMs() {
      const before = await greeted()
      await set({ idleTimeoutMs: '9s' })
      const after = await greeted()
      expect((await hello(before)).idleTimeoutMs, 'one that is open keeps what it was told').to.equal(120_000)
      expect((await hello(after)).idleTimeoutMs).to.equal(9000)
      before.ws.close()
      after.ws.close()
    },
    async retentionCheckIntervalMs() {
      const configs = { 'segment.bytes': '64KiB', 'retention.bytes': '64KiB' }
      await client.admin().createTopic({ name: 'short', partitions: 1, configs })
      const producer = client.producer()
      for (let index = 0; index < 100; index++) await producer.send({ topic: 'short', value: 'x'.repeat(40_000) })
      await producer.close()
      const start = async () => (await client.admin().describeTopic('short')).partitions[0]!.logStartOffset
      expect(await start()).to.equal(0)
      await set({ retentionCheckIntervalMs: 10 })
      await until(async () => (await start()) > 0)
    },
    async producerIdExpirationMs() {
      const raw = await greeted()
      await hello(raw)
      const { producerId } = codecs.readInitProducerIdResponse(new ByteReader((await raw.ask('InitProducerId')).body))
      const send = async (baseSequence: number) => {
        const batch = makeBatch({ baseOffset: 0, producer: { id: producerId, epoch: 0, sequence: baseSequence } })
        return raw.produce(partitionId, batch)
      }
      const offsetOf = ({ body }: Answer) => codecs.readProduceResponse(new ByteReader(body)).baseOffset
      const first = offsetOf(await send(0))
      await set({ retentionCheckIntervalMs: 10 })
      expect((await send(50)).error?.code).to.equal(codeOf('OUT_OF_ORDER_SEQUENCE_NUMBER'))
      expect(offsetOf(await send(0)), 'a retry').to.equal(first)
      await set({ producerIdExpirationMs: '1s' })
      // Of a producer that is forgotten the same batch is a new one. Asking again is a sign of life: rarely enough.
      while (offsetOf(await send(0)) === first) await new Promise((resolve) => setTimeout(resolve, 1500))
      await set({ retentionCheckIntervalMs: null })
      raw.ws.close()
    },
    async scrubIntervalMs() {
      await set({ scrubIntervalMs: 10 })
      await until(() => said.some((text) => text.startsWith('scrubbed ')))
    },
  }

  /** Held by another test: what they limit can't be brought about here. */
  const elsewhere = {
    maxInFlightBytes: 'test/unit/gateway/reconfigure.test.ts',
    maxFetches: 'test/unit/gateway/shared-limits.test.ts',
    oidcIssuers: 'test/unit/oidc/protocols.test.ts',
    maxSubscriptions: 'test/unit/gateway/shared-limits.test.ts',
    maxConnectionsPerPrincipal: 'test/unit/gateway/connection-limits.test.ts',
    maxConnectionsPerAddress: 'test/unit/gateway/connection-limits.test.ts',
    shutdownTimeoutMs: 'test/slow/systemd.test.ts',
    maxExpiryHoldMs: 'test/slow/clock.test.ts',
    archiveIntervalMs: 'test/archive/restore.test.ts',
    backupRetentionMs: 'test/archive/restore.test.ts',
    archiveBytesPerSecond: 'test/archive/restore.test.ts',
    archiveCacheBytes: 'test/archive/tiering.test.ts',
    replaceAfterMs: 'test/cluster/repair.test.ts',
    maxAccessAgeMs: 'test/cluster/stale-access.test.ts',
    balanceByLoad: 'test/cluster/balancing.test.ts',
    balanceIntervalMs: 'test/cluster/balancing.test.ts',
    compactionCheckIntervalMs: 'test/scenario/compaction.test.ts',
    compactionBytesPerSecond: 'test/scenario/compaction.test.ts',
    catchUpBytesPerSecond: 'test/cluster/repair.test.ts',
    tracingSpansPerSecond: 'test/tracing/spans.test.ts',
    ignoredClusterSettings: 'test/unit/broker/live-config.test.ts',
  }

  it('is in this test, each', () => {
    const changeable = Object.entries(brokerConfigRows).filter(([, row]) => !row.restart)
    const tested = [...Object.keys(effects), ...Object.keys(elsewhere)]
    expect(tested).to.have.members(changeable.map(([key]) => key))
  })

  for (const [key, see] of Object.entries(effects)) {
    it(`takes effect: ${key}`, async () => {
      try {
        await see()
        expect((await client.admin().describeBrokerConfig([key]))[0]).to.deep.include({
          key,
          source: 'set while running',
        })
      } finally {
        await set({ [key]: null })
      }
      expect((await client.admin().describeBrokerConfig([key]))[0]!.source).not.to.equal('set while running')
    })
  }

  it('is told and set on the command line; what needs a restart is refused with where to put it', async () => {
    const run = (...args: string[]) =>
      runCli(['broker', 'config', ...args], { env: { STREAMBUS_SERVER: `127.0.0.1:${broker.port}` } })
    const { stdout, stderr } = await run('set', 'maxConnections=99', 'idleTimeoutMs=5m')
    expect(stdout).to.match(
      /^KEY +VALUE +FROM +CHANGES\nmaxConnections +99 +set while running +running\nidleTimeoutMs +5m /,
    )
    expect(stderr).to.contain('until the next start')
    expect((await run('get', 'maxConnections', '--json')).stdout).to.contain('"value": "99"')
    expect((await run('get')).stdout).to.match(/^maxFrameBytes +16MiB +default +restart$/m)
    const refused = await run('set', 'port=9401')
    expect(refused.stderr).to.contain('error: port needs a restart: give it to startBroker()')
    expect(refused.exitCode).to.equal(1)
    expect((await run('set', '--unset', 'maxConnections', '--unset', 'idleTimeoutMs')).stdout).to.contain('10000')
    expect((await run('set')).exitCode).to.equal(2)
  })
})
