/**
 * The load of `typical` with our client. Each producer and each member of the group has its own connection.
 * Runs on: a client process. Touches: a topic that it creates and deletes, /proc.
 */
import type { Client, ConnectOptions, Consumer, Producer } from '#src/client/index.js'
import { LatencyHistogram } from '#src/tools/bench/latency-histogram.js'
import type { LatencyResult } from '#src/tools/bench/run-result.js'
import type { Connect } from '../runner/checkouts.js'
import { cpuSecondsOf, pause } from '../support/processes.js'
import { until } from '../support/until.js'
import { createOrders, OrderCheck } from '../typical/orders.js'

/** KafkaDriver.java takes the same fields, and gives the same answer. */
export interface TypicalLoad {
  readonly topic: string
  readonly partitions: number
  readonly producers: number
  readonly members: number
  readonly lingerMs: number
  readonly bufferBytes: number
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
const orders = createOrders()

export async function typical(
  connect: Connect,
  load: TypicalLoad & { readonly target: ConnectOptions },
): Promise<TypicalAnswer> {
  const { topic, partitions, members } = load
  const clients = await Promise.all(Array.from({ length: members + load.producers }, () => connect(load.target)))
  const admin = clients[0]!.admin()
  await admin.createTopic({ name: topic, partitions, replicationFactor: load.copies })
  const traffic = new Traffic(load, clients.slice(members))
  const consumers = await Promise.all(clients.slice(0, members).map((client) => traffic.join(client)))
  await traffic.run(load.warmUpSeconds)
  const answer = await traffic.run(load.seconds)
  await Promise.all(consumers.map((consumer) => consumer.close()))
  await admin.deleteTopic(topic)
  await Promise.all(clients.map((client) => client.close()))
  return answer
}

class Traffic {
  private readonly load: TypicalLoad
  private readonly producers: readonly Producer[]
  private readonly check: OrderCheck
  private latencies = new LatencyHistogram()
  private sentCount = 0
  private failure: Error | undefined

  constructor(load: TypicalLoad, clients: readonly Client[]) {
    this.load = load
    this.producers = clients.map((client) =>
      client.producer({ lingerMs: load.lingerMs, bufferBytes: load.bufferBytes }),
    )
    this.check = new OrderCheck(orders, load.producers, load.partitions)
  }

  /** Resolves when the member has its share of the partitions. */
  async join(client: Client): Promise<Consumer> {
    const { topic, partitions, members } = this.load
    let owned = 0
    const consumer = client.consumer({
      topic,
      group: topic,
      onAssigned: ({ length }) => void (owned += length),
      onRevoked: ({ length }) => void (owned -= length),
    })
    this.read(consumer).catch((error: Error) => (this.failure ??= error))
    await until('a member has its partitions', async () => owned === partitions / members || this.failure !== undefined)
    return consumer
  }

  private async read(consumer: Consumer): Promise<void> {
    for await (const batch of consumer) {
      const nowMs = performance.now()
      for (const record of batch) {
        // In Node.js, the bytes of a record are a Buffer.
        const trace = record.header('trace') as Buffer
        this.check.read(batch.partition, trace.readDoubleBE(0), record.keyText(), record.text())
        this.latencies.record(nowMs - trace.readDoubleBE(8))
      }
    }
  }

  async run(seconds: number): Promise<TypicalAnswer> {
    const { brokerPids } = this.load
    this.latencies = new LatencyHistogram()
    const [sentBefore, cpuBefore, startMs] = [this.sentCount, cpuSecondsOf(...brokerPids), performance.now()]
    await this.write(startMs, startMs + seconds * 1000)
    await Promise.all(this.producers.map((producer) => producer.flush()))
    const limitMs = performance.now() + readLimitMs
    while (this.check.readCount < this.sentCount && !this.failure && performance.now() < limitMs) await pause(1)
    if (this.failure !== undefined) throw this.failure
    this.check.expect(this.sentCount)
    return {
      counted: this.sentCount - sentBefore,
      seconds: (performance.now() - startMs) / 1000,
      brokerSeconds: cpuSecondsOf(...brokerPids) - cpuBefore,
      latency: this.latencies.result(),
    }
  }

  /** At a rate, records are due in steps of 1 ms, however late the ones before them are. */
  private async write(startMs: number, endMs: number): Promise<void> {
    const { topic, rate } = this.load
    for (let index = 0, nowMs = startMs; ; index++) {
      const dueMs = rate === 0 ? nowMs : startMs + Math.floor((index * 1000) / rate)
      if (dueMs >= endMs) return
      if (index % recordsPerLook === 0) nowMs = performance.now()
      while (nowMs < dueMs && (nowMs = performance.now()) < dueMs) await pause(1)
      const number = this.sentCount++
      const trace = Buffer.allocUnsafe(16)
      trace.writeDoubleBE(number, 0)
      trace.writeDoubleBE(dueMs, 8)
      const [key, value] = orders[number % orders.length]!
      const producer = this.producers[number % this.producers.length]!
      if (!producer.write({ topic, key, value, headers: { trace } })) await producer.ready()
    }
  }
}
