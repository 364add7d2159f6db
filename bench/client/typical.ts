/**
 * The loads of `typical` and `breadth` with our client. Each producer and each member has its own connection.
 * Runs on: a client process. Touches: a topic that it creates and deletes, /proc.
 */
import type { CodecName } from '#core/storage/log/record-batch.js'
import type { Client, ConnectOptions, Consumer, Producer, ProducerRecord } from '#src/client/index.js'
import { LatencyHistogram } from '#src/tools/bench/latency-histogram.js'
import type { LatencyResult } from '#src/tools/bench/run-result.js'
import type { Connect } from '../runner/checkouts.js'
import { cpuSecondsOf, pause } from '../support/processes.js'
import { until } from '../support/until.js'
import { type Order, OrderCheck, readOrders } from '../typical/orders.js'

/** Who writes and reads, and how. */
export interface TrafficShape {
  readonly partitions: number
  readonly producers: number
  readonly groups: number
  /** Of each group. */
  readonly members: number
  readonly codec: CodecName
  readonly lingerMs: number
  readonly bufferBytes: number
  /** Each producer awaits each record. */
  readonly isWaiting: boolean
  /** The groups start when all is written, and only their reading is measured. */
  readonly isBehind: boolean
  /** 0 writes without transactions. */
  readonly recordsPerTransaction: number
  /** The topic's `schema.validation`. */
  readonly validation: 'none' | 'id' | 'value'
  /** Empty, or two values with a comma between: the header of most records, and that of every thousandth. */
  readonly traceParents: string
}

/** KafkaDriver.java takes the same fields, and gives the same answer. */
export interface TypicalLoad extends TrafficShape {
  readonly topic: string
  /** A file that `writeOrders` wrote. */
  readonly orders: string
  /** Records a second over all producers; 0 is flat out. */
  readonly rate: number
  readonly seconds: number
  readonly warmUpSeconds: number
  readonly copies: number
  readonly brokerPids: readonly number[]
}

export interface TypicalAnswer {
  readonly counted: number
  /** Until the group had read the last record. */
  readonly seconds: number
  readonly brokerSeconds: number
  readonly latency: LatencyResult | undefined
}

const recordsPerLook = 500
const readLimitMs = 30_000

export async function typical(
  connect: Connect,
  load: TypicalLoad & { readonly target: ConnectOptions },
): Promise<TypicalAnswer> {
  const { topic, partitions, validation } = load
  const length = load.groups * load.members + load.producers
  const clients = await Promise.all(Array.from({ length }, () => connect(load.target)))
  const admin = clients[0]!.admin()
  const configs = validation === 'none' ? {} : { 'schema.validation': validation }
  await admin.createTopic({ name: topic, partitions, replicationFactor: load.copies, configs })
  const traffic = new Traffic(load, clients)
  if (!load.isBehind) await traffic.join().then(() => traffic.run(load.warmUpSeconds))
  const answer = await traffic.run(load.seconds)
  await Promise.all(traffic.consumers.map((consumer) => consumer.close()))
  await admin.deleteTopic(topic)
  await Promise.all(clients.map((client) => client.close()))
  return answer
}

class Traffic {
  readonly consumers: Consumer[] = []
  private readonly load: TypicalLoad
  private readonly orders: readonly Order[]
  private readonly traceParents: readonly Buffer[]
  private readonly producers: readonly Producer[]
  private readonly readers: readonly Client[]
  /** By group. */
  private readonly checks: readonly OrderCheck[]
  private latencies = new LatencyHistogram()
  private sentCount = 0
  private failure: Error | undefined

  constructor(load: TypicalLoad, clients: readonly Client[]) {
    const { topic, lingerMs, bufferBytes, codec: compression } = load
    this.load = load
    this.orders = readOrders(load.orders)
    this.traceParents = load.traceParents.split(',').flatMap((text) => (text === '' ? [] : Buffer.from(text)))
    this.producers = clients.slice(0, load.producers).map((client, index) => {
      const transactionalId = load.recordsPerTransaction > 0 ? `${topic}-${index}` : undefined
      return client.producer({ lingerMs, bufferBytes, compression, transactionalId })
    })
    this.readers = clients.slice(load.producers)
    this.checks = Array.from(
      { length: load.groups },
      () => new OrderCheck(this.orders, load.producers, load.partitions),
    )
  }

  /** Resolves when each member has its share of the partitions. */
  join(): Promise<unknown> {
    const { topic, partitions, groups, members } = this.load
    const joined = this.readers.map((client, index) => {
      let owned = 0
      const consumer = client.consumer({
        topic,
        group: `${topic}-${index % groups}`,
        onAssigned: ({ length }) => void (owned += length),
        onRevoked: ({ length }) => void (owned -= length),
      })
      this.consumers.push(consumer)
      this.read(consumer, this.checks[index % groups]!).catch((error: Error) => (this.failure ??= error))
      return until('a member has its partitions', async () => owned === partitions / members || !!this.failure)
    })
    return Promise.all(joined)
  }

  private async read(consumer: Consumer, check: OrderCheck): Promise<void> {
    for await (const batch of consumer) {
      const nowMs = performance.now()
      for (const record of batch) {
        // In Node.js, the bytes of a record are a Buffer.
        const trace = record.header('trace') as Buffer
        check.read(batch.partition, trace.readDoubleBE(0), record.keyText(), record.text())
        this.latencies.record(nowMs - trace.readDoubleBE(8))
      }
    }
  }

  async run(seconds: number): Promise<TypicalAnswer> {
    const { brokerPids, isBehind } = this.load
    this.latencies = new LatencyHistogram()
    const sentBefore = this.sentCount
    if (isBehind) await this.write(seconds)
    const [cpuBefore, startMs] = [cpuSecondsOf(...brokerPids), performance.now()]
    await (isBehind ? this.join() : this.write(seconds))
    const limitMs = performance.now() + readLimitMs
    const isUnread = (): boolean => this.checks.some(({ readCount }) => readCount < this.sentCount)
    while (isUnread() && !this.failure && performance.now() < limitMs) await pause(1)
    if (this.failure !== undefined) throw this.failure
    for (const check of this.checks) check.expect(this.sentCount)
    return {
      counted: this.sentCount - sentBefore,
      seconds: (performance.now() - startMs) / 1000,
      brokerSeconds: cpuSecondsOf(...brokerPids) - cpuBefore,
      latency: this.latencies.result(),
    }
  }

  private async write(seconds: number): Promise<void> {
    const startMs = performance.now()
    const endMs = startMs + seconds * 1000
    const isAwaited = this.load.isWaiting || this.load.recordsPerTransaction > 0
    await (isAwaited ? this.writeAwaited(endMs) : this.writeBatches(startMs, endMs))
    await Promise.all(this.producers.map((producer) => producer.flush()))
  }

  /** At a rate, records are due in steps of 1 ms, however late the ones before them are. */
  private async writeBatches(startMs: number, endMs: number): Promise<void> {
    const { rate } = this.load
    for (let index = 0, nowMs = startMs; ; index++) {
      const dueMs = rate === 0 ? nowMs : startMs + Math.floor((index * 1000) / rate)
      if (dueMs >= endMs) return
      if (index % recordsPerLook === 0) nowMs = performance.now()
      while (nowMs < dueMs && (nowMs = performance.now()) < dueMs) await pause(1)
      const number = this.sentCount++
      const producer = this.producers[number % this.producers.length]!
      if (!producer.write(this.recordOf(number, dueMs))) await producer.ready()
    }
  }

  /** Each producer awaits a record or a transaction at a time. All write equally many, so no number is missing. */
  private async writeAwaited(endMs: number): Promise<void> {
    const { producers, sentCount: firstNumber } = this
    const { recordsPerTransaction } = this.load
    const step = Math.max(1, recordsPerTransaction) * producers.length
    const writing = producers.map(async (producer, index) => {
      for (let first = firstNumber; first < this.sentCount || performance.now() < endMs; first += step) {
        this.sentCount = Math.max(this.sentCount, first + step)
        const nowMs = performance.now()
        if (recordsPerTransaction === 0) await producer.send(this.recordOf(first + index, nowMs))
        else {
          await producer.transaction((tx) => {
            for (let at = index; at < step; at += producers.length) tx.write(this.recordOf(first + at, nowMs))
          })
        }
      }
    })
    await Promise.all(writing)
  }

  private recordOf(number: number, dueMs: number): ProducerRecord {
    const trace = Buffer.allocUnsafe(16)
    trace.writeDoubleBE(number, 0)
    trace.writeDoubleBE(dueMs, 8)
    const [key, value] = this.orders[number % this.orders.length]!
    const traceparent = this.traceParents[number % 1000 === 0 ? 1 : 0]
    return { topic: this.load.topic, key, value, headers: traceparent ? { trace, traceparent } : { trace } }
  }
}
