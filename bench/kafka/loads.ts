/**
 * The loads that Kafka's own performance tools and librdkafka put on a broker.
 * Runs on: main. Touches: the JVM that runs the tools.
 */
import { join } from 'node:path'
import { consumeWithKcat, produceWithKcat } from './kcat.js'
import type { Kafka } from '../single/kafka.js'
import type { ServerProcess } from '../support/server-process.js'
import { watchCompilers } from '../support/warm-jvms.js'
import type { Figures } from '../runner/benchmark.js'

export interface Load {
  readonly id: string
  readonly title: string
  readonly recordBytes: number
  readonly batchBytes: number
  readonly partitions: number
  readonly isConsuming?: true
  /** librdkafka, with its own batch size, instead of Kafka's Java tools. */
  readonly isKcat?: true
}

const large = { recordBytes: 100, batchBytes: 262_144, partitions: 1 }
const usual = { ...large, batchBytes: 16_384 }

export const loads: readonly Load[] = [
  { id: '100-large', title: 'produce 100 B, batches of 256 KiB', ...large },
  { id: '1k-large', title: 'produce 1 KB, batches of 256 KiB', ...large, recordBytes: 1000 },
  { id: '100-default', title: 'produce 100 B, default batches', ...usual },
  { id: '1k-default', title: 'produce 1 KB, default batches', ...usual, recordBytes: 1000 },
  { id: 'consume', title: 'consume 100 B', ...large, isConsuming: true },
  { id: 'kcat', title: 'librdkafka, produce 100 B', ...large, isKcat: true },
  { id: 'kcat-consume', title: 'librdkafka, consume 100 B', ...large, isKcat: true, isConsuming: true },
  // These come last, because their topics stay.
  { id: 'wide', title: 'produce 100 B, 1,000 partitions', ...usual, partitions: 1000 },
  { id: 'consume-wide', title: 'consume 100 B, 1,000 partitions', ...usual, partitions: 1000, isConsuming: true },
]

export interface Subject {
  readonly broker: string
  readonly server: ServerProcess
  /** Whether its topics get flush.messages=1. */
  readonly synced: 'yes' | 'no'
}

/** Kafka's default. */
const lingerMs = 5
const consumedPerSecond = 1_500_000
const firstBytesPerSecond = 30e6
const syncedSlowdown = 4

/** One load on one subject, with a topic of its own. */
export class Trial {
  private readonly tools: Kafka
  private readonly load: Load
  private readonly subject: Subject
  private readonly seconds: number
  private readonly topic: string
  private records: number

  constructor(tools: Kafka, load: Load, subject: Subject, seconds: number) {
    this.tools = tools
    this.load = load
    this.subject = subject
    this.seconds = seconds
    this.topic = `${load.id}-${subject.synced}`
    this.records = Math.ceil(seconds * (load.isConsuming ? consumedPerSecond : firstBytesPerSecond / load.recordBytes))
  }

  /** Creates the topic, fills it, and warms up. */
  async prepare(): Promise<void> {
    const { broker, synced } = this.subject
    await this.tools.command('create', { broker, topic: this.topic, partitions: this.load.partitions, synced })
    // A synced topic runs the code that the JVMs have compiled for the others.
    if (synced === 'yes') this.records = Math.ceil(this.records / syncedSlowdown)
    if (this.load.isConsuming || synced === 'yes') await this.produce()
    if (synced === 'no') await this.tools.warmAgain(() => this.rate())
  }

  async run(): Promise<Figures> {
    const { broker, server } = this.subject
    const megabytes = (this.records * this.load.recordBytes) / 1e6
    await this.tools.command('use', { broker })
    const [cpuBefore, requestsBefore] = [server.cpuSeconds(), this.tools.requestCount]
    const { rate, compilingPercent } = await watchCompilers(this.tools.pids, () => this.rate())
    const cpuMs = (server.cpuSeconds() - cpuBefore) * 1000
    const requests = this.tools.requestCount - requestsBefore
    const perRequest = requests > 0 && { cpuUsPerRequest: (cpuMs * 1000) / requests }
    return { recordsPerSecond: rate, cpuMsPerMB: cpuMs / megabytes, ...perRequest, compilingPercent }
  }

  async close(): Promise<void> {
    await this.tools.command('delete', { broker: this.subject.broker, topic: this.topic })
  }

  private rate(): Promise<number> {
    return this.load.isConsuming ? this.consume() : this.produce()
  }

  private async produce(): Promise<number> {
    const { recordBytes, batchBytes, isConsuming } = this.load
    const file = join(this.tools.options.folder, 'lines.txt')
    const rate = await (this.load.isKcat
      ? produceWithKcat(this.subject.broker, this.topic, file, recordBytes, this.records)
      : this.tools.produceInto(this.topic, recordBytes, batchBytes, lingerMs, this.records, 0))
    if (!isConsuming) this.records = Math.ceil(rate * this.seconds)
    return rate
  }

  /** The tool's last column leaves out the time that it took to join the group. */
  private async consume(): Promise<number> {
    if (this.load.isKcat) return consumeWithKcat(this.subject.broker, this.topic, this.records)
    const { printed = '' } = await this.tools.command('consumer-tool', { topic: this.topic, records: this.records })
    const columns = printed.split(',').map(Number)
    if (columns.at(-6) !== this.records) throw new Error(`the broker didn't return all records: ${printed}`)
    return columns.at(-1)!
  }
}
