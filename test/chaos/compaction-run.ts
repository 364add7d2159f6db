/**
 * Kills real brokers in the middle of compactions while a producer writes and deletes keys. In a cluster they stay away
 * for longer than tombstones last. In the end every copy must hold exactly the live records.
 * Runs on: the process of a long run. Touches: broker processes and their folders.
 */
import { deepStrictEqual } from 'node:assert'
import { readdirSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { type Client, connect } from '#src/client/index.js'
import { until } from '../support/cluster-fixture.js'
import { consumeAll, KeyedHistory, recordsOnDisk } from '../support/keyed-history.js'
import type { Random } from '../../bench/support/random.js'
import { createBrokers, cutPower, expectRunning, kill, type LocalBroker, logOf } from '../support/broker-processes.js'
import type { LongRun } from './in-folder.js'

const topic = 'table'
const configs = {
  'cleanup.policy': 'compact',
  'segment.bytes': '64KiB',
  'max.compaction.lag.ms': 100,
  'delete.retention.ms': 100,
}
const config = { shards: 1, journalMemoryBytes: 16 << 20, compactionCheckIntervalMs: 20 }

const logFolderOf = ({ dataFolder }: LocalBroker): string => `${dataFolder}/topics/${topic}-0`

function expectHealthy(broker: LocalBroker): void {
  expectRunning(broker)
  const log = logOf(broker)
  if (/compaction of|can't catch up|a read failed/.test(log)) throw new Error(`broker ${broker.id}: ${log}`)
}

export class CompactionRun implements LongRun<string> {
  private readonly root: string
  private readonly size: number
  private readonly rounds: number
  private readonly random: Random
  private brokers: LocalBroker[] = []
  private readonly history = new KeyedHistory()
  private client: Client | undefined
  private isWriting = true
  private killsInSwaps = 0

  constructor(root: string, size: number, rounds: number, random: Random) {
    this.root = root
    this.size = size
    this.rounds = rounds
    this.random = random
  }

  async run(): Promise<string> {
    const { root: folder, size, history } = this
    const cluster = await createBrokers({ folder, size, config }, size === 1 ? { powerCuts: 'synced' } : {})
    this.brokers = cluster.brokers
    await cluster.startAll()
    const client = (this.client = await connect({ servers: cluster.servers }))
    await client.admin().createTopic({ name: topic, configs })
    await Promise.all([this.write(client), this.killInRounds()])
    const { live } = history
    for (const broker of this.brokers) {
      const isDone = () => JSON.stringify(recordsOnDisk(logFolderOf(broker))) === JSON.stringify(live)
      await until(`broker ${broker.id} holds only live records`, isDone, 60_000).catch((error) => {
        history.check(recordsOnDisk(logFolderOf(broker)) ?? [])
        throw error
      })
      expectHealthy(broker)
    }
    deepStrictEqual(await consumeAll(client, { topic }), live)
    const kills = `${this.rounds} kills, ${this.killsInSwaps} of them in a swap`
    const who = size === 1 ? 'one broker' : 'cluster'
    return `${who}: ${kills}; the right ${live.length} of ${history.all.length} records are left`
  }

  /** The keys in use move on, so no later write can hide that an old one was lost or came back. */
  private async write(client: Client): Promise<void> {
    const { random, history } = this
    const producers = (['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const).map((compression) =>
      client.producer({ compression }),
    )
    while (this.isWriting) {
      const producer = random.pick(producers)
      const sent = Array.from({ length: random.between(1, 60) }, async () => {
        const key = `key-${Math.floor(history.all.length / 10) + random.below(300)}`
        const { offset, value } = history.add(key, random.chance(0.3) ? null : random.hex(100))
        deepStrictEqual((await producer.send({ topic, key, value })).offset, offset)
      })
      await Promise.all([...sent, delay(10)])
    }
  }

  private async killInRounds(): Promise<void> {
    const { random, size } = this
    for (let round = 0; round < this.rounds; round++) {
      const broker = random.pick(this.brokers)
      const has = (file: RegExp) => readdirSync(logFolderOf(broker)).some((name) => file.test(name))
      const moment = random.pick([/\.swap$/, /compaction-\d/])
      await delay(random.between(200, 1000))
      for (let polls = 0; polls < 3000 && !has(moment); polls++) await delay(1)
      expectHealthy(broker)
      await broker.kill()
      if (has(/\.swap$/)) this.killsInSwaps++
      if (size === 1) await cutPower([broker], random)
      else await delay(random.between(0, 1500))
      await broker.start()
    }
    this.isWriting = false
  }

  async end(): Promise<void> {
    this.isWriting = false
    await this.client?.close({ timeoutMs: 1000 }).catch(() => undefined)
    await kill(...this.brokers)
  }
}
