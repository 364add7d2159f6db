/**
 * A cluster of real brokers in this process, on loopback. Broker ids count from 0.
 * Runs on: the test's main thread. Touches: a temporary folder, free ports.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { type Broker, type BrokerOptions, startBroker } from '#src/broker/start-broker.js'
import { smallBroker } from './small-broker.js'
import { electionConfig, type FailoverOption } from './test-clusters.js'
import { until } from './until.js'

export interface TestClusterOptions extends FailoverOption {
  readonly size?: number
  /** Turns on the Kafka listeners. `broker(id).kafkaAddress` is the same after a restart. */
  readonly kafka?: boolean
  readonly config?: BrokerOptions | ((brokerId: number) => BrokerOptions)
}

interface Place {
  readonly port: number
  readonly peerPort: number
  readonly kafkaPort: number
  readonly logs: string[]
  broker?: Broker | undefined
  starting?: Promise<unknown>
  ending?: Promise<unknown>
  cancel?: AbortController
  fatal?: StreamBusError | undefined
}

export { until }

export class TestCluster {
  readonly clusterPeers: string[] = []
  private readonly root = mkdtempSync(`${tmpdir()}/streambus-cluster-`)
  private readonly places: Place[] = []
  private readonly options: TestClusterOptions

  private constructor(options: TestClusterOptions) {
    this.options = options
  }

  /** Chooses ports and starts nothing. */
  static async create(options: TestClusterOptions = {}): Promise<TestCluster> {
    const cluster = new TestCluster(options)
    for (let count = options.size ?? 3; count > 0; count--) await cluster.reserve()
    cluster.clusterPeers.push(...cluster.places.map(({ peerPort }) => `127.0.0.1:${peerPort}`))
    return cluster
  }

  /** Resolves when all brokers are ready. */
  static async start(options: TestClusterOptions = {}): Promise<TestCluster> {
    const cluster = await TestCluster.create(options)
    try {
      await Promise.all(cluster.places.map((_, id) => cluster.start(id)))
      await cluster.ready()
      return cluster
    } catch (error) {
      await cluster.close()
      throw error
    }
  }

  get running(): Broker[] {
    return this.places.flatMap(({ broker }) => broker ?? [])
  }

  get urls(): string[] {
    return this.places.map((_, id) => this.url(id))
  }

  broker(id: number): Broker {
    const { broker, fatal } = this.places[id]!
    if (broker === undefined) throw fatal ?? new Error(`broker ${id} is not running`)
    return broker
  }

  /** The same after a restart. */
  url(id: number): string {
    return `ws://127.0.0.1:${this.places[id]!.port}`
  }

  folder(id: number): string {
    return `${this.root}/broker-${id}`
  }

  /** Since its last start. CLUSTER_LOG=1 also prints them. */
  logs(id: number): readonly string[] {
    return this.places[id]!.logs
  }

  /** Why it failed to start, or ended by itself. */
  fatal(id: number): StreamBusError | undefined {
    return this.places[id]!.fatal
  }

  /** Resolves when it accepts connections; see `ready`. */
  start(id: number, overrides: BrokerOptions = {}): Promise<Broker> {
    const place = this.places[id]!
    place.cancel = new AbortController()
    place.fatal = undefined
    place.logs.length = 0
    const options = { ...this.optionsOf(id), signal: place.cancel.signal, ...overrides }
    const starting = startBroker(options).then((broker) => (place.broker = broker))
    place.starting = starting.catch((error) => (place.fatal = error))
    return starting
  }

  /** Waits until that broker, or each that runs, has caught up. */
  async ready(id?: number): Promise<void> {
    const ids = id === undefined ? this.places.flatMap(({ broker }, at) => (broker === undefined ? [] : [at])) : [id]
    for (const one of ids) await until(`broker ${one} is ready`, () => !this.broker(one).member!.notReady())
  }

  /** Returns the id of one more broker, which is not started. */
  async reserve(): Promise<number> {
    const kafkaPort = this.options.kafka === true ? await freePort() : -1
    return this.places.push({ port: await freePort(), peerPort: await freePort(), kafkaPort, logs: [] }) - 1
  }

  async add(overrides: BrokerOptions = {}): Promise<Broker> {
    return this.start(await this.reserve(), overrides)
  }

  stop(id: number): Promise<void> {
    return this.end(id, (broker) => broker.close())
  }

  /** Ends it like a crash: it hands over and settles nothing. */
  abandon(id: number): Promise<void> {
    return this.end(id, (broker) => broker.abandon())
  }

  wipe(id: number): void {
    rmSync(this.folder(id), { recursive: true, force: true })
  }

  /** Crashes the broker and starts it with an empty folder. If it waits, gives up the old one as an operator would. */
  async replaceDisk(id: number): Promise<void> {
    await this.abandon(id)
    this.wipe(id)
    const starting = this.start(id)
    const request = { action: 'replace-disk', brokerId: id, copies: 0, names: [] }
    await until(`broker ${id} joins`, async () => {
      const isWaiting = this.logs(id).some((line) => line.includes('replace-disk'))
      // An election makes it fail; the next attempt follows.
      if (isWaiting) await this.running[0]!.management!.run(request).catch(() => undefined)
      return this.fatal(id) ?? this.logs(id).some((line) => line.startsWith('joined cluster'))
    })
    await starting
  }

  async close(): Promise<void> {
    await Promise.all(this.places.map((_, id) => this.abandon(id)))
    rmSync(this.root, { recursive: true, force: true })
  }

  private async end(id: number, how: (broker: Broker) => Promise<void>): Promise<void> {
    const place = this.places[id]!
    place.cancel?.abort()
    await place.starting
    if (place.broker !== undefined) place.ending = how(place.broker)
    place.broker = undefined
    await place.ending
  }

  private optionsOf(id: number): BrokerOptions {
    const place = this.places[id]!
    const { config } = this.options
    const note = (line: string): void => {
      place.logs.push(line)
      if (process.env['CLUSTER_LOG']) process.stderr.write(`${Math.round(performance.now())} broker ${id}: ${line}\n`)
    }
    return {
      ...smallBroker,
      brokerId: id,
      dataFolder: this.folder(id),
      port: place.port,
      peerPort: place.peerPort,
      kafkaPort: place.kafkaPort,
      clusterPeers: this.clusterPeers,
      clusterSecret: 'the secret of a test cluster',
      journalMemoryBytes: 32 << 20,
      diskReserveBytes: 0,
      ...electionConfig(this.options),
      log: { debug: () => undefined, info: note, warn: note, error: note },
      onFatal: (error) => {
        note(`fatal: ${error.message}`)
        place.fatal = error
        void this.abandon(id)
      },
      ...(typeof config === 'function' ? config(id) : config),
    }
  }
}
