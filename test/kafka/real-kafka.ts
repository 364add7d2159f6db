/**
 * Apache Kafka itself, as processes. The first broker is also the controller.
 * Runs on: the test process. Touches: a temporary folder, free ports.
 */
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { probe, propertiesOf } from '../../bench/single/kafka.js'
import { ServerProcess } from '../../bench/support/server-process.js'
import { freePort } from '#src/tools/bench/free-port.js'
import { kafkaJars } from '../compat/kafka/kafka-jars.js'
import { java } from './installed.js'
import { run } from './program.js'

export interface RealKafkaOptions {
  readonly brokers?: number
  /** Lines for each broker's properties, which replace the usual ones. */
  readonly properties?: (ports: { port: number; controllerPort: number }) => string
  /** For the tool that formats a broker's folder. */
  readonly formatArgs?: readonly string[]
}

/** What takes Kafka seconds or minutes by default. */
const hurried = `group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
share.coordinator.state.topic.num.partitions=3
log.cleaner.backoff.ms=200
log.cleaner.dedupe.buffer.size=4194304
log.index.size.max.bytes=65536
`

export class RealKafka {
  readonly servers: ServerProcess[] = []
  private readonly folder = mkdtempSync(join(tmpdir(), 'streambus-real-kafka-'))

  static async start({ brokers = 1, properties, formatArgs = [] }: RealKafkaOptions = {}): Promise<RealKafka> {
    const kafka = new RealKafka()
    const clusterId = `k${randomBytes(16).toString('base64url').slice(1)}`
    const controllerPort = await freePort()
    const classPath = `${kafkaJars()}/*`
    const startOne = async (index: number): Promise<void> => {
      const port = await freePort()
      const file = join(kafka.folder, `${index}.properties`)
      const address = `PLAINTEXT://127.0.0.1:${port}`
      const role = `node.id=${index + 1}\nprocess.roles=broker\nlisteners=${address}\nadvertised.listeners=${address}\n`
      const copies = ['offsets.topic', 'transaction.state.log'].map((name) => `${name}.replication.factor=${brokers}\n`)
      const usual = propertiesOf(port, controllerPort, join(kafka.folder, `data-${index}`))
      writeFileSync(
        file,
        [usual, hurried, ...copies, index === 0 ? '' : role, properties?.({ port, controllerPort })].join(''),
      )
      const mode = index === 0 ? ['--standalone', ...formatArgs] : []
      await run(java(classPath, 'kafka.tools.StorageTool', 'format', '-t', clusterId, '-c', file, ...mode))
      const [program, ...args] = java(classPath, 'kafka.Kafka', file)
      kafka.servers[index] = await ServerProcess.start(program, args, port, probe, { cwd: kafka.folder })
    }
    try {
      for (let index = 0; index < brokers; index++) await startOne(index)
      return kafka
    } catch (error) {
      await kafka.close()
      throw error
    }
  }

  get bootstrap(): string {
    return this.servers.map(({ address }) => address).join()
  }

  async close(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop('SIGKILL')))
    rmSync(this.folder, { recursive: true, force: true })
  }
}
