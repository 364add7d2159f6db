/**
 * Produces at a fixed rate, times each record from when it was due, and reads all back.
 * Runs on: a client process. Touches: a topic that it creates and deletes, a pacer thread, /proc.
 */
import type { Client, DeliveryReport, Producer } from '#src/client/index.js'
import { clockMs } from '#src/tools/bench/clock.js'
import { DueQueue } from '#src/tools/bench/due-queue.js'
import { Pacer } from '#src/tools/bench/load-threads.js'
import { OffsetRanges } from '#src/tools/bench/offset-ranges.js'
import { readBack } from '#src/tools/bench/read-back.js'
import { latenessProblem } from '#src/tools/bench/run-limits.js'
import type { RunResult } from '#src/tools/bench/run-result.js'
import { type PacedWork, paced } from '#src/tools/bench/thread/pace.js'
import { ThreadMemory } from '#src/tools/bench/thread-memory.js'
import { ValuePool } from '#src/tools/bench/value-pool.js'
import { ValueSizes } from '#src/tools/bench/value-sizes.js'
import type { Connect } from '../runner/checkouts.js'
import { followedBy } from '../support/followed-by.js'
import { cpuSecondsOf } from '../support/processes.js'
import type { FlatOutLoad } from './flat-out.js'

export interface RateLoad extends FlatOutLoad {
  readonly rate: number
  readonly batchBytes: number
  /** Replaces `brokerPid` for a cluster. */
  readonly brokerPids?: readonly number[]
}

export type RateAnswer = Pick<RunResult, 'seconds' | 'recordsPerSecond' | 'latency' | 'figures' | 'void'>

const tag = 1
const stepMs = 1
/** The first step is due this long after a phase was set up. */
const leadMs = 30

export async function atRate(connect: Connect, load: RateLoad): Promise<RateAnswer> {
  const { topic, partitions, flush, rate } = load
  const client = await connect(load.target)
  await client.admin().createTopic({ name: topic, partitions, configs: { flush } })
  const writer = new TimedWriter(client, load)
  const pacer = new Pacer([writer.memory], { rate, stepMs })
  const run = async (): Promise<RateAnswer> => {
    await Promise.all([pacer.ready, writer.prepare()])
    await writer.run(pacer, load.warmUpSeconds)
    const answer = await writer.measure(pacer)
    await writer.verify(client)
    return answer
  }
  return followedBy(run(), async () => {
    pacer.stop()
    await client.admin().deleteTopic(topic)
    await client.close()
  })
}

class TimedWriter implements PacedWork {
  readonly memory = new ThreadMemory()
  private readonly load: RateLoad
  private readonly producer: Producer
  private readonly values: ValuePool
  private readonly dues: readonly DueQueue[]
  private readonly ranges: readonly OffsetRanges[]
  private failure: Error | undefined

  constructor(client: Client, load: RateLoad) {
    const { batchBytes, lingerMs } = load
    this.load = load
    this.producer = client.producer({ batchBytes, lingerMs, onDelivery: (report) => this.delivered(report) })
    this.values = new ValuePool(ValueSizes.parse(load.recordBytes), tag, false)
    this.dues = Array.from({ length: load.partitions }, () => new DueQueue())
    this.ranges = this.dues.map(() => new OffsetRanges())
  }

  /** Looks the topic up. Values are reused, so later ones must not wait for that. */
  async prepare(): Promise<void> {
    await this.send(1, clockMs())
    await this.producer.flush()
  }

  /** Resolves with the seconds until the last record was acknowledged. */
  async run(pacer: Pacer, seconds: number): Promise<number> {
    this.memory.clear()
    const startMs = pacer.nextFrom(clockMs() + leadMs)
    const schedule = { startMs, seconds, stepMs, rate: this.load.rate, threadIndex: 0, threadCount: 1 }
    await paced(schedule, this.memory.alarm, this)
    await this.producer.flush()
    if (this.failure !== undefined) throw this.failure
    return (clockMs() - startMs) / 1000
  }

  async measure(pacer: Pacer): Promise<RateAnswer> {
    const { brokerPid = 0, brokerPids = [brokerPid] } = this.load
    const [countBefore, cpuBefore] = [this.values.count, cpuSecondsOf(...brokerPids)]
    const seconds = await this.run(pacer, this.load.seconds)
    const records = this.values.count - countBefore
    const figures = { brokerSecondsPerMillion: ((cpuSecondsOf(...brokerPids) - cpuBefore) / records) * 1e6 }
    const produce = this.memory.produce.result()!
    const problem = latenessProblem(this.memory.lateness.result(), produce, undefined)
    const answer = { seconds, recordsPerSecond: records / seconds, latency: { produce }, figures }
    return problem === undefined ? answer : { ...answer, void: problem }
  }

  async verify(client: Client): Promise<void> {
    const place = { topic: this.load.topic, partitionCount: this.load.partitions, partitionId: 0, startOffset: 0 }
    const places = this.ranges.map((_, partition) => ({ ...place, partition }))
    const sent = { tag, count: this.values.count, ranges: this.ranges.map(({ bounds }) => bounds) }
    const read = await readBack(client, places, [sent], () => {})
    if (read.lost || read.duplicated || read.outOfOrder || read.removed) {
      throw new Error(`wrong records: ${JSON.stringify(read)}`)
    }
  }

  /** Sends each record to the next partition, as `streambus bench` does. */
  send(count: number, dueMs: number): Promise<void> | undefined {
    const { topic, partitions } = this.load
    let hasBufferSpace = true
    for (let left = count; left > 0; left--) {
      const partition = this.values.count % partitions
      this.dues[partition]!.push(dueMs)
      hasBufferSpace = this.producer.write({ topic, partition, value: this.values.next(dueMs) })
    }
    return hasBufferSpace ? undefined : this.producer.ready()
  }

  late(lateMs: number): void {
    this.memory.lateness.record(lateMs)
  }

  isStopped(): boolean {
    return this.failure !== undefined
  }

  private delivered({ partition, baseOffset, recordCount, error }: DeliveryReport): void {
    if (error !== undefined) return void (this.failure ??= error)
    const nowMs = clockMs()
    this.ranges[partition]!.add(baseOffset, recordCount)
    this.dues[partition]!.take(recordCount, (dueMs, count) => this.memory.produce.record(nowMs - dueMs, count))
  }
}
