/**
 * `npm run bench -- kafka`: Kafka's own performance tools against StreamBus and against Kafka, synced and not.
 * Runs on: main. Touches: both brokers, and the JVM that drives them.
 */
import { machineNames, machineRows } from '../limits/machine-rows.js'
import { readShares, writeShares } from '../limits/shares.js'
import { titled } from '../single/figures.js'
import { type Kafka, kafkaNames } from '../single/kafka.js'
import { defineBenchmark, definePart, type Places, type Row } from '../runner/benchmark.js'
import { warmLimitOption } from '../support/warm-jvms.js'
import { startBothBrokers } from './both-brokers.js'
import { type Load, loads, type Subject, Trial } from './loads.js'

interface Stage {
  readonly places: Places
  readonly tools: Kafka
  readonly subjects: Readonly<Record<string, Subject>>
}

/** The consumer tool doesn't count the time until it has joined, so this wait would only make the benchmark longer. */
const adapt = (properties: string): string => `${properties}group.initial.rebalance.delay.ms=0\n`

export const benchmark = defineBenchmark({
  rounds: 3,
  options: { seconds: { default: 1.5, about: 'roughly the length of a run' }, 'warm-limit': warmLimitOption },
  plan({ seconds, 'warm-limit': warmLimitSeconds }) {
    const part = definePart<Stage>({
      rows: [...loads.map((load) => rowOf(load, seconds)), ...machineRows('raw-segment', 'loopback')],
      async start(places) {
        const { tools, streambus, kafka } = await startBothBrokers(places, { adapt, warmLimitSeconds })
        const subjects = {
          streambus: { ...streambus, synced: 'no' },
          kafka: { ...kafka, synced: 'no' },
          'kafka-synced': { ...kafka, synced: 'yes' },
        } as const
        await tools.warmSynced()
        await tools.warm()
        return { places, tools, subjects }
      },
      stop: ({ tools }) => tools.server!.stop('SIGKILL'),
    })
    return { subjects: { streambus: 'StreamBus', ...kafkaNames, ...machineNames }, parts: [part] }
  },
})

/** A row keeps its topics through all rounds, and is measured alone so that they don't fill the disk. */
function rowOf(load: Load, seconds: number): Row<Stage> {
  const trials = new Map<string, Trial>()
  return {
    id: load.id,
    title: load.title,
    // Syncing makes no difference to a reader. Synced topics warm up first, because they make Kafka compile again.
    subjects: load.isConsuming ? ['streambus', 'kafka'] : ['kafka-synced', 'streambus', 'kafka'],
    sideSubjects: ['kafka-synced'],
    isAlone: true,
    figures: {
      recordsPerSecond: { title: 'records/s', isHigherBetter: true },
      cpuMsPerMB: { title: 'server CPU, ms per MB', isDetail: true },
      ...titled(['compilingPercent']),
    },
    shares: (load.isConsuming ? readShares : writeShares)(load.recordBytes),
    aims: [
      { figure: 'recordsPerSecond', atLeast: 1.2, over: { subject: 'kafka' } },
      { figure: 'recordsPerSecond', atLeast: 1, over: { subject: 'kafka-synced' } },
    ],
    // The warm-up round creates the topic, fills it, and lets the JVMs compile.
    warmUpRounds: 1,
    async measure({ tools, subjects }, { subject, round }) {
      if (round > 0) return trials.get(subject)!.run()
      // A command that hung in an earlier row ended the driver.
      if (!tools.isUp && tools.server!.isRunning) await tools.startCold()
      const trial = new Trial(tools, load, subjects[subject]!, seconds)
      trials.set(subject, trial)
      await trial.prepare()
      return {}
    },
    async finish() {
      // Deleting a thousand partitions would keep both brokers busy during the next row.
      if (load.partitions > 1) return
      for (const trial of trials.values()) await trial.close()
    },
  }
}
