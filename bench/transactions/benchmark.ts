/**
 * `npm run bench -- transactions`: small transactions and an exactly-once copy, on StreamBus and on Kafka.
 * Runs on: main. Touches: both brokers, and the JVM that drives Kafka's client.
 */
import { kafkaNames } from '../single/kafka.js'
import { runTool } from '../support/processes.js'
import { startBothBrokers } from '../kafka/both-brokers.js'
import { defineBenchmark, definePart, type Row } from '../runner/benchmark.js'
import { count } from '../runner/options.js'
import { type Subject, withJavaClient, withOurClient } from './subjects.js'

interface Stage {
  readonly subjects: Readonly<Record<string, Subject>>
  stop(): Promise<unknown>
}

const names = { streambus: 'StreamBus', 'streambus-java': 'StreamBus, Java client', ...kafkaNames }
const common = { subjects: Object.keys(names), warmUpRounds: 2 }
let topicCount = 0

export const benchmark = defineBenchmark({
  rounds: 7,
  options: {
    seconds: { default: 2, about: 'of a run of small transactions' },
    records: count(2_000_000, 'that a copy takes'),
  },
  plan({ seconds, records }) {
    const part = definePart<Stage>({
      rows: [commitRow(1, seconds), commitRow(50, seconds), copyRow(records)],
      async start(places) {
        const { tools, streambus, kafka } = await startBothBrokers(places)
        const ours = await withOurClient(streambus.server.address)
        const subjects = {
          streambus: ours,
          'streambus-java': withJavaClient(tools, streambus.broker, 'no'),
          kafka: withJavaClient(tools, kafka.broker, 'no'),
          'kafka-synced': withJavaClient(tools, kafka.broker, 'yes'),
        }
        return { subjects, stop: () => Promise.all([ours.close(), kafka.server.stop('SIGKILL')]) }
      },
      stop: (stage) => stage.stop(),
    })
    return { subjects: names, parts: [part] }
  },
})

function commitRow(producers: number, seconds: number): Row<Stage> {
  return {
    ...common,
    id: `commit-${producers}`,
    title: producers === 1 ? '1 producer' : `${producers} producers`,
    figures: { rate: { title: 'transactions/s', isHigherBetter: true }, p99Ms: { title: 'P99, ms' } },
    measure: ({ subjects }, { subject }) =>
      inTopic(subjects[subject]!, (topic) => subjects[subject]!.commit(topic, producers, seconds)),
  }
}

function copyRow(records: number): Row<Stage> {
  const filled = new Set<string>()
  return {
    ...common,
    id: 'copy',
    title: 'consume, transform, produce 100 B',
    isAlone: true,
    figures: {
      plain: { title: 'at least once, records/s', isHigherBetter: true },
      exact: { title: 'exactly once, records/s', isHigherBetter: true },
      share: { title: 'exactly once / at least once', isHigherBetter: true },
    },
    async measure({ subjects }, { subject: id }) {
      const [subject, input] = [subjects[id]!, `input-${id}`]
      if (!filled.has(id)) await subject.create(input).then(() => subject.fill(input, records))
      filled.add(id)
      const plain = await inTopic(subject, (target) => subject.copy(input, target, records, false))
      const exact = await inTopic(subject, (target) => subject.copy(input, target, records, true))
      return { plain, exact, share: exact / plain }
    },
  }
}

async function inTopic<Result>(subject: Subject, measure: (topic: string) => Promise<Result>): Promise<Result> {
  const topic = `run-${topicCount++}`
  await subject.create(topic)
  // A copy runs twice in one turn, and the first one leaves data in the page cache.
  await runTool('sync', [])
  const result = await measure(topic)
  await subject.remove(topic)
  return result
}
