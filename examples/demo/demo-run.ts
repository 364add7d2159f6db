/**
 * The demo itself: a sender, a reader, and three brokers between them, of which a leader is killed from time to time.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { PartitionInfo } from '../../native-free-core/wire/protocol/codecs.generated.js'
import { type Client, connect, type Consumer } from '../../src/client/index.js'
import type { LocalBroker } from '../../src/tools/local-cluster/local-broker.js'
import type { LocalCluster } from '../../src/tools/local-cluster/local-cluster.js'
import { Checksums } from './checksums.js'
import { FlightMap } from './flight-map.js'
import { type FlightRecord, flightRecords, readAirports } from './flights-feed.js'
import { Lanes, type Role } from './lanes.js'

export interface DemoOptions {
  /** Records a second. */
  readonly rate: number
  readonly killEverySeconds: number
  /** Ends by itself after so long. */
  readonly seconds: number
}

/** What came of one kill. */
export interface Kill {
  readonly atMs: number
  /** The longest time that a record took from the sender to the reader, from this kill to the next. */
  gapMs: number
  /** Partitions from which no record has arrived yet that was sent after the kill. */
  readonly silent: Set<number>
}

const topic = 'flights'
const partitions = 3
const stepMs = 10
const watchMs = 100
const cellsPerKill = 14
/** Of the time between two kills: long enough to see that two brokers carry on alone. */
const downShare = 0.25
const drainTimeoutMs = 30_000

export class DemoRun {
  readonly checksums = new Checksums()
  readonly map = new FlightMap(readAirports())
  readonly kills: Kill[] = []
  readonly startMs = performance.now()
  acknowledgedCount = 0
  failedCount = 0
  nextKillMs = 0
  /** For people who see only lines. */
  onEvent: (text: string) => void = () => {}
  readonly cluster: LocalCluster
  readonly lanes: Lanes
  private readonly options: DemoOptions
  private readonly ending = new AbortController()
  private partitions: readonly PartitionInfo[] = []
  private isKillOverdue = false
  private clients: Client[] = []

  constructor(cluster: LocalCluster, options: DemoOptions) {
    this.cluster = cluster
    this.options = options
    this.lanes = new Lanes(Math.max(2 * watchMs, (options.killEverySeconds * 1000) / cellsPerKill))
  }

  ledBy({ id }: LocalBroker): number[] {
    return this.partitions.filter(({ leader }) => leader === id).map(({ partition }) => partition)
  }

  roleOf(broker: LocalBroker): Role {
    if (broker.state === 'ready') return this.ledBy(broker).length > 0 ? 'leads' : 'follows'
    return broker.state === 'starting' ? 'starting' : 'down'
  }

  get elapsedMs(): number {
    return performance.now() - this.startMs
  }

  /** Nothing more is sent; `run` resolves when everything acknowledged is read. */
  end(): void {
    this.ending.abort()
  }

  /** Resolves with what is wrong; undefined: both sides agree. */
  async run(): Promise<string | undefined> {
    await this.cluster.startAll()
    const { servers } = this.cluster
    this.onEvent(`three brokers are ready: ${servers.join(', ')}`)
    const [sender, reader] = await Promise.all([connect({ servers }), connect({ servers })])
    this.clients = [sender, reader]
    await sender.admin().createTopic({ name: topic, partitions, replicationFactor: 3 })
    const consumer = reader.consumer({ topic, from: 'earliest' })
    const timer = setTimeout(() => this.end(), this.options.seconds * 1000)
    const reading = this.read(consumer)
    const killing = Promise.all([this.killNowAndThen(), this.watchLeaders(reader)])
    try {
      await Promise.race([this.send(sender), failureOf(reading), failureOf(killing)])
      this.end()
      await killing
      await this.untilRead()
      this.kills.at(-1)?.silent.clear()
    } finally {
      clearTimeout(timer)
      this.end()
      await consumer.close()
      await reading
    }
    return this.verdict()
  }

  async close(): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()))
    await this.cluster.close()
  }

  private async send(client: Client): Promise<void> {
    const producer = client.producer({
      lingerMs: 5,
      onDelivery: ({ recordCount, error }) => {
        if (error === undefined) this.acknowledgedCount += recordCount
        else this.failedCount += recordCount
      },
    })
    const records = flightRecords()
    const startMs = performance.now()
    while (!this.ending.signal.aborted) {
      const dueCount = ((performance.now() - startMs) / 1000) * this.options.rate
      while (this.checksums.sentCount < dueCount) {
        const { key, value } = records.next().value as { key: string; value: string }
        this.checksums.addSent(key, value)
        if (!producer.write({ topic, key, value })) await producer.ready()
      }
      await delay(stepMs)
    }
    await producer.close()
  }

  private async read(consumer: Consumer): Promise<void> {
    for await (const batch of consumer) {
      const nowMs = performance.now()
      const kill = this.kills.at(-1)
      for (const record of batch.records()) {
        if (kill !== undefined) noteArrival(kill, record.partition, Date.now() - record.timestampMs)
        const [key, value] = [String(record.key), String(record.value)]
        this.checksums.addRead(key, value)
        const { origin, destination } = JSON.parse(value) as FlightRecord
        this.map.add(origin, destination, nowMs)
      }
    }
  }

  private async watchLeaders(client: Client): Promise<void> {
    const { signal } = this.ending
    const timer = setInterval(() => {
      for (const broker of this.cluster.brokers) this.lanes.add(broker.id, this.roleOf(broker), performance.now())
    }, watchMs)
    do {
      // The broker that is asked may be the one that dies.
      const asking = client.admin().listTopics({ names: [topic], signal })
      this.partitions = (await asking.catch(() => []))[0]?.partitions ?? []
    } while (await this.pause(watchMs))
    clearInterval(timer)
  }

  private async killNowAndThen(): Promise<void> {
    const everyMs = this.options.killEverySeconds * 1000
    this.nextKillMs = performance.now() + everyMs / 2
    while (await this.pause(Math.max(watchMs, this.nextKillMs - performance.now()))) {
      const leader = this.nextLeader()
      this.isKillOverdue = performance.now() - this.nextKillMs > everyMs
      if (leader === undefined) continue
      const kill = { atMs: performance.now(), gapMs: 0, silent: new Set(this.ledBy(leader)) }
      this.kills.at(-1)?.silent.clear()
      this.kills.push(kill)
      this.nextKillMs = kill.atMs + everyMs
      this.lanes.add(leader.id, 'killed', kill.atMs)
      this.onEvent(`kill -9 ${leader.pid}: broker ${leader.id}, which leads p${this.ledBy(leader).join(' p')}`)
      await leader.kill()
      if (!(await this.pause(everyMs * downShare))) return
      await leader.start()
      this.onEvent(`broker ${leader.id} is back and in sync; no record waited longer than ${kill.gapMs} ms`)
    }
  }

  /** Of each partition in turn. Undefined while a copy is behind. */
  private nextLeader(): LocalBroker | undefined {
    if (this.partitions.some(({ isr, replicas }) => isr.length < replicas.length)) return undefined
    return this.cluster.brokers[this.partitions[this.kills.length % partitions]?.leader ?? -1]
  }

  /** Resolves with false when the demo ends. */
  private pause(durationMs: number): Promise<boolean> {
    return delay(durationMs, true, { signal: this.ending.signal }).catch(() => false)
  }

  private async untilRead(): Promise<void> {
    const endMs = performance.now() + drainTimeoutMs
    while (this.checksums.readCount < this.acknowledgedCount && performance.now() < endMs) await delay(stepMs)
  }

  private verdict(): string | undefined {
    const { sentCount, readCount, difference } = this.checksums
    if (difference !== undefined) return difference
    if (this.failedCount > 0) return `${this.failedCount} records were not acknowledged`
    if (this.kills.length === 0 && this.isKillOverdue) return 'no leader was killed: the copies were never in sync'
    if (readCount === sentCount) return undefined
    return `${sentCount} records were sent and acknowledged, ${readCount} were read`
  }
}

function noteArrival(kill: Kill, partition: number, waitedMs: number): void {
  kill.gapMs = Math.max(kill.gapMs, waitedMs)
  if (performance.now() - waitedMs > kill.atMs) kill.silent.delete(partition)
}

/** Never resolves: what ends without an error is of no interest. */
function failureOf(work: Promise<unknown>): Promise<never> {
  return new Promise((_resolve, reject) => {
    work.catch(reject)
  })
}
