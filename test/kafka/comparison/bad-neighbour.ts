/**
 * Gives Java's share consumer a batch with one bad record, and reports what becomes of the records.
 * Runs on: the test process, the consumer as a process of its own. Touches: one broker.
 */
import { until } from '../../support/cluster-fixture.js'
import { KafkaClient } from '../../support/kafka-client.js'
import { batchOf } from '../../support/kafka-fixture.js'
import { batchWorker } from '../examples.js'
import { patienceMs, Program } from '../program.js'

/** How an attempt with the bad record ends. It is also the name of a group and its topic. */
export type Ending = 'accept' | 'release' | 'reject' | 'close' | 'kill' | 'timeout'

export interface Outcome {
  /** The values that were accepted, in the order of the log. */
  readonly done: readonly string[]
  /** The highest delivery count of the bad record. */
  readonly deliveries: number
}

export const values = Array.from({ length: 20 }, (_, index) => (index === 7 ? 'bad' : `good-${index}`))
/** Kafka's default. */
export const deliveryLimit = 5

async function prepare(client: KafkaClient, ending: Ending): Promise<void> {
  const configs = Object.entries({
    'share.auto.offset.reset': 'earliest',
    'share.heartbeat.interval.ms': '500',
    'share.record.lock.duration.ms': ending === 'timeout' ? '2000' : '60000',
  }).map(([name, value]) => ({ name, value, configOperation: 0 }))
  const resources = [{ resourceType: 32, resourceName: ending, configs }]
  const [{ errorMessage, errorCode }] = (await client.ask('IncrementalAlterConfigs', { resources })).responses
  if (errorCode !== 0) throw new Error(`group ${ending} can't be configured: ${errorMessage}`)
  await client.createTopic(ending)
  await until('the topic takes records', async () => (await client.produce(ending, batchOf(values))).errorCode === 0)
}

/** Resolves once the groups have no records left. */
export async function outcomesOf(address: string, endings: readonly Ending[]): Promise<Record<string, Outcome>> {
  const command = await batchWorker.build()
  const client = await KafkaClient.connect(address)
  const workers: Program[] = []
  const isFinished = async (): Promise<boolean> => {
    if (workers.at(-1)?.isRunning !== true) {
      workers.push(new Program(command, { env: { KAFKA_BROKERS: address, KAFKA_GROUPS: endings.join() } }))
    }
    const groups = endings.map((groupId) => ({ groupId, topics: null }))
    const answer = await client.ask('DescribeShareGroupOffsets', { groups })
    return answer.groups.every(({ topics }) => topics[0]?.partitions[0]?.lag === 0)
  }
  try {
    for (const ending of endings) await prepare(client, ending)
    await until(`${endings.join()} have no lag at ${address}`, isFinished, patienceMs)
  } finally {
    client.close()
    await Promise.all(workers.map((worker) => worker.stop('SIGKILL')))
  }
  const lines = new Set(workers.flatMap(({ stdout }) => stdout.split('\n')))
  const outcomeOf = (ending: Ending): Outcome => {
    const counts = [...lines].map((line) => (line.startsWith(`${ending} delivery `) ? Number(line.split(' ')[2]) : 0))
    return { done: values.filter((value) => lines.has(`${ending} done ${value}`)), deliveries: Math.max(...counts) }
  }
  return Object.fromEntries(endings.map((ending) => [ending, outcomeOf(ending)]))
}
