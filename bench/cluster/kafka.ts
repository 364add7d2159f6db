/**
 * Three nodes of Apache Kafka, each broker and controller. They acknowledge without syncing, as is Kafka's default.
 * Runs on: main. Touches: processes, loopback.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { clusterId, collector, fetchJars, Kafka, probe, storageTool } from '../single/kafka.js'
import { runTool } from '../support/processes.js'
import { ServerProcess } from '../support/server-process.js'
import { compilerMeter } from '../support/warm-jvms.js'
import type { Figures, Places } from '../runner/benchmark.js'
import {
  type ClusterSubject,
  type Fault,
  faultArguments,
  freePorts,
  latencyFigures,
  nodeIds,
  revived,
  type Times,
} from './subject.js'

export class KafkaCluster implements ClusterSubject {
  private readonly places: Places
  private readonly warmLimitSeconds: number
  private nodes: ServerProcess[] = []
  private driver: Kafka | undefined
  private topicCount = 0
  /** Kafka's tool wants a number of records, not a time. */
  private lastRate = 150_000

  constructor(places: Places, warmLimitSeconds: number) {
    this.places = places
    this.warmLimitSeconds = warmLimitSeconds
  }

  async start(): Promise<void> {
    const classpath = `${await fetchJars(this.places)}/*`
    const ports = await freePorts(6)
    this.nodes = await Promise.all(nodeIds.map((id) => this.startNode(id, ports, classpath)))
    const address = this.nodes.map((node) => node.address).join()
    this.driver = new Kafka({ ...this.places, address, warmLimitSeconds: this.warmLimitSeconds })
    await this.driver.startCold()
    await this.driver.warm(this.nodes)
  }

  private async startNode(id: number, ports: readonly number[], classpath: string): Promise<ServerProcess> {
    const { folder } = this.places
    const config = join(folder, `kafka-${id}.properties`)
    writeFileSync(config, propertiesOf(id, ports, join(folder, `kafka-${id}`)))
    await runTool('java', ['-cp', classpath, ...storageTool, 'format', '-t', clusterId, '-c', config])
    const args = [...collector, '-Xmx1G', '-Xms1G', '-cp', classpath, 'kafka.Kafka', config]
    return ServerProcess.start('java', args, ports[id]!, probe, { cwd: folder })
  }

  flatOut({ seconds, warmUpSeconds }: Times): Promise<Figures> {
    const uncounted = Math.ceil(this.lastRate * warmUpSeconds)
    const records = uncounted + Math.ceil(this.lastRate * seconds)
    return this.withCompilers(async (topic) => {
      this.lastRate = await this.driver!.produceInto(topic, 100, 262_144, 5, records, uncounted)
      return { recordsPerSecond: this.lastRate }
    })
  }

  atRate(rate: number, { seconds, warmUpSeconds }: Times): Promise<Figures> {
    return this.withCompilers(async (topic) => {
      const load = { topic, rate, partitions: 1, recordBytes: 100, seconds, warmUpSeconds }
      const answer = await this.driver!.command('rate', load)
      if (answer.failed !== 0) throw new Error(`${answer.failed} records failed`)
      return latencyFigures(answer.latency!, answer.records! / answer.seconds!)
    })
  }

  private withCompilers(measure: (topic: string) => Promise<Figures>): Promise<Figures> {
    return this.inTopic(1, async (topic) => {
      const percentSince = compilerMeter([...this.driver!.pids, ...this.nodes.map(({ pid }) => pid)])
      return { ...(await measure(topic)), compilingPercent: percentSince() }
    })
  }

  failover(fault: Fault, partitions: number): Promise<number> {
    return this.inTopic(partitions, async (topic) => {
      try {
        return (await this.driver!.command('failover', { topic, ...faultArguments(fault, this.nodes) })).seconds! * 1000
      } finally {
        this.nodes = await Promise.all(this.nodes.map(revived))
      }
    })
  }

  private async inTopic<Result>(partitions: number, measure: (topic: string) => Promise<Result>): Promise<Result> {
    const topic = `bench-${this.topicCount++}`
    await this.driver!.command('create', { topic, partitions, copies: 3, synced: 'no' })
    try {
      return await measure(topic)
    } finally {
      await this.driver!.command('delete', { topic }).catch(() => undefined)
    }
  }

  async stop(): Promise<void> {
    await this.driver?.stop()
    await Promise.all(this.nodes.map((node) => node.stop('SIGKILL')))
  }
}

/** `ports`: three for clients, then three for controllers. */
function propertiesOf(id: number, ports: readonly number[], dataFolder: string): string {
  return `process.roles=broker,controller
node.id=${id}
controller.quorum.voters=${nodeIds.map((voter) => `${voter}@127.0.0.1:${ports[3 + voter]}`).join()}
listeners=PLAINTEXT://127.0.0.1:${ports[id]},CONTROLLER://127.0.0.1:${ports[3 + id]}
controller.listener.names=CONTROLLER
log.dirs=${dataFolder}
min.insync.replicas=2
`
}
