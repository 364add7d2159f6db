/**
 * The history survives restarts, and stays small: a real broker with a sample every 100 ms.
 * Runs on: the test process with a broker in it. Touches: a temporary folder.
 */
import { expect } from 'chai'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { GetHistoryResponse } from '#core/wire/protocol/codecs.generated.js'
import { type Broker, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect } from '#src/client/index.js'
import { askBroker } from '../support/console-client.js'

const small = { journalMemoryBytes: 4 << 20, volatileMemoryBytes: 2 << 20, shards: 1, pinShards: false } as const

describe('the history on disk', () => {
  let folder: string
  let broker: Broker
  let client: Client

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'streambus-history-'))
  })

  afterEach(() => rmSync(folder, { recursive: true, force: true }))

  async function start(): Promise<void> {
    broker = await startBroker({ ...small, dataFolder: folder, port: 0, testHooks: { historyIntervalMs: 100 } })
    client = await connect({ server: `127.0.0.1:${broker.port}` })
  }

  async function stop(): Promise<void> {
    await client.close()
    await broker.close()
  }

  /** Looks until the history is as wanted. */
  async function historyWith(isWanted: (history: GetHistoryResponse) => boolean): Promise<GetHistoryResponse> {
    for (;;) {
      const history = await askBroker(client, 'GetHistory', { sinceMs: 0 })
      if (isWanted(history)) return history
      await delay(20)
    }
  }

  const trafficOf = (name: string) => askBroker(client, 'GetTopicHistory', { name, sinceMs: 0 })

  it('is there again after a restart, with what happened and the traffic of each topic', async () => {
    await start()
    await client.admin().createTopic({ name: 'orders' })
    const producer = client.topic('orders').producer()
    await Promise.all(Array.from({ length: 50 }, () => producer.send({ value: 'x' })))
    await historyWith((history) => history.samples.some(({ writtenPerS }) => writtenPerS > 0))
    // Topics have their figures up to a second later.
    while (Math.max(...(await trafficOf('orders')).writtenPerS) === 0) await delay(20)
    await stop()

    await start()
    const { isWhole, samples, events } = await askBroker(client, 'GetHistory', { sinceMs: 0 })
    expect(isWhole).to.equal(true)
    expect(samples.some(({ writtenPerS }) => writtenPerS > 0)).to.equal(true)
    expect(samples.map(({ timeMs }) => timeMs)).to.deep.equal(samples.map(({ timeMs }) => timeMs).sort((a, b) => a - b))
    // A busy machine can make any commit slow enough for an event.
    const isOfTest = ({ text }) => !text.startsWith('Synced writes took')
    const texts = events.filter(isOfTest).map(({ text }) => text.replace(/version \S+/, 'version V'))
    expect(texts).to.deep.equal([
      'The broker started, version V',
      'Topic orders was created with 1 partition',
      'The broker stops',
      'The broker started, version V',
    ])
    const { writtenPerS, timesMs } = await trafficOf('orders')
    expect(timesMs).to.have.length.at.least(samples.length)
    expect(Math.max(...writtenPerS)).to.be.greaterThan(0)
    // What was before the start comes once, though the topic is read again and again.
    await historyWith((history) => history.samples.length > samples.length)
    const seenMs = Math.max(samples.at(-1)!.timeMs, ...events.map(({ timeMs }) => timeMs))
    await historyWith((history) => history.samples.at(-1)!.timeMs > seenMs)
    const again = await askBroker(client, 'GetHistory', { sinceMs: seenMs })
    expect(again.samples).to.have.length.above(0)
    expect(again.samples.every(({ timeMs }) => timeMs > seenMs)).to.equal(true)
    expect(again.events.filter(isOfTest)).to.deep.equal([])
    await stop()
  })

  it("is no traffic of users, and its topic isn't listed unless asked for", async () => {
    await start()
    const { samples } = await historyWith((history) => history.samples.length > 5)
    expect(samples.map(({ writtenPerS }) => writtenPerS)).to.deep.equal(samples.map(() => 0))
    const list = { query: '', sort: 'name', skip: 0, limit: 10, internal: false, points: 0 }
    expect((await askBroker(client, 'ListTopics', list)).items).to.deep.equal([])
    const { items } = await askBroker(client, 'ListTopics', { ...list, internal: true })
    expect(items.map(({ name, isInternal }) => [name, isInternal])).to.deep.equal([['__streambus_history', true]])
    await stop()
  })

  it('counts each refused write once, also over HTTP', async () => {
    await start()
    const countIn = ({ samples }) => samples.reduce((sum, { refused }) => sum + refused, 0)
    try {
      await client.admin().createTopic({ name: 'checked', configs: { 'schema.validation': 'id' } })
      await fetch(`http://127.0.0.1:${broker.port}/v1/topics/checked/records`, { method: 'POST', body: '{}' })
      const refusal = await client.producer().send({ topic: 'checked', value: '{}' }).catch(String)
      expect(refusal).to.include('the record must fit the subject checked-value')
      const refusedAtMs = Date.now()
      expect(countIn(await historyWith(({ samples }) => samples.at(-2)?.timeMs > refusedAtMs))).to.equal(2)
    } finally {
      await stop()
    }
  })

  it('is beside the reason why a connection is slow', async () => {
    await start()
    await client.admin().createTopic({ name: 'orders' })
    const { partitionId } = (await client.admin().describeTopic('orders')).partitions[0]!
    await askBroker(client, 'Subscribe', { subscriptionId: 99, partitionId, offset: -1, creditBytes: 1 })
    const producer = client.topic('orders').producer()
    const list = { query: '', onlySlow: true, skip: 0, limit: 10 }
    for (;;) {
      await producer.send({ value: 'x' })
      const { slow, items } = await askBroker(client, 'ListConnections', list)
      if (slow === 0) continue
      expect(items[0]).to.include({ state: 'no credit', creditShare: 0 })
      expect(items[0]!.why).to.include('It has granted no credit for')
      expect(items[0]!.behindRecords).to.be.greaterThan(0)
      break
    }
    await stop()
  })
})
