/**
 * The brokers of one scenario, and our own client, which prepares and inspects their topics.
 * Runs on: the test process. Touches: brokers, proxies and temporary folders, until `cleanUp`.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type BrokerOptions, startBroker } from '#src/broker/start-broker.js'
import { type Client, type ConnectOptions, connect, type Producer } from '#src/client/index.js'
import { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { killPrograms } from '../kafka/program.js'
import { type ConnectionPlan, TcpProxy } from '../support/tcp-proxy.js'
import { root } from '../tidy/source-tree.js'

export interface Stored {
  readonly partition: number
  readonly offset: number
  readonly key: string
  readonly value: string
  header(name: string): string
}

const config = { grpcPort: 0, shards: 1, pinShards: false, journalMemoryBytes: 32 << 20, diskReserveBytes: 0 }
const cleanUps: (() => unknown)[] = []

/** Ends all that a test has started. */
export async function cleanUp(): Promise<void> {
  await killPrograms()
  while (cleanUps.length > 0) await cleanUps.pop()!()
}

export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'streambus-sdk-'))
  cleanUps.push(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

export function numbers(first: number, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${first + index}`)
}

/** Has the topics `tasks` and `results`. */
export class Stage {
  /** How many records `write` has stored. */
  written = 0
  readonly client: Client
  /** The address of a main port. */
  readonly server: string
  /** The gRPC addresses, separated by commas. */
  readonly grpc: string
  /** The address of the Kafka port, if the broker has one. */
  kafka = ''
  /** Stops the broker, and starts it again with its data and ports. Not for a cluster. */
  restart!: () => Promise<void>
  private readonly producer: Producer
  private readonly partitions: number

  private constructor(client: Client, server: string, grpc: string, partitions: number) {
    this.client = client
    this.server = server
    this.grpc = grpc
    this.partitions = partitions
    this.producer = client.producer()
    cleanUps.push(() => client.close())
  }

  static async broker(partitions: number, options: BrokerOptions = {}, access: ConnectOptions = {}): Promise<Stage> {
    const settings = { ...config, port: 0, dataFolder: temporaryFolder(), ...options }
    let broker = await startBroker(settings)
    cleanUps.push(() => broker.close())
    const client = await connect({ server: broker.url, ...access })
    const stage = new Stage(client, broker.url, broker.grpcAddress!, partitions)
    stage.restart = async () => {
      const ports = { port: broker.port, grpcPort: Number(stage.grpc.split(':').at(-1)) }
      await broker.close()
      broker = await startBroker({ ...settings, ...ports })
    }
    if (options.kafkaPort !== undefined) stage.kafka = broker.kafkaAddress
    return stage.createTopics(1)
  }

  static async cluster(partitions: number, more: BrokerOptions = {}): Promise<{ stage: Stage; cluster: LocalCluster }> {
    const program = [join(root, 'bin/streambus.js')]
    const cluster = await LocalCluster.start({ program, config: { ...config, ...more }, folder: temporaryFolder() })
    cleanUps.push(() => Promise.all(cluster.brokers.map((broker) => broker.kill())))
    const client = await connect({ servers: cluster.servers })
    const stage = new Stage(client, cluster.servers[0]!, cluster.grpcServers.join(','), partitions)
    return { stage: await stage.createTopics(3), cluster }
  }

  /** Starts a proxy for the gRPC port, which follows `plan` until it has cut so many connections. */
  async proxy(cuts: number, plan: (cut: number) => ConnectionPlan): Promise<TcpProxy> {
    const port = Number(this.grpc.split(':').at(-1))
    const proxy: TcpProxy = await TcpProxy.start(port, () => (proxy.faultCount < cuts ? plan(proxy.faultCount) : {}))
    cleanUps.push(() => proxy.stop())
    return proxy
  }

  /** Stores values in the partitions of `tasks` in turn. Each partition has one key. */
  async write(values: readonly string[]): Promise<void> {
    const sending = values.map((value) => {
      const partition = this.written++ % this.partitions
      return this.producer.send({ topic: 'tasks', partition, key: `key-${partition}`, value })
    })
    await Promise.all(sending)
  }

  writeNumbers(count: number): Promise<void> {
    return this.write(numbers(this.written, count))
  }

  /** Returns the committed records, by partition and offset. */
  async read(topic: string): Promise<Stored[]> {
    const stored: Stored[] = []
    for await (const record of this.client.consumer({ topic, from: 'earliest', untilEnd: true }).records()) {
      const { partition, offset } = record
      const header = (name: string): string => String(record.header(name) ?? '')
      stored.push({ partition, offset, key: String(record.key), value: record.text()!, header })
    }
    return stored.toSorted((one, other) => one.partition - other.partition)
  }

  /** Returns how many records of `tasks` the group has committed. */
  async committed(group: string): Promise<number> {
    return (await this.progress(group)).reduce((sum, { committedOffset }) => sum + Math.max(0, committedOffset), 0)
  }

  /** Returns how many members own partitions of `tasks`, or 0 while a partition has no owner. */
  async owners(group: string): Promise<number> {
    const owners = (await this.progress(group)).map(({ memberId }) => memberId)
    return owners.every(Boolean) ? new Set(owners).size : 0
  }

  private async progress(group: string) {
    const admin = this.client.admin()
    if ((await admin.listGroups({ prefix: group })).length === 0) return []
    return (await admin.describeGroup(group)).partitions.filter(({ topic }) => topic === 'tasks')
  }

  private async createTopics(replicationFactor: number): Promise<this> {
    for (const name of ['tasks', 'results']) {
      await this.client.admin().createTopic({ name, partitions: this.partitions, replicationFactor })
    }
    return this
  }
}
