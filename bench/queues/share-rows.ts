/**
 * Kafka's own kafka-share-consumer-perf-test, against our Kafka listener and against Kafka. Each run is a new group.
 * Runs on: main. Touches: two brokers, and a JVM that drives them.
 */
import { startBothBrokers } from '../kafka/both-brokers.js'
import { definePart, type Part, type Row } from '../runner/benchmark.js'

type Stage = Awaited<ReturnType<typeof startBothBrokers>>

const topic = 'shared'
const partitions = 8

export function sharePart(records: number): Part<Stage> {
  let runCount = 0
  const rowOf = (threads: number): Row<Stage> => ({
    id: `share-${threads}`,
    title: `Kafka's share perf test, ${threads} consumer${threads === 1 ? '' : 's'}, 100 B`,
    subjects: ['streambus', 'kafka'],
    figures: {
      rate: { title: 'records/s from the first record on', isHigherBetter: true },
      toolRate: {
        title: 'records/s as the tool prints it, with the time to join',
        isHigherBetter: true,
        isDetail: true,
      },
    },
    aims: [{ figure: 'rate', atLeast: 1, over: { subject: 'kafka' } }],
    warmUpRounds: 2,
    async measure(stage, { subject }) {
      const { broker } = subject === 'kafka' ? stage.kafka : stage.streambus
      const given = { broker, topic, records, threads, group: `share-${runCount++}` }
      const { counted = 0, seconds = 1, printed = '' } = await stage.tools.command('share-tool', given)
      const toolRate = Number(printed.split(', ').at(-3))
      if (!(toolRate > 0 && counted > 0)) throw new Error(`Kafka's tool says no rate: ${printed.slice(-500)}`)
      return { rate: counted / seconds, toolRate }
    },
  })
  return definePart({
    rows: [rowOf(1), rowOf(8)],
    async start(places) {
      const stage = await startBothBrokers(places)
      for (const { broker } of [stage.kafka, stage.streambus]) {
        await stage.tools.command('create', { broker, topic, partitions })
        await stage.tools.produceInto(topic, 100, 16_384, 5, Math.ceil(1.1 * records), 0)
      }
      return stage
    },
    stop: ({ tools }) => tools.stop(),
  })
}
