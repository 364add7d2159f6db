/**
 * Real clients that produce while a broker dies under them. After each restart, the checker gets every record. Also,
 * deleted records must stay deleted, and retention by size must leave at least that size.
 * Runs on: the test process. Touches: connections to the broker.
 */
import { type Client, connect, type Producer, StreamBusError } from '#src/client/index.js'
import type { Random } from '../../bench/support/random.js'
import { checkRecords, type Held } from './checker.js'
import { Ledger } from './ledger.js'
import { readTopic } from './read-topic.js'

interface TopicPlan {
  readonly name: string
  readonly partitions: number
  readonly isIdempotent: boolean
  readonly configs: Readonly<Record<string, string>>
  readonly valueSizes?: readonly number[]
}

/** What most runs use; with so many segments roll within a few rounds. */
export const defaultPartitions = 7
const smallSegments = { 'segment.bytes': '262144' }
/** So that those of many partitions, which get few records each, roll as often. */
const smallestSegments = { 'segment.bytes': '65536' }

/** A single partition gets records that are large enough to bypass the journal. */
const bypassingPlan: TopicPlan = {
  name: 'chaos-bypassing',
  partitions: 1,
  isIdempotent: true,
  configs: { 'segment.bytes': '8388608' },
  valueSizes: [1500, 20_000, 40_000],
}

function plansFor(partitions: number): readonly TopicPlan[] {
  if (partitions === 1) return [bypassingPlan]
  const configs = partitions > defaultPartitions ? smallestSegments : smallSegments
  const retentionBytes = partitions > defaultPartitions ? 131_072 : 1_048_576
  const plain = Math.max(1, Math.round(partitions * 0.2))
  const retained = Math.max(1, Math.round(partitions * 0.2))
  return [
    { name: 'chaos-idempotent', partitions: partitions - plain - retained, isIdempotent: true, configs },
    { name: 'chaos-plain', partitions: plain, isIdempotent: false, configs },
    {
      name: 'chaos-retained',
      partitions: retained,
      isIdempotent: true,
      configs: { ...configs, 'retention.bytes': String(retentionBytes) },
    },
  ]
}

/**
 * The broker is there again within a second or two, and a client waits longer only after a whole round of its list:
 * said so many times, the one address is tried every 50 ms or so.
 */
const addressTimes = 100

/** The broker may die at any time, so any send may fail or be repeated. */
const always = [{ kind: 'kill', text: 'kill', startMs: 0, endMs: Infinity }]

interface Partition {
  readonly plan: TopicPlan
  readonly partition: number
  readonly ledger: Ledger
  /** What is below was deleted on demand, for good. */
  floor: number
  /** Where the log ended at the last look. */
  end: number
}

export interface WorkloadFigures {
  sent: number
  acknowledged: number
  failed: number
  verified: number
  deleted: number
}

export class Workload {
  readonly figures: WorkloadFigures = { sent: 0, acknowledged: 0, failed: 0, verified: 0, deleted: 0 }
  private readonly random: Random
  private readonly server: string
  private readonly plans: readonly TopicPlan[]
  private readonly partitions: Partition[] = []
  private client: Client | undefined
  private producers = new Map<boolean, Producer>()
  private readonly outstanding = new Set<Promise<void>>()
  private isRunning = false
  private pump: Promise<void> = Promise.resolve()

  constructor(server: string, random: Random, partitions: number = defaultPartitions) {
    this.server = server
    this.random = random
    this.plans = plansFor(partitions)
    for (const plan of this.plans) {
      for (let partition = 0; partition < plan.partitions; partition++) {
        const sizes = Array.from({ length: 101 }, () => random.pick(plan.valueSizes ?? [20, 200, 1500]))
        this.partitions.push({ plan, partition, ledger: new Ledger(...sizes), floor: 0, end: 0 })
      }
    }
  }

  /** Connects, and makes the topics at the first time. The same producers go on over all lives of the broker. */
  async open(): Promise<void> {
    const servers = new Array<string>(addressTimes).fill(this.server)
    this.client = await connect({ servers, requestTimeoutMs: 10_000 })
    const admin = this.client.admin()
    for (const { name, partitions, configs } of this.plans) await admin.createTopic({ name, partitions, configs })
    this.producers.set(true, this.client.producer({ lingerMs: 2, deliveryTimeoutMs: 60_000 }))
    this.producers.set(false, this.client.producer({ lingerMs: 2, idempotent: false, deliveryTimeoutMs: 60_000 }))
  }

  /** Produces until `drain`, in bursts of random size. */
  resume(): void {
    this.isRunning = true
    this.pump = this.run()
  }

  private async run(): Promise<void> {
    while (this.isRunning) {
      for (let burst = this.random.between(1, 60); burst > 0; burst--) this.send(this.random.pick(this.partitions))
      await new Promise((resolve) => setTimeout(resolve, this.random.pick([0, 1, 5])))
      // A broker that is away must not fill memory.
      if (this.outstanding.size > 5000) await Promise.race(this.outstanding)
    }
  }

  private send({ plan, partition, ledger }: Partition): void {
    const id = ledger.add()
    this.figures.sent++
    const sent = this.producers.get(plan.isIdempotent)!.send({ topic: plan.name, partition, value: ledger.valueOf(id) })
    const settled = sent.then(
      (place) => {
        this.figures.acknowledged++
        ledger.store(id, place)
      },
      (error: unknown) => {
        if (!(error instanceof StreamBusError)) throw error
        this.figures.failed++
      },
    )
    this.outstanding.add(settled)
    void settled.finally(() => this.outstanding.delete(settled))
  }

  /** Waits until every record is acknowledged or has failed for good; call while a broker runs. */
  async drain(): Promise<void> {
    this.isRunning = false
    await this.pump
    await Promise.all(this.outstanding)
  }

  /** Reads everything and judges it. */
  async verify(): Promise<void> {
    const admin = this.client!.admin()
    for (const { name, configs } of this.plans) {
      const starts = new Map((await admin.listOffsets(name, 'earliest')).map((row) => [row.partition, row.offset]))
      const held = await readTopic(this.client!, name)
      const found = Map.groupBy(held, ({ partition }) => partition)
      this.figures.verified += held.length
      for (const one of this.partitions.filter(({ plan }) => plan.name === name)) {
        judge(one, starts.get(one.partition)!, found.get(one.partition) ?? [])
      }
      if (configs['retention.bytes'] !== undefined) await this.judgeRetention(name, Number(configs['retention.bytes']))
    }
  }

  /** Retention by size takes whole segments as long as the size stays above its limit. */
  private async judgeRetention(topic: string, retentionBytes: number): Promise<void> {
    const { partitions } = await this.client!.admin().describeTopic(topic)
    for (const { partition, logStartOffset, sizeBytes } of partitions) {
      if (logStartOffset > 0 && sizeBytes < retentionBytes) {
        const left = `${sizeBytes} bytes are left from offset ${logStartOffset} on`
        throw new Error(`${topic}-${partition}: retention took too much: ${left} of ${retentionBytes}`)
      }
    }
  }

  /** Deletes what is old, so that a long run verifies about as much in each round; call when all is drained. */
  async deleteOld(): Promise<void> {
    const admin = this.client!.admin()
    for (const one of this.partitions) {
      if (one.plan.configs['retention.bytes'] !== undefined || one.end === 0) continue
      const before = one.end - this.random.between(0, Math.min(50, one.end))
      if (before <= one.floor) continue
      await admin.deleteRecords(one.plan.name, one.partition, before)
      this.figures.deleted += before - one.floor
      one.floor = before
    }
  }

  /** What is not acknowledged by now may fail: the judging is over, or its error must not be hidden by this one. */
  async close(): Promise<void> {
    this.isRunning = false
    await this.client?.close({ timeoutMs: 1 }).catch(() => undefined)
  }
}

function judge(one: Partition, start: number, records: readonly Held[]): void {
  const { plan, ledger, floor } = one
  const name = `${plan.name}-${one.partition}`
  const first = records[0]?.offset ?? start
  if (start < floor) throw new Error(`${name}: offset ${start} is back; all below ${floor} was deleted`)
  if (first < start) throw new Error(`${name}: offset ${first} was read; the log starts at ${start}`)
  const denseFrom = plan.configs['retention.bytes'] === undefined ? floor : first
  checkRecords(name, { promise: plan.isIdempotent ? 'log' : 'retried', denseFrom }, ledger, records, always)
  one.end = first + records.length
  // These never return, and a long run would check them in every round.
  for (const [id, { offset }] of ledger.places) if (start > 0 && offset < start) ledger.places.delete(id)
}
