/**
 * Produces at full speed or at a fixed rate through the public Producer, with idempotence, acks all and a distinct
 * value per record.
 * Runs on: load threads. Touches: its connections, the thread's memory.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { StickyPartitioner } from '#core/client/partitioner.js'
import { type Client, connect, type DeliveryReport, type Producer } from '#src/client/index.js'
import { clockMs } from '../clock.js'
import { DueQueue } from '../due-queue.js'
import { OffsetRanges } from '../offset-ranges.js'
import { Counter, type ThreadMemory } from '../thread-memory.js'
import { notDue, ValuePool } from '../value-pool.js'
import { ValueSizes } from '../value-sizes.js'
import { type Driver, type DriverContext, nothingFinished, sharesOf } from './driver.js'
import { paced } from './pace.js'
import type { Finished, LoadThreadData, Phase, Place, Sent } from './thread-data.js'

/** The number of records between two readings of the clock. */
const recordsPerLook = 500

/** One connection with its producer. */
export class ProducingConnection {
  readonly tag: number
  readonly values: ValuePool
  firstError: StreamBusError | undefined
  private client: Client | undefined
  private producer: Producer | undefined
  private readonly data: LoadThreadData
  private readonly memory: ThreadMemory
  private readonly dues: DueQueue[]
  private readonly ranges: OffsetRanges[]
  private readonly firstPlaces: ReadonlyMap<string, number>
  /** Each key with its partition, which is the same in every topic. */
  private readonly keys: readonly { readonly key: Buffer; readonly partition: number }[]
  /** When each place, and when any place, last received a response. */
  private readonly answeredAtMs: Float64Array
  private anyAnsweredAtMs = 0
  private next: number
  private isTimed = false

  /** `number` is the connection's number. Each connection starts at a different place. */
  constructor({ data, memory }: DriverContext, number: number) {
    const { plan, places } = data
    this.data = data
    this.memory = memory
    this.tag = (data.firstTag + number) >>> 0
    this.values = new ValuePool(ValueSizes.parse(plan.recordBytes), this.tag, plan.compression !== 'none')
    this.dues = places.map(() => new DueQueue())
    this.ranges = places.map(() => new OffsetRanges())
    this.answeredAtMs = new Float64Array(places.length)
    this.firstPlaces = firstPlacesOf(places)
    this.keys = keysOf(plan.keys, places[0]!.partitionCount)
    this.next = number
  }

  /** Sends one unmeasured record to each place, so that the topics and the producer id are known before the run. */
  async prepare(): Promise<void> {
    const { target, plan, places } = this.data
    this.client = await connect({ ...target, clientName: 'streambus-bench' })
    this.producer = this.client.producer({
      batchBytes: plan.batchBytes,
      lingerMs: plan.lingerMs,
      compression: plan.compression,
      onDelivery: (report) => this.answered(report),
    })
    const { producer, values } = this
    // A compacted topic needs a key.
    const key = plan.keys === 0 ? null : `first-${this.tag}`
    for (const { topic, partition } of places) {
      const isTaken = producer.write({ topic, partition, key, value: values.next(notDue) })
      // Values are reused, so flush any that are waiting for their topic's look-up first.
      if (!isTaken) await producer.flush()
    }
    await producer.flush()
    if (this.firstError !== undefined) throw this.firstError
  }

  private answered({ topic, partition, baseOffset, recordCount, retryCount, error }: DeliveryReport): void {
    const { memory } = this
    const place = (this.firstPlaces.get(topic) ?? 0) + Math.max(0, partition)
    if (error === undefined) {
      memory.add(Counter.acknowledged, recordCount)
      this.ranges[place]!.add(baseOffset, recordCount)
    } else {
      memory.add(Counter.failed, recordCount)
      this.firstError ??= error
    }
    const nowMs = clockMs()
    // At full speed the places take turns, so a gap in one place counts only if its batch was retried.
    const lastMs = this.isTimed || retryCount > 0 ? this.answeredAtMs[place]! : this.anyAnsweredAtMs
    this.answeredAtMs[place] = this.anyAnsweredAtMs = nowMs
    if (!this.isTimed) return memory.raise(Counter.longestGapMs, nowMs - lastMs)
    this.dues[place]!.take(recordCount, (dueMs, count) => {
      memory.raise(Counter.longestGapMs, nowMs - Math.max(lastMs, dueMs))
      // Failed records have no latency.
      if (error === undefined) memory.produce.record(nowMs - dueMs, count)
    })
  }

  /** Writes one record that is due now; returns its number. */
  sendNow(): number {
    const number = this.values.count
    void this.sendDue(1, clockMs())
    return number
  }

  /** Writes records as fast as the producer accepts them, until `endMs`. */
  async flatOut(endMs: number, isStopped: () => boolean): Promise<void> {
    this.isTimed = false
    this.anyAnsweredAtMs = clockMs()
    this.answeredAtMs.fill(this.anyAnsweredAtMs)
    if (this.keys.length > 0 || this.firstPlaces.size > 1) return this.flatOutInTurn(endMs, isStopped)
    const { producer, values, memory } = this
    const { topic } = this.data.places[0]!
    let bytes = 0
    for (let nowMs = clockMs(); nowMs < endMs && !isStopped(); nowMs = clockMs()) {
      for (let left = recordsPerLook; left > 0; left--) {
        const value = values.next(nowMs)
        bytes += value.length
        if (!producer!.write({ topic, value })) await producer!.ready()
      }
      memory.add(Counter.sent, recordsPerLook)
      memory.add(Counter.valueBytes, bytes)
      bytes = 0
    }
  }

  /** The variant of `flatOut` for keys or several topics. */
  private async flatOutInTurn(endMs: number, isStopped: () => boolean): Promise<void> {
    for (let nowMs = clockMs(); nowMs < endMs && !isStopped(); nowMs = clockMs()) {
      for (let left = recordsPerLook; left > 0; left--) {
        if (!this.write(nowMs)) await this.producer!.ready()
      }
    }
  }

  /**
   * Sends each record to the next place, as many producers would. Returns a promise if the producer's buffer is full.
   */
  sendDue(count: number, dueMs: number): Promise<void> | undefined {
    this.isTimed = true
    let hasBufferSpace = true
    for (let left = count; left > 0; left--) hasBufferSpace = this.write(dueMs)
    return hasBufferSpace ? undefined : this.producer!.ready()
  }

  private write(dueMs: number): boolean {
    const { places } = this.data
    const { keys, values, memory } = this
    const number = this.next++
    const value = values.next(dueMs)
    memory.add(Counter.sent, 1)
    memory.add(Counter.valueBytes, value.length)
    const { topic, partition } = places[number % places.length]!
    if (keys.length === 0) {
      if (this.isTimed) this.dues[number % places.length]!.push(dueMs)
      return this.producer!.write({ topic, partition, value })
    }
    const { key, partition: itsPartition } = keys[number % keys.length]!
    if (this.isTimed) this.dues[this.firstPlaces.get(topic)! + itsPartition]!.push(dueMs)
    return this.producer!.write({ topic, partition: itsPartition, key, value })
  }

  /** Resolves when all is acknowledged or has failed. */
  flush(): Promise<void> {
    return this.producer!.flush()
  }

  async close(): Promise<Sent> {
    await this.producer?.close()
    await this.client?.close()
    return { tag: this.tag, count: this.values.count, ranges: this.ranges.map(({ bounds }) => bounds) }
  }
}

function firstPlacesOf(places: readonly Place[]): Map<string, number> {
  const first = new Map<string, number>()
  for (const [index, { topic }] of places.entries()) if (!first.has(topic)) first.set(topic, index)
  return first
}

function keysOf(count: number, partitionCount: number): { key: Buffer; partition: number }[] {
  const partitioner = new StickyPartitioner(partitionCount)
  return Array.from({ length: count }, (_, index) => {
    const key = Buffer.from(`key-${index}`)
    return { key, partition: partitioner.partitionOf(key) }
  })
}

export class ProducingDriver implements Driver {
  private readonly context: DriverContext
  private readonly connections: ProducingConnection[]
  private isStopped = false

  constructor(context: DriverContext) {
    this.context = context
    const numbers = sharesOf(context.data.plan.connections, context.data)
    this.connections = numbers.map((number) => new ProducingConnection(context, number))
  }

  get firstError(): string | undefined {
    return this.connections.find(({ firstError }) => firstError !== undefined)?.firstError?.message
  }

  async prepare(): Promise<void> {
    for (const connection of this.connections) await connection.prepare()
  }

  async run(phase: Phase): Promise<void> {
    const { plan } = this.context.data
    if (plan.rate === undefined) {
      const endMs = phase.startMs + phase.seconds * 1000
      await Promise.all(this.connections.map((connection) => connection.flatOut(endMs, () => this.isStopped)))
    } else await produceAtRate(this.context, this.connections, phase, () => this.isStopped)
    await Promise.all(this.connections.map((connection) => connection.flush()))
  }

  stop(): void {
    this.isStopped = true
  }

  async finish(): Promise<Finished> {
    return { ...nothingFinished, sent: await Promise.all(this.connections.map((connection) => connection.close())) }
  }
}

/** Spreads each step's records over the connections round-robin. */
export function produceAtRate(
  { data, memory }: DriverContext,
  connections: readonly ProducingConnection[],
  { startMs, seconds }: Phase,
  isStopped: () => boolean,
): Promise<void> {
  const { plan, index } = data
  // The subscribers' threads do not produce.
  const share =
    plan.kind === 'fanout' ? { threadIndex: 0, threadCount: 1 } : { threadIndex: index, threadCount: plan.threads }
  const schedule = { startMs, seconds, stepMs: plan.stepMs, rate: plan.rate!, ...share }
  let turn = 0
  const sendOverAll = (count: number, dueMs: number): Promise<void> | undefined => {
    const held: Promise<void>[] = []
    const each = Math.floor(count / connections.length)
    const more = count % connections.length
    for (let place = 0; place < connections.length; place++) {
      const records = each + (place < more ? 1 : 0)
      const wait = records === 0 ? undefined : connections[(turn + place) % connections.length]!.sendDue(records, dueMs)
      if (wait !== undefined) held.push(wait)
    }
    turn += more
    return held.length === 0 ? undefined : Promise.all(held).then(() => undefined)
  }
  const [only] = connections
  const send = connections.length === 1 ? (count: number, dueMs: number) => only!.sendDue(count, dueMs) : sendOverAll
  return paced(schedule, memory.alarm, { send, late: (lateMs) => memory.lateness.record(lateMs), isStopped })
}
