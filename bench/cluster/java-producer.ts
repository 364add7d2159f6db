/**
 * Kafka's producer tool, flat out into a new topic with three copies.
 * Runs on: main. Touches: the JVM that runs the tool.
 */
import type { Figures } from '../runner/benchmark.js'
import type { Kafka } from '../single/kafka.js'
import { compilerMeter } from '../support/warm-jvms.js'
import type { Times } from './subject.js'

export const defaultBatchBytes = 16_384
const defaultLingerMs = 5
let topicCount = 0

export async function inTopic<Result>(
  driver: Kafka,
  place: { readonly broker: string; readonly partitions: number },
  measure: (topic: string) => Promise<Result>,
): Promise<Result> {
  const topic = `java-${topicCount++}`
  await driver.command('create', { ...place, topic, copies: 3, synced: 'no' })
  try {
    return await measure(topic)
  } finally {
    // Throwing here would hide the run's own result or error.
    const warn = ({ message }: Error): void => console.error(`topic ${topic} was not deleted: ${message}`)
    await driver.command('delete', { broker: place.broker, topic }).catch(warn)
  }
}

export class JavaProducer {
  private readonly batchBytes: number
  /** The tool wants a number of records, not a time. */
  private lastRate = 20_000

  constructor(batchBytes: number) {
    this.batchBytes = batchBytes
  }

  /** `jvmPids` are those of the servers, if they are JVMs. */
  run(driver: Kafka, broker: string, times: Times, jvmPids: readonly number[] = []): Promise<Figures> {
    const uncounted = Math.ceil(this.lastRate * times.warmUpSeconds)
    const records = uncounted + Math.ceil(this.lastRate * times.seconds)
    return inTopic(driver, { broker, partitions: 1 }, async (topic) => {
      const percentSince = compilerMeter([...driver.pids, ...jvmPids])
      this.lastRate = await driver.produceInto(topic, 100, this.batchBytes, defaultLingerMs, records, uncounted)
      return { recordsPerSecond: this.lastRate, compilingPercent: percentSince() }
    })
  }
}
