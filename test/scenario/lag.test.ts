/**
 * A group's lag in time and in records: after a restart, inside a batch, and after partitions were added.
 * Runs on: the test process, with a broker in it.
 */
import { expect } from 'chai'
import { type Broker, type Client, connect, startBroker } from '#src/index.js'
import { runCli } from '../support/run-cli.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { until } from '../support/until.js'

const minuteMs = 60_000

describe("a group's lag", () => {
  const dataFolder = temporaryFolder()
  let broker: Broker
  let client: Client

  async function start(): Promise<void> {
    const small = { port: 0, shards: 1, journalMemoryBytes: 4 << 20, pinShards: false, diskReserveBytes: 1 }
    broker = await startBroker({ ...small, dataFolder, logLevel: 'silent' })
    client = await connect(broker.url)
  }
  async function stop(): Promise<void> {
    await client.close()
    await broker.close()
  }
  before(start)
  after(() => stop())

  /** Returns the timestamp that the lag in time counts from, as an interval, since the clock runs meanwhile. */
  async function sinceOf(topic: string, offset: number): Promise<[number, number]> {
    await client.admin().resetOffsets(topic, offset, { topic })
    let span!: [number, number]
    // The first answer may come before a compressed batch is read.
    for (let round = 0; round < 2; round++) {
      const beforeMs = Date.now()
      const { lagMs } = await client.admin().describeGroup(topic)
      span = [beforeMs - lagMs - 1000, Date.now() - lagMs + 1000]
    }
    return span
  }

  it('is the age of the first unread record, in the journal and in a segment, also inside a batch', async () => {
    const firstMs = Date.now() - 600 * minuteMs
    const recordsOf = (topic: string) =>
      Array.from({ length: 40 }, (_, at) => ({
        topic,
        value: 'v'.repeat(50),
        timestampMs: firstMs + at * 10 * minuteMs,
      }))
    const topics = ['singles', 'batch', 'packed']
    for (const name of topics) await client.admin().createTopic({ name })
    for (const record of recordsOf('singles')) await client.producer().send(record)
    await client.producer().sendBatch(recordsOf('batch'))
    await client.producer({ compression: 'gzip' }).sendBatch(recordsOf('packed'))
    for (const place of ['the journal', 'a segment']) {
      for (const topic of topics) {
        for (const offset of [0, 1, 17, 39]) {
          const timeMs = firstMs + offset * 10 * minuteMs
          expect(timeMs, `${topic} at ${offset} in ${place}`).to.be.within(...(await sinceOf(topic, offset)))
        }
      }
      await stop()
      await start()
    }
    await client.admin().resetOffsets('singles', 1, { topic: 'singles' })
    const seconds = await until('the metric has the group', async () => {
      const metrics = await (await fetch(`http://127.0.0.1:${broker.port}/metrics`)).text()
      return /^streambus_group_lag_seconds\{group="singles"\} (.*)$/m.exec(metrics)?.[1]
    })
    expect(Number(seconds)).to.be.within(590 * 60, 595 * 60)
  })

  it('takes no marker and no aborted record for an unread one', async () => {
    const topic = 'booked'
    await client.admin().createTopic({ name: topic })
    const producer = client.producer({ transactionalId: topic })
    const write = (timestampMs: number) => (tx) => tx.send({ topic, value: 'v', timestampMs })
    await producer.transaction(write(Date.now()))
    await client.admin().resetOffsets(topic, 1, { topic })
    const aborted = producer.transaction(async (tx) => {
      await write(Date.now() - 300 * minuteMs)(tx)
      throw new Error('no')
    })
    await aborted.catch(() => undefined)
    await until(
      'both markers are there',
      async () => (await client.admin().describeGroup(topic)).partitions[0].endOffset === 4,
    )
    expect(await client.admin().describeGroup(topic)).to.include({ lagRecords: 0, lagMs: 0, isExact: true })
    const timeMs = Date.now() - 100 * minuteMs
    await producer.transaction(async (tx) => {
      await write(timeMs)(tx)
      // The record may yet be aborted.
      expect(await client.admin().describeGroup(topic)).to.include({ lagRecords: 1, isExact: false })
    })
    await until('it has ended', async () => (await client.admin().describeGroup(topic)).partitions[0].endOffset === 6)
    expect(timeMs).to.be.within(...(await sinceOf(topic, 1)))
    expect(await client.admin().describeGroup(topic)).to.include({ lagRecords: 1, isExact: true })
  })

  describe('after partitions were added while it had no members', () => {
    async function grown(topic: string): Promise<void> {
      await client.admin().createTopic({ name: topic, partitions: 2 })
      await client.producer().send({ topic, partition: 0, value: 'old' })
      expect(await read(topic)).to.equal(0)
      await client.admin().addPartitions(topic, { partitions: 4 })
      await client.producer().sendBatch(Array.from({ length: 100 }, (_, key) => ({ topic, key: `${key}`, value: 'v' })))
    }
    async function read(topic: string): Promise<number> {
      let count = 0
      for await (const _ of client.consumer({ topic, group: topic, from: 'latest', untilEnd: true }).records()) count++
      return count
    }

    it('includes them, and a consumer with from: latest reads all their records', async () => {
      await grown('read')
      const { lagRecords, partitions } = await client.admin().describeGroup('read')
      expect([lagRecords, partitions.length]).to.deep.equal([100, 4])
      expect(await read('read')).to.equal(100)
    })

    it('is gone after a reset to the end', async () => {
      await grown('reset')
      const { stdout } = await runCli([
        'group',
        'reset-offsets',
        'reset',
        '--to',
        'latest',
        '-y',
        '--server',
        broker.url,
      ])
      expect(stdout).to.contain('100 records will be skipped')
      expect(await read('reset')).to.equal(0)
    })
  })
})
