/**
 * The wall clock is set forward and back under a running broker: nothing waits for the time that was taken away, and
 * retention takes no records for a time that never passed.
 * Runs on: the test process, with a broker as a process of its own. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Client, connect } from '#src/client/index.js'
import { type LocalBroker, logOf, startBrokerProcess } from '../support/broker-processes.js'
import { JsonSocket } from '../support/json-socket.js'
import { until } from '../support/until.js'

/** Less than the hour by which records may be ahead of the broker's clock. */
const setBackMs = 1_800_000
const dayMs = 86_400_000

describe('a broker whose clock is set', () => {
  let folder: string
  let broker: LocalBroker
  let client: Client

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'streambus-clock-'))
    await start(0)
  })

  async function start(shiftMs: number): Promise<void> {
    setClock(shiftMs)
    const small = { journalMemoryBytes: 4 << 20, shards: 1, pinShards: false, retentionCheckIntervalMs: 50 } as const
    broker = await startBrokerProcess(
      { dataFolder: join(folder, 'data'), ...small },
      { clockFile: join(folder, 'clock') },
    )
    client = await connect({ server: broker.server, requestTimeoutMs: 5000 })
  }

  async function restart(shiftMs: number): Promise<void> {
    await client.close()
    await broker.kill()
    await start(shiftMs)
  }

  afterEach(async () => {
    await client.close().catch(() => undefined)
    await broker.kill()
    rmSync(folder, { recursive: true })
  })

  function setClock(shiftMs: number): void {
    writeFileSync(join(folder, 'clock'), String(shiftMs))
  }

  /** How far the broker's clock is ahead of ours. */
  async function aheadMs(): Promise<number> {
    return ((await client.admin().clusterStatus())['timeMs'] as number) - Date.now()
  }

  async function produce(count: number): Promise<void> {
    const producer = client.producer()
    for (let index = 0; index < count; index++) await producer.send({ topic: 't', partition: 0, value: `v${index}` })
    await producer.close()
  }

  // What waited for the half hour would not end before the test has to.
  it('back by half an hour answers waiting fetches, makes and deletes topics, and keeps what it is given', async () => {
    const admin = client.admin()
    await admin.createTopic({ name: 't', partitions: 1 })
    await produce(1)
    setClock(-setBackMs)
    await until(async () => (await aheadMs()) < -setBackMs / 2)
    // Busy, so that the shard never sleeps: it has to look at its messages all the same.
    let isBusy = true
    const busy = (async () => {
      while (isBusy) await produce(20)
    })()
    await admin.createTopic({ name: 'made-later', partitions: 3 })
    await admin.deleteTopic('made-later')
    isBusy = false
    await busy
    // At the end of the log: each fetch waits its time, then is answered with nothing.
    const { highWatermark } = (await admin.describeTopic('t')).partitions[0]!
    const socket = await JsonSocket.open(broker.server)
    const fetch = { op: 'fetch', topic: 't', partition: 0, offset: highWatermark, minBytes: 1, maxWaitMs: 2000 }
    const fetched = socket.ask(fetch)
    // The shard takes requests in their order: then it has the fetch.
    await socket.ask({ op: 'describeTopic', topic: 't' })
    setClock(-2 * setBackMs)
    expect(await fetched).to.deep.include({ ok: true, records: [] })
    socket.close()
  })

  it('ahead by a month does not let retention take what is an hour old, and tells of it', async () => {
    const admin = client.admin()
    await admin.createTopic({ name: 't', partitions: 1, configs: { 'retention.ms': String(dayMs) } })
    const bySize = { 'segment.bytes': '65536', 'retention.bytes': '65536' }
    await admin.createTopic({ name: 'by-size', partitions: 1, configs: bySize })
    await produce(50)
    setClock(30 * dayMs)
    // The shard and the metadata worker each warn, in either order.
    await until(() => logOf(broker).includes('retention by time') && logOf(broker).includes('nothing expires'))
    expect(logOf(broker)).to.match(/warn .*clock.*30\.0 days.*retention/)
    expect(logOf(broker)).to.match(/warn .*30 days ahead.*nothing expires for 24 h/)
    // Retention goes on to look, and to take what is too much.
    const producer = client.producer()
    await until(async () => {
      await producer.send({ topic: 'by-size', value: Buffer.alloc(60_000) })
      return (await admin.describeTopic('by-size')).partitions[0]!.logStartOffset > 0
    })
    await producer.close()
    const { logStartOffset, highWatermark } = (await admin.describeTopic('t')).partitions[0]!
    expect({ logStartOffset, highWatermark }).to.deep.equal({ logStartOffset: 0, highWatermark: 50 })
  })

  it('ahead by eight days between two runs holds expiry through restarts, until the operator confirms it', async () => {
    const startOf = async (topic: string) => (await client.admin().describeTopic(topic)).partitions[0]!.logStartOffset
    await client.admin().createTopic({ name: 't', partitions: 1 })
    const bySize = { 'segment.bytes': '65536', 'retention.bytes': '65536' }
    await client.admin().createTopic({ name: 'by-size', partitions: 1, configs: bySize })
    await produce(5)
    for (let run = 0; run < 2; run++) {
      await restart(8 * dayMs)
      await until(() => logOf(broker).includes('nothing expires'))
      expect(logOf(broker)).to.match(/warn .*8 days ahead.*nothing expires for 24 h.*maxExpiryHoldMs=0/)
      const producer = client.producer()
      const before = await startOf('by-size')
      await until(async () => {
        await producer.send({ topic: 'by-size', value: Buffer.alloc(60_000), timestampMs: Date.now() + 8 * dayMs })
        return (await startOf('by-size')) > before + 1
      })
      await producer.close()
      expect(await startOf('t')).to.equal(0)
    }
    expect(JSON.stringify((await client.admin().clusterStatus())['clockProblems'])).to.contain('8 days ahead')
    await client.admin().alterBrokerConfig({ maxExpiryHoldMs: 0 })
    await until(async () => (await startOf('t')) === 5)
    expect((await client.admin().clusterStatus())['clockProblems']).to.deep.equal([])
  })

  it('ahead between two runs hides the streams that are due, and has them again once it is right', async () => {
    const ask = async (method: string, name: string, headers = {}) =>
      (await fetch(`http://${broker.server}/v1/stream/drafts/${name}`, { method, headers })).status
    const hour = { 'stream-ttl': '3600' }
    await client.admin().createTopic({ name: 'drafts', partitions: 1, configs: { kind: 'streams' } })
    expect([await ask('PUT', 'kept', hour), await ask('PUT', 'replaced', hour)]).to.deep.equal([201, 201])
    await restart(8 * dayMs)
    expect([await ask('GET', 'kept'), await ask('PUT', 'replaced', hour)]).to.deep.equal([404, 503])
    const soon = { 'stream-expires-at': new Date(Date.now() + 8 * dayMs + 200).toISOString() }
    expect(await ask('PUT', 'dated', soon)).to.equal(201)
    await until(async () => (await ask('HEAD', 'dated')) === 404)
    await restart(0)
    expect([await ask('GET', 'kept'), await ask('GET', 'replaced')]).to.deep.equal([200, 200])
  })
})
