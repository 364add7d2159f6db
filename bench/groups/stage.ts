/**
 * The brokers that one part of the benchmark runs against, and the connections to StreamBus.
 * Runs on: main. Touches: processes, loopback, a data folder.
 */
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { Connection } from '#src/client/connection.js'
import { type Client, connect } from '#src/client/index.js'
import { nodePlatform } from '#src/client/platform/node-platform.js'
import type { Kafka } from '../single/kafka.js'
import type { ServerProcess } from '../support/server-process.js'
import { startBrokerOf } from '../single/streambus.js'
import type { Figures, Turn } from '../runner/benchmark.js'

/** Prepares the brokers, and resolves with the function that measures one run. */
export type Prepare = (stage: Stage) => Promise<(turn: Turn) => Promise<Figures>>

export class Stage {
  readonly kafka: Kafka | undefined
  readonly client: Client
  /** Starts another StreamBus on an empty folder. */
  readonly startEmpty: () => Promise<ServerProcess>
  private server: ServerProcess
  private readonly connections: Connection[] = []

  static async start(root: string, folder: string, kafka: Kafka | undefined): Promise<Stage> {
    await kafka?.startCold()
    const server = await startStreamBus(root, folder)
    return new Stage(server, await connect(server.address), kafka, () => startStreamBus(root, folder))
  }

  private constructor(
    server: ServerProcess,
    client: Client,
    kafka: Kafka | undefined,
    startEmpty: Stage['startEmpty'],
  ) {
    this.startEmpty = startEmpty
    this.server = server
    this.client = client
    this.kafka = kafka
  }

  get address(): string {
    return this.server.address
  }

  /** Creates the topic on both brokers, with records of 100 bytes. Resolves with its id in StreamBus. */
  async createTopic(topic: string, partitions: number, records: number): Promise<string> {
    const { topicId } = await this.client.admin().createTopic({ name: topic, partitions })
    await this.kafka?.command('create', { topic, partitions, synced: 'no' })
    if (records === 0) return topicId
    await this.kafka?.produceInto(topic, 100, 262_144, 5, records, 0)
    const producer = this.client.producer()
    const value = new Uint8Array(100)
    for (let sent = 0; sent < records;) {
      const length = Math.min(10_000, records - sent)
      await Promise.all(Array.from({ length }, () => producer.send({ topic, partition: sent++ % partitions, value })))
    }
    await producer.close()
    return topicId
  }

  /** Opens a connection for requests that the public client would merge or pace. */
  async connection(): Promise<Connection> {
    const connection = await Connection.open({
      platform: nodePlatform,
      servers: [this.address],
      tls: undefined,
      token: undefined,
      clientName: 'bench-groups',
      connectTimeoutMs: 10_000,
      requestTimeoutMs: 30_000,
    })
    this.connections.push(connection)
    return connection
  }

  /** Kills StreamBus and starts it again. Resolves with the milliseconds from its start to its first answer. */
  async restart(): Promise<number> {
    await this.server.stop('SIGKILL')
    this.server = await this.server.startAgain()
    return this.server.readyMs
  }

  async close(): Promise<void> {
    for (const connection of this.connections) connection.close()
    await this.client.close()
  }
}

/** One shard, so that groups and producers share a thread on any machine. */
function startStreamBus(root: string, folder: string): Promise<ServerProcess> {
  return startBrokerOf(root, mkdtempSync(join(folder, 'streambus-')), { STREAMBUS_SHARDS: '1' })
}
