/**
 * A topic whose every record is known, so that a restored or tiered copy can be compared with it offset by offset.
 * Runs on: the process of a chaos run. Touches: clients, kcat.
 */
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { promisify } from 'node:util'
import type { Client } from '#src/client/index.js'
import { patienceMs, type Region } from './region.js'

export const partitionCount = 3

export class KnownTopic {
  readonly name: string
  /** Each acknowledged value, by `PARTITION@OFFSET`. */
  readonly records = new Map<string, string>()

  constructor(name: string) {
    this.name = name
  }

  async create(region: Region, configs: readonly string[] = []): Promise<void> {
    const options = configs.flatMap((config) => ['--config', config])
    await region.run('topic', 'create', this.name, '--partitions', `${partitionCount}`, ...options)
  }

  async write(region: Region, count: number, valueBytes = 100): Promise<void> {
    await region.withClient(async (client) => {
      const producer = client.producer()
      const send = async (index: number): Promise<void> => {
        const [partition, value] = [index % partitionCount, randomBytes(valueBytes / 2).toString('hex')]
        const { offset } = await producer.send({ topic: this.name, partition, value })
        if (this.records.has(`${partition}@${offset}`)) throw new Error(`${this.name} has used offset ${offset} twice`)
        this.records.set(`${partition}@${offset}`, value)
      }
      for (let first = 0; first < count; first += 60) {
        await Promise.all(Array.from({ length: Math.min(60, count - first) }, (_, index) => send(first + index)))
      }
    })
  }

  /** Throws unless `topic` has exactly the known records. */
  async compare(client: Client, topic = this.name): Promise<void> {
    const found: [string, string][] = []
    await client.consumer({ topic, from: 'earliest', untilEnd: true }).run({
      eachRecord: ({ partition, offset, value }) =>
        void found.push([`${partition}@${offset}`, `${Buffer.from(value!)}`]),
    })
    this.requireEqual(topic, found)
  }

  async compareWithKcat({ cluster }: Region): Promise<void> {
    const args = ['-C', '-b', cluster.kafkaServers.join(), '-t', this.name, '-o', 'beginning', '-e', '-q']
    const options = { maxBuffer: 1 << 28, timeout: patienceMs, killSignal: 'SIGKILL' } as const
    const { stdout } = await promisify(execFile)('kcat', [...args, '-f', '%p@%o %s\\n'], options)
    const lines = stdout.split('\n').slice(0, -1)
    this.requireEqual(
      `${this.name}, read by kcat,`,
      lines.map((line) => line.split(' ')),
    )
  }

  private requireEqual(what: string, found: readonly (readonly string[])[]): void {
    const { size } = this.records
    const wrong = found.find(([place, value]) => this.records.get(place) !== value)
    if (wrong !== undefined) throw new Error(`${what} has a wrong record at ${wrong[0]}`)
    const places = new Set(found.map(([place]) => place))
    if (found.length === size && places.size === size) return
    throw new Error(`${what} has ${found.length} records at ${places.size} offsets instead of ${size}`)
  }
}
