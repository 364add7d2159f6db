/**
 * `npm run bench -- kafka`: Kafka's own performance tools against StreamBus and against Kafka, synced and not.
 * Runs on: main. Touches: both brokers, and the JVM that drives them.
 */
import { type Kafka, kafkaNames } from '../single/kafka.js'
import { defineBenchmark, definePart, type Row } from '../runner/benchmark.js'
import { startBothBrokers } from './both-brokers.js'
import { type Load, loads, type Subject, Trial } from './loads.js'

interface Stage {
  readonly tools: Kafka
  readonly subjects: Readonly<Record<string, Subject>>
}

const warmUpRuns = 2

export const benchmark = defineBenchmark({
  rounds: 3,
  options: { seconds: { default: 1.5, about: 'roughly the length of a run' } },
  plan({ seconds }) {
    const part = definePart<Stage>({
      rows: loads.map((load) => rowOf(load, seconds)),
      async start(places) {
        const { tools, streambus, kafka } = await startBothBrokers(places)
        const subjects = {
          streambus: { ...streambus, synced: 'no' },
          kafka: { ...kafka, synced: 'no' },
          'kafka-synced': { ...kafka, synced: 'yes' },
        } as const
        for (const subject of [subjects.streambus, subjects.kafka]) {
          const trial = new Trial(tools, { ...loads[2]!, id: 'warm-up' }, subject, seconds)
          await trial.prepare()
          for (let run = 0; run < warmUpRuns; run++) await trial.run()
          await trial.close()
        }
        return { tools, subjects }
      },
      stop: ({ tools }) => tools.server!.stop('SIGKILL'),
    })
    return { subjects: { streambus: 'StreamBus', ...kafkaNames }, parts: [part] }
  },
})

/** A row keeps its topics through all rounds, and is measured alone so that they don't fill the disk. */
function rowOf(load: Load, seconds: number): Row<Stage> {
  const trials = new Map<string, Trial>()
  return {
    id: load.id,
    title: load.title,
    // Syncing makes no difference to a reader.
    subjects: load.isConsuming ? ['streambus', 'kafka'] : ['streambus', 'kafka', 'kafka-synced'],
    isAlone: true,
    figures: {
      recordsPerSecond: { title: 'records/s', isHigherBetter: true },
      cpuMsPerMB: { title: 'server CPU, ms per MB', isDetail: true },
    },
    aims: [
      { figure: 'recordsPerSecond', atLeast: 1.2, over: { subject: 'kafka' } },
      { figure: 'recordsPerSecond', atLeast: 1, over: { subject: 'kafka-synced' } },
    ],
    // The warm-up round creates the topic, and fills it.
    warmUpRounds: 1,
    async measure({ tools, subjects }, { subject, round }) {
      if (round > 0) return trials.get(subject)!.run()
      const trial = new Trial(tools, load, subjects[subject]!, seconds)
      trials.set(subject, trial)
      await trial.prepare()
      return {}
    },
    async finish() {
      for (const trial of trials.values()) await trial.close()
    },
  }
}
