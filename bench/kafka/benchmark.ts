/**
 * `npm run bench -- kafka`: Kafka's own performance tools against StreamBus and against Kafka, synced and not.
 * Runs on: main. Touches: both brokers, and the JVM that drives them.
 */
import { machineNames, machineRows } from '../limits/machine-rows.js'
import { readShares, writeShares } from '../limits/shares.js'
import { titled } from '../single/figures.js'
import { Kafka, kafkaNames } from '../single/kafka.js'
import { type Aim, defineBenchmark, definePart, type Places, type Row } from '../runner/benchmark.js'
import { againstOption, checkoutOf, isOurs } from '../runner/checkouts.js'
import { warmLimitOption } from '../support/warm-jvms.js'
import { startWithKafkaPort } from './both-brokers.js'
import { type Load, loads, type Subject, Trial } from './loads.js'

interface Stage {
  readonly places: Places
  readonly tools: Kafka
  readonly subjects: Readonly<Record<string, Subject>>
}

/** The consumer tool doesn't count the time until it has joined, so this wait would only make the benchmark longer. */
const adapt = (properties: string): string => `${properties}group.initial.rebalance.delay.ms=0\n`

const rateOverKafka: Readonly<Record<string, number>> = { '1k-default': 1.1, consume: 1.1 }
const requestAim: Aim = { figure: 'cpuUsPerRequest', atMost: 0.5, over: { subject: 'kafka' } }

export const benchmark = defineBenchmark({
  rounds: 3,
  options: {
    seconds: { default: 1.5, about: 'roughly the length of a run' },
    'warm-limit': warmLimitOption,
    against: againstOption,
  },
  plan({ seconds, 'warm-limit': warmLimitSeconds }) {
    const part = definePart<Stage>({
      rows: [...loads.map((load) => rowOf(load, seconds)), ...machineRows('raw-segment', 'loopback')],
      start: (places, ids) => startStage(places, ids, warmLimitSeconds),
      stop: async ({ tools }) => tools.server?.stop('SIGKILL'),
    })
    return { subjects: { streambus: 'StreamBus', ...kafkaNames, ...machineNames }, parts: [part] }
  },
})

/** Kafka is started only if it is measured. */
async function startStage(places: Places, ids: readonly string[], warmLimitSeconds: number): Promise<Stage> {
  const subjects: Record<string, Subject> = {}
  for (const id of ids.filter(isOurs)) {
    subjects[id] = { ...(await startWithKafkaPort(checkoutOf(id), places.folder)), synced: 'no' }
  }
  const address = ids.some((id) => id in kafkaNames) ? undefined : Object.values(subjects)[0]?.broker
  const tools = new Kafka({ ...places, address, adapt, warmLimitSeconds })
  await tools.startCold()
  const { server } = tools
  if (server !== undefined) {
    subjects['kafka'] = { broker: server.address, server, synced: 'no' }
    subjects['kafka-synced'] = { broker: server.address, server, synced: 'yes' }
    await tools.warmSynced()
    await tools.warm()
  }
  return { places, tools, subjects }
}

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
      cpuUsPerRequest: { title: 'server CPU, µs a request', isDetail: true },
      ...titled(['compilingPercent']),
    },
    shares: (load.isConsuming ? readShares : writeShares)(load.recordBytes),
    aims: [
      { figure: 'recordsPerSecond', atLeast: rateOverKafka[load.id] ?? 1.2, over: { subject: 'kafka' } },
      ...(load.id.endsWith('-default') ? [requestAim] : []),
      { figure: 'recordsPerSecond', atLeast: 1, over: { subject: 'kafka-synced' } },
    ],
    // The warm-up round creates the topic, fills it, and lets the JVMs and our brokers compile.
    warmUpRounds: 1,
    async measure({ tools, subjects }, { subject, round }) {
      if (round > 0) return trials.get(subject)!.run()
      // A command that hung in an earlier row ended the driver.
      if (!tools.isUp && tools.server?.isRunning !== false) await tools.startCold()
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
