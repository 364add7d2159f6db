/**
 * The two loads of the benchmark of transactions, with Kafka's Java client and with ours.
 * Runs on: main. Touches: the JVM that drives Kafka's client, a connection for each of our producers.
 */
import { latencyOf } from '#src/tools/bench/statistics.js'
import { connect } from '#src/client/index.js'
import type { Kafka } from '../single/kafka.js'

export interface Subject {
  create(topic: string): Promise<unknown>
  remove(topic: string): Promise<unknown>
  fill(topic: string, records: number): Promise<unknown>
  /** Each producer commits ten records over four partitions, again and again. */
  commit(topic: string, producers: number, seconds: number): Promise<{ rate: number; p99Ms: number }>
  /** Returns records a second. */
  copy(topic: string, target: string, records: number, exactlyOnce: boolean): Promise<number>
}

const recordBytes = 100
const partitions = 4
const warmUpMs = 500

export function withJavaClient(tools: Kafka, broker: string, synced: 'yes' | 'no'): Subject {
  return {
    create: (topic) => tools.command('create', { broker, topic, partitions, synced }),
    remove: (topic) => tools.command('delete', { broker, topic }),
    async fill(topic, records) {
      await tools.command('use', { broker })
      await tools.produceInto(topic, recordBytes, 262_144, 5, records, 0)
    },
    async commit(topic, producers, seconds) {
      const { counted, latency } = await tools.command('transactions', {
        broker,
        topic,
        producers,
        seconds,
        recordBytes,
      })
      return { rate: counted! / seconds, p99Ms: latency!.p99Ms }
    },
    async copy(topic, target, records, exactlyOnce) {
      const { seconds } = await tools.command('copy', { broker, topic, target, records, exactlyOnce: `${exactlyOnce}` })
      return records / seconds!
    },
  }
}

export async function withOurClient(server: string): Promise<Subject & { close(): Promise<void> }> {
  const client = await connect(server)
  const value = new Uint8Array(recordBytes)

  async function commitAgainAndAgain(topic: string, number: number, seconds: number): Promise<number[]> {
    const own = await connect(server)
    const producer = own.producer({ transactionalId: `${topic}-${number}` })
    const times: number[] = []
    await producer.transaction(() => undefined)
    const startMs = performance.now() + warmUpMs
    for (let nowMs = performance.now(); nowMs < startMs + seconds * 1000; nowMs = performance.now()) {
      await producer.transaction((tx) => {
        for (let count = 0; count < 10; count++) tx.write({ topic, partition: count % partitions, value })
      })
      if (nowMs >= startMs) times.push(performance.now() - nowMs)
    }
    await own.close()
    return times
  }

  return {
    close: () => client.close(),
    create: (topic) => client.admin().createTopic({ name: topic, partitions }),
    remove: (topic) => client.admin().deleteTopic(topic),
    async fill(topic, records) {
      const producer = client.producer()
      for (let count = 0; count < records; count++) {
        if (!producer.write({ topic, partition: count % partitions, value })) await producer.ready()
      }
      await producer.close()
    },
    async commit(topic, producers, seconds) {
      const running = Array.from({ length: producers }, (_, number) => commitAgainAndAgain(topic, number, seconds))
      const times = (await Promise.all(running)).flat()
      return { rate: times.length / seconds, p99Ms: latencyOf(times).p99Ms }
    },
    async copy(topic, target, records, exactlyOnce) {
      const consumer = client.consumer({ topic, group: target, from: 'earliest', untilEnd: true })
      const producer = client.producer(exactlyOnce ? { transactionalId: target } : {})
      let startMs = 0
      const copyTo = (sink: Pick<typeof producer, 'write' | 'ready'>, partition: number, bytes: Uint8Array | null) => {
        startMs ||= performance.now()
        return sink.write({ topic: target, partition, value: bytes }) ? undefined : sink.ready()
      }
      if (exactlyOnce) await producer.transform(consumer, (record, tx) => copyTo(tx, record.partition, record.value))
      else await consumer.run({ eachRecord: (record) => copyTo(producer, record.partition, record.value) })
      await producer.close()
      return (records * 1000) / (performance.now() - startMs)
    },
  }
}
