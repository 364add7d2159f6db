/**
 * A cluster on this machine: one process for each broker, on loopback.
 * Runs on: main. Touches: child processes, a folder with their data, logs and secret.
 */
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { freePort } from '../bench/free-port.js'
import { probePort } from '#src/broker/gateway/listen-error.js'
import { TemporaryFolder } from '#src/broker/process/temporary-folder.js'
import { type BrokerEvent, type BrokerOverrides, LocalBroker } from './local-broker.js'

export interface LocalClusterOptions {
  /** The Node.js arguments that precede `broker --config FILE`. */
  readonly program: readonly string[]
  /** Default: a temporary one, which `close` deletes. */
  readonly folder?: string
  /** Default: 3. */
  readonly size?: number
  /** See `portsOf`. Default: free ports. */
  readonly firstPort?: number
  /**
   * `kafkaPort` applies to the first broker, and the others count up by 10. If it is 0, each broker picks a free port
   * and keeps it. So does `grpcPort`.
   */
  readonly config?: Partial<BrokerConfig>
  readonly overrides?: (brokerId: number) => BrokerOverrides
  /** Restart a dead broker after this delay, backing off if it keeps failing. Default: leave it down. */
  readonly restartAfterMs?: number
  readonly onEvent?: (event: BrokerEvent) => void
}

type Ports = Pick<BrokerConfig, 'port' | 'peerPort'>

/** From 9400: clients on 9400, 9410 and 9420, peers on 9402, 9412 and 9422. */
export function portsOf(firstPort: number, brokerId: number): Ports {
  const port = firstPort + 10 * brokerId
  return { port, peerPort: port + 2 }
}

export class LocalCluster {
  readonly folder: string
  /** By id. */
  readonly brokers: LocalBroker[] = []
  /** By id; empty without `kafkaPort`. */
  readonly kafkaServers: string[] = []
  /** By id; empty without `grpcPort` and `grpcPortOffset`. */
  readonly grpcServers: string[] = []
  private readonly options: LocalClusterOptions
  private readonly temporary: TemporaryFolder | undefined
  private readonly clusterSecret: string
  private readonly clusterPeers: string[] = []

  private constructor(options: LocalClusterOptions) {
    this.options = options
    this.temporary = options.folder === undefined ? TemporaryFolder.make() : undefined
    this.folder = resolve(options.folder ?? this.temporary!.path)
    this.clusterSecret = secretOf(this.folder)
  }

  /** Chooses the ports, and starts nothing. */
  static async create(options: LocalClusterOptions): Promise<LocalCluster> {
    const cluster = new LocalCluster(options)
    while (cluster.brokers.length < (options.size ?? 3)) {
      const { peerPort } = await cluster.add()
      cluster.clusterPeers.push(`127.0.0.1:${peerPort}`)
    }
    return cluster
  }

  /** Resolves when all brokers are ready. If one fails, all processes are stopped. */
  static async start(options: LocalClusterOptions): Promise<LocalCluster> {
    const cluster = await LocalCluster.create(options)
    try {
      await cluster.startAll()
    } catch (error) {
      await cluster.close()
      throw error
    }
    return cluster
  }

  get servers(): string[] {
    return this.brokers.map(({ server }) => server)
  }

  /** Adds a broker without starting it. */
  async add(): Promise<LocalBroker> {
    const { program, config, overrides, restartAfterMs, onEvent = () => undefined } = this.options
    const { clusterPeers, clusterSecret } = this
    const brokerId = this.brokers.length
    const place = { brokerId, host: '127.0.0.1', ...(await this.portsFor(brokerId)) }
    const others = { ...(await this.addKafkaPort(brokerId)), ...(await this.addGrpcPort(brokerId, place.port)) }
    const broker = new LocalBroker({
      folder: join(this.folder, `broker-${brokerId}`),
      // Brokers on one machine would all pin their shards to the same cores.
      config: { pinShards: false, logFormat: 'text', clusterPeers, clusterSecret, ...config, ...place, ...others },
      program,
      restartAfterMs,
      onEvent,
    })
    broker.overrides = overrides?.(brokerId) ?? {}
    this.brokers.push(broker)
    return broker
  }

  /** Starts those that are down, and waits until all are ready. */
  async startAll(timeoutMs?: number): Promise<void> {
    await Promise.all(this.brokers.map((broker) => broker.start(timeoutMs)))
  }

  async untilReady(timeoutMs?: number): Promise<void> {
    await Promise.all(this.brokers.map((broker) => broker.untilReady(timeoutMs)))
  }

  /** Stops all brokers cleanly. */
  async close(): Promise<void> {
    await Promise.all(this.brokers.map((broker) => broker.stop()))
    await this.temporary?.remove()
  }

  private async portsFor(brokerId: number): Promise<Ports> {
    const { firstPort } = this.options
    if (firstPort !== undefined) return portsOf(firstPort, brokerId)
    return { port: await freePort(), peerPort: await freePort() }
  }

  private async addKafkaPort(brokerId: number): Promise<Partial<BrokerConfig>> {
    const first = this.options.config?.kafkaPort ?? -1
    if (first < 0) return {}
    const kafkaPort = first === 0 ? await freePort() : portsOf(first, brokerId).port
    this.kafkaServers.push(`127.0.0.1:${kafkaPort}`)
    return { kafkaPort }
  }

  private async addGrpcPort(brokerId: number, port: number): Promise<Partial<BrokerConfig>> {
    const { grpcPort: first = -1, grpcPortOffset = 0 } = this.options.config ?? {}
    if (first < 0 && grpcPortOffset === 0) return {}
    let grpcPort = first === 0 ? await freePort() : portsOf(first, brokerId).port
    if (first < 0) grpcPort = await probePort('127.0.0.1', port + grpcPortOffset).catch(() => freePort())
    this.grpcServers.push(`127.0.0.1:${grpcPort}`)
    return { grpcPort }
  }
}

function secretOf(folder: string): string {
  const file = join(folder, 'secret')
  mkdirSync(folder, { recursive: true })
  if (!existsSync(file)) writeFileSync(file, `${randomBytes(24).toString('hex')}\n`, { mode: 0o600, flush: true })
  return readFileSync(file, 'utf8').trim()
}
