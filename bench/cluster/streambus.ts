/**
 * Three StreamBus brokers, each a process. They acknowledge what two of them have synced.
 * Runs on: main. Touches: processes, loopback, load threads.
 */
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import type { LoadOptions } from '#src/tools/bench/load-options.js'
import { runLoad } from '#src/tools/bench/run-load.js'
import type { RunResult } from '#src/tools/bench/run-result.js'
import { BrokerConnection } from '#src/tools/chaos/broker-connection.js'
import { type Client, connect } from '#src/client/index.js'
import type { LocalBroker } from '#src/tools/local-cluster/local-broker.js'
import { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { pause } from '../support/processes.js'
import { clientWarmUp } from '../single/streambus.js'
import type { Figures, Places } from '../runner/benchmark.js'
import { followedBy } from '../support/followed-by.js'
import { ClientProcess } from '../client/client-process.js'
import type { FlatOutLoad } from '../client/flat-out.js'
import type { Kafka } from '../single/kafka.js'
import { defaultBatchBytes, JavaProducer } from './java-producer.js'
import { SteadyWriter } from './steady-writer.js'
import { type ClusterSubject, type Fault, latencyFigures, type Times } from './subject.js'

/** A fault lasts at least this long, and until all that was sent meanwhile is acknowledged. */
const faultMs = 1200
const beforeFaultMs = 500
const inSyncLimitMs = 120_000
const requestsAtOnce = 500
const steadySeconds = 10
/** A new cluster can't keep this rate until V8 has compiled it. */
const catchUpWarmUpSeconds = 15

type Load = Omit<LoadOptions, 'kind'>

export class StreamBusCluster implements ClusterSubject {
  private readonly places: Places
  private readonly canBeCutOff: boolean
  private readonly loads: ClientProcess
  private readonly java = new JavaProducer(defaultBatchBytes)
  private cluster: LocalCluster | undefined
  private client: Client | undefined
  private topic = { name: '', partitions: 0 }
  private topicCount = 0

  /** The brokers and the warm client are those of `places.root`. */
  constructor(places: Places, { canBeCutOff }: { canBeCutOff: boolean }) {
    this.places = places
    this.loads = new ClientProcess(places.root)
    this.canBeCutOff = canBeCutOff
  }

  async start(): Promise<void> {
    const program = [join(this.places.root, 'bin/streambus.js')]
    const folder = mkdtempSync(join(this.places.folder, 'streambus-'))
    // Brokers on machines of their own use this front end.
    const config = { chaos: this.canBeCutOff, frontEnd: 'ws', kafkaPort: 0 }
    this.cluster = await LocalCluster.start({ program, folder, config })
    this.client = await connect({ servers: this.cluster.servers })
  }

  get kafkaServers(): string {
    return this.cluster!.kafkaServers.join()
  }

  flatOut(times: Times): Promise<Figures> {
    return this.loads.run('flatOut', this.loadOf(times, 5))
  }

  withJava(driver: Kafka, times: Times): Promise<Figures> {
    return this.java.run(driver, this.kafkaServers, times)
  }

  async atRate(rate: number, times: Times): Promise<Figures> {
    const brokerPids = this.cluster!.brokers.map(({ pid }) => pid!)
    const answer = await this.loads.run('atRate', { ...this.loadOf(times, 0), rate, batchBytes: 65_536, brokerPids })
    const cores = (answer.figures!['brokerSecondsPerMillion']! * answer.recordsPerSecond) / 1e6
    return { ...figuresOf(answer), cores }
  }

  /** Stops all brokers, starts them again, and measures from the moment that they are ready. */
  async young(rate: number, seconds: number): Promise<Figures> {
    await Promise.all(this.cluster!.brokers.map((broker) => broker.stop()))
    const startMs = performance.now()
    await this.cluster!.startAll()
    const readyMs = performance.now() - startMs
    return { ...(await this.atRate(rate, { warmUpSeconds: 0.1, seconds })), readyMs }
  }

  /** A topic has three copies by default. */
  private loadOf(times: Times, lingerMs: number): FlatOutLoad {
    const place = { target: { servers: this.cluster!.servers }, topic: `bench-${this.topicCount++}`, partitions: 1 }
    return { ...place, ...times, lingerMs, recordBytes: 100, flush: 'commit', brokerPid: undefined }
  }

  /** The follower freezes when the warm-up is over. */
  async withFrozenFollower(rate: number, times: Times): Promise<Figures> {
    const result = await this.produce({ ...paced(times), rate }, async (follower) => {
      follower.freeze()
      await pause(times.seconds * 1000)
      follower.thaw()
    })
    return figuresOf(result)
  }

  /** At 20 MB/s. The time counts from the start of the process. Each P99 is the mean of those of single seconds. */
  async catchUp(awaySeconds: number): Promise<Figures> {
    const returnAt = steadySeconds + awaySeconds
    // The load has to outlast the catch-up.
    const times = { warmUpSeconds: catchUpWarmUpSeconds, seconds: returnAt + awaySeconds + steadySeconds }
    let tookSeconds = 0
    const { timeline } = await this.produce({ ...paced(times), rate: 20_000, recordBytes: 1000 }, async (follower) => {
      await pause(steadySeconds * 1000)
      await follower.kill()
      await pause(awaySeconds * 1000)
      const startMs = performance.now()
      await follower.start(inSyncLimitMs)
      await this.leaderWhenInSync()
      tookSeconds = (performance.now() - startMs) / 1000
    })
    const p99Between = (from: number, to: number): number => {
      const points = timeline.filter(({ atSeconds }) => Math.round(atSeconds) > from && Math.round(atSeconds) <= to)
      const values = points.flatMap(({ p99Ms }) => p99Ms ?? [])
      return values.reduce((sum, value) => sum + value, 0) / values.length
    }
    return {
      inSyncSeconds: tookSeconds,
      // The first second includes the start of the measurement.
      p99BeforeMs: p99Between(1, steadySeconds),
      p99MeanwhileMs: p99Between(returnAt, returnAt + Math.ceil(tookSeconds)),
    }
  }

  /** Writes to a new topic of one partition, and reads everything back. `disturb` begins with the measurement. */
  private async produce(load: Load, disturb?: (follower: LocalBroker) => Promise<void>): Promise<RunResult> {
    await this.replaceTopic(1)
    const { id, server } = await this.leaderWhenInSync()
    let disturbed: Promise<void> | undefined
    const onProgress = ({ phase }: { phase: string }): void => {
      if (phase !== 'measuring' || disturbed !== undefined) return
      disturbed = disturb?.(this.cluster!.brokers[(id + 1) % 3]!)
      // It is awaited below.
      disturbed?.catch(() => {})
    }
    const options = { ...load, kind: 'produce', topic: this.topic.name } as const
    const result = await followedBy(runLoad({ server }, options, { onProgress }), () => disturbed)
    // Its segments would be written while the next subject is measured.
    await this.deleteTopic()
    const { failed, lost, duplicated, outOfOrder } = result.records
    if (failed || lost || duplicated || outOfOrder) throw new Error(`wrong records: ${JSON.stringify(result.records)}`)
    return result
  }

  /** The hardest case: the producer was given no other address than that of the broker that fails. */
  async failover(fault: Fault, partitions: number): Promise<number> {
    if (this.topic.partitions !== partitions) await this.replaceTopic(partitions)
    const countBefore = await this.recordCount()
    const leader = await this.leaderWhenInSync()
    const client = await connect(leader.server)
    const writer = new SteadyWriter(client, this.topic.name, partitions)
    const gapMs = await followedBy(gapOf(fault, leader, writer), () => followedBy(writer.close(), () => client.close()))
    const stored = (await this.recordCount()) - countBefore
    if (stored !== writer.sentCount) throw new Error(`${writer.sentCount} records were acknowledged, ${stored} stored`)
    return gapMs
  }

  private async recordCount(): Promise<number> {
    const left = Array.from({ length: this.topic.partitions }, (_, partition) => partition)
    let count = 0
    while (left.length > 0) {
      const partitions = left.splice(0, requestsAtOnce)
      const ends = await this.client!.admin().listOffsets(this.topic.name, 'latest', { partitions })
      for (const { offset } of ends) count += offset
    }
    return count
  }

  private async replaceTopic(partitions: number): Promise<void> {
    await this.deleteTopic()
    const topic = { name: `bench-${this.topicCount++}`, partitions }
    await this.client!.admin().createTopic({ ...topic, replicationFactor: 3 })
    this.topic = topic
  }

  private async deleteTopic(): Promise<void> {
    const { name } = this.topic
    this.topic = { name: '', partitions: 0 }
    if (name !== '') await this.client!.admin().deleteTopic(name)
  }

  /** Of the topic's first partition. */
  private async leaderWhenInSync(): Promise<LocalBroker> {
    for (const endMs = performance.now() + inSyncLimitMs; performance.now() < endMs; await pause(100)) {
      const topic = (await this.client!.admin().listTopics()).find(({ name }) => name === this.topic.name)
      if (topic?.partitions.every(({ isr }) => isr.length === 3))
        return this.cluster!.brokers[topic.partitions[0]!.leader]!
    }
    throw new Error(`the copies of ${this.topic.name} were not in sync within ${inSyncLimitMs} ms`)
  }

  async stop(): Promise<void> {
    await this.client?.close()
    await this.cluster?.close()
  }
}

/** Each run has a new load thread, which needs longer to warm up than the JVM that stays. */
function paced(times: Times): Load {
  return { seconds: times.seconds, warmUpSeconds: clientWarmUp(times), batchBytes: 65_536, lingerMs: 0 }
}

function figuresOf({ latency, recordsPerSecond }: Pick<RunResult, 'latency' | 'recordsPerSecond'>): Figures {
  return latencyFigures(latency.produce!, recordsPerSecond)
}

type Step = (broker: LocalBroker) => Promise<void> | void

const faults: Readonly<Record<Fault, { readonly begin: Step; readonly end: Step }>> = {
  killed: { begin: (broker) => broker.kill(), end: (broker) => broker.start() },
  frozen: { begin: (broker) => broker.freeze(), end: (broker) => broker.thaw() },
  'cut-off': {
    begin: (broker) => overLine(broker, (line) => line.inject({ kind: 'cut-off', durationMs: 60_000, amountMs: 0 })),
    end: (broker) => overLine(broker, (line) => line.heal()),
  },
}

async function gapOf(fault: Fault, leader: LocalBroker, writer: SteadyWriter): Promise<number> {
  await pause(beforeFaultMs)
  await writer.takeLongestMs()
  await faults[fault].begin(leader)
  await pause(faultMs)
  return followedBy(writer.takeLongestMs(), () => faults[fault].end(leader))
}

async function overLine({ id, server }: LocalBroker, act: (line: BrokerConnection) => Promise<void>): Promise<void> {
  const line = await BrokerConnection.open(id, server, {})
  await followedBy(act(line), () => line.client.close())
}
