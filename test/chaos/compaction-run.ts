/**
 * Kills real brokers in the middle of compactions while a producer writes and deletes keys. In a cluster they stay away
 * for longer than tombstones last. In the end every copy must hold exactly the live records.
 * Runs on: the process of a long run. Touches: broker processes and their folders.
 */
import { deepStrictEqual } from 'node:assert'
import { mkdirSync, readdirSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { freePort } from '#src/tools/bench/free-port.js'
import { type Client, connect } from '#src/client/index.js'
import { until } from '../support/cluster-fixture.js'
import { consumeAll, KeyedHistory, recordsOnDisk } from '../support/keyed-history.js'
import type { Random } from '../../bench/support/random.js'
import { rollBack } from '../support/roll-back.js'
import { BrokerProcess } from './broker-process.js'
import type { LongRun } from './in-folder.js'

const topic = 'table'
const configs = {
  'cleanup.policy': 'compact',
  'segment.bytes': '64KiB',
  'max.compaction.lag.ms': 100,
  'delete.retention.ms': 100,
}
const diskModule = fileURLToPath(new URL('../support/power-cut-disk.js', import.meta.url))

export class CompactionRun implements LongRun<string> {
  private readonly root: string
  private readonly ids: readonly number[]
  private readonly rounds: number
  private readonly random: Random
  private readonly ports: { port: number; peerPort: number }[] = []
  private readonly brokers: BrokerProcess[] = []
  private readonly history = new KeyedHistory()
  private client: Client | undefined
  private isWriting = true
  private killsInSwaps = 0

  constructor(root: string, size: number, rounds: number, random: Random) {
    this.root = root
    this.ids = Array.from({ length: size }, (_, id) => id)
    this.rounds = rounds
    this.random = random
  }

  async run(): Promise<string> {
    const { ids, history } = this
    mkdirSync(this.root)
    for (const id of ids) this.ports[id] = { port: await freePort(), peerPort: await freePort() }
    await Promise.all(ids.map((id) => this.start(id)))
    const client = (this.client = await connect({ servers: this.brokers.map(({ server }) => server) }))
    await client.admin().createTopic({ name: topic, configs })
    await Promise.all([this.write(client), this.killInRounds()])
    const { live } = history
    for (const id of ids) {
      const isDone = () => JSON.stringify(recordsOnDisk(this.logFolder(id))) === JSON.stringify(live)
      await until(`broker ${id} holds only live records`, isDone, 60_000).catch((error) => {
        history.check(recordsOnDisk(this.logFolder(id)) ?? [])
        throw error
      })
      this.expectHealthy(id)
    }
    deepStrictEqual(await consumeAll(client, { topic }), live)
    const kills = `${this.rounds} kills, ${this.killsInSwaps} of them in a swap`
    const who = ids.length === 1 ? 'one broker' : 'cluster'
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
    const { random, ids } = this
    for (let round = 0; round < this.rounds; round++) {
      const id = random.pick(ids)
      const has = (file: RegExp) => readdirSync(this.logFolder(id)).some((name) => file.test(name))
      const moment = random.pick([/\.swap$/, /compaction-\d/])
      await delay(random.between(200, 1000))
      for (let polls = 0; polls < 3000 && !has(moment); polls++) await delay(1)
      this.expectHealthy(id)
      await this.brokers[id]!.kill()
      if (has(/\.swap$/)) this.killsInSwaps++
      if (ids.length === 1) rollBack(`${this.root}/side`, `${this.root}/${id}`, random)
      else await delay(random.between(0, 1500))
      await this.start(id)
    }
    this.isWriting = false
  }

  private expectHealthy(id: number): void {
    const { hasEnded, complaint } = this.brokers[id]!
    if (hasEnded || /compaction of|can't catch up|a read failed/.test(complaint))
      throw new Error(`broker ${id}: ${complaint}`)
  }

  private logFolder(id: number): string {
    return `${this.root}/${id}/topics/${topic}-0`
  }

  private start(brokerId: number): Promise<void> {
    const clusterPeers = this.ports.map(({ peerPort }) => `127.0.0.1:${peerPort}`)
    const options = {
      brokerId,
      ...this.ports[brokerId],
      ...(this.ids.length === 1 ? { diskModule } : { clusterPeers, clusterSecret: 'the secret of a test cluster' }),
      dataFolder: `${this.root}/${brokerId}`,
      shards: 1,
      pinShards: false,
      journalMemoryBytes: 16 << 20,
      compactionCheckIntervalMs: 20,
    }
    this.brokers[brokerId] = new BrokerProcess(options, { STREAMBUS_TEST_SIDE_FILE: `${this.root}/side` })
    return this.brokers[brokerId].ready
  }

  async end(): Promise<void> {
    this.isWriting = false
    await this.client?.close({ timeoutMs: 1000 }).catch(() => undefined)
    await Promise.all(this.brokers.map((broker) => broker.kill()))
  }
}
