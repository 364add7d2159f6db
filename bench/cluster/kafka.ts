/**
 * Kafka as a subject of `cluster`: its three nodes, and the JVM that drives them.
 * Runs on: main. Touches: processes, loopback.
 */
import type { Figures, Places } from '../runner/benchmark.js'
import { Kafka } from '../single/kafka.js'
import { cpuSecondsOf } from '../support/processes.js'
import type { ServerProcess } from '../support/server-process.js'
import { clusterWarmLimit, compilerMeter, warmJvms } from '../support/warm-jvms.js'
import { defaultBatchBytes, inTopic, JavaProducer } from './java-producer.js'
import { startKafkaNodes } from './kafka-nodes.js'
import { type ClusterSubject, type Fault, faultArguments, latencyFigures, revived, type Times } from './subject.js'

export class KafkaCluster implements ClusterSubject {
  driver: Kafka | undefined
  private readonly places: Places
  private readonly warmLimitSeconds: number
  private readonly largeBatches = new JavaProducer(262_144)
  private readonly defaultBatches = new JavaProducer(defaultBatchBytes)
  private nodes: ServerProcess[] = []
  private broker = ''

  constructor(places: Places, warmLimitSeconds: number) {
    this.places = places
    this.warmLimitSeconds = warmLimitSeconds
  }

  async start(): Promise<void> {
    const { broker, servers } = await startKafkaNodes(this.places)
    this.nodes = servers
    this.broker = broker
    this.driver = new Kafka({ ...this.places, address: broker })
    await this.driver.startCold()
    await warmJvms([...this.driver.pids, ...this.pids], clusterWarmLimit(this.warmLimitSeconds), () => this.warmUp())
  }

  /** Runs the rows' own loads. Each new topic has another leader, so all nodes compile a leader's code in time. */
  private async warmUp(): Promise<number> {
    const times = { warmUpSeconds: 0, seconds: this.warmLimitSeconds / 15 }
    await this.atRate(10_000, times)
    await this.flatOut(times)
    return (await this.withJava(this.driver!, times))['recordsPerSecond']!
  }

  private get pids(): number[] {
    return this.nodes.map(({ pid }) => pid)
  }

  flatOut(times: Times): Promise<Figures> {
    return this.largeBatches.run(this.driver!, this.broker, times, this.pids)
  }

  withJava(driver: Kafka, times: Times): Promise<Figures> {
    return this.defaultBatches.run(driver, this.broker, times, this.pids)
  }

  atRate(rate: number, times: Times): Promise<Figures> {
    const { broker, pids } = this
    const driver = this.driver!
    return inTopic(driver, { broker, partitions: 1 }, async (topic) => {
      const [percentSince, cpuBefore] = [compilerMeter([...driver.pids, ...pids]), cpuSecondsOf(...pids)]
      const answer = await driver.command('rate', { topic, rate, partitions: 1, recordBytes: 100, ...times })
      if (answer.failed !== 0) throw new Error(`${answer.failed} records failed`)
      const cores = (cpuSecondsOf(...pids) - cpuBefore) / answer.seconds!
      const latency = latencyFigures(answer.latency!, answer.records! / answer.seconds!)
      return { ...latency, cores, compilingPercent: percentSince() }
    })
  }

  failover(fault: Fault, partitions: number): Promise<number> {
    return inTopic(this.driver!, { broker: this.broker, partitions }, async (topic) => {
      try {
        return (await this.driver!.command('failover', { topic, ...faultArguments(fault, this.nodes) })).seconds! * 1000
      } finally {
        this.nodes = await Promise.all(this.nodes.map(revived))
      }
    })
  }

  async stop(): Promise<void> {
    await this.driver?.stop()
    await Promise.all(this.nodes.map((node) => node.stop('SIGKILL')))
  }
}
