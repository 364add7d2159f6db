/**
 * `npm run bench -- secure`: one broker with TLS and a token, beside Kafka with SASL_SSL. Each has its own client.
 * Runs on: main. Touches: both brokers, the JVM that drives Kafka, openssl.
 */
import { type Load, Trial } from '../kafka/loads.js'
import { machineNames, machineRows } from '../limits/machine-rows.js'
import { writeShares } from '../limits/shares.js'
import { defineBenchmark, definePart, type Figures, type Row } from '../runner/benchmark.js'
import { againstOption } from '../runner/checkouts.js'
import { titled } from '../single/figures.js'
import { kafkaNames } from '../single/kafka.js'
import { type SecureBroker, type SecureStage, startSecureBrokers } from './stage.js'
import { rowWarmUpSeconds, warmLimitOption } from '../support/warm-jvms.js'

const large = { batchBytes: 262_144, partitions: 1 }
const loads: readonly Load[] = [
  { id: 'produce-100', title: 'produce 100 B, TLS and a login', ...large, recordBytes: 100 },
  { id: 'produce-1k', title: 'produce 1 KB, TLS and a login', ...large, recordBytes: 1000 },
]

export const benchmark = defineBenchmark({
  rounds: 7,
  options: {
    seconds: { default: 1.5, about: 'roughly the length of a run' },
    'warm-limit': warmLimitOption,
    against: againstOption,
  },
  plan({ seconds, 'warm-limit': warmLimitSeconds }) {
    const part = definePart<SecureStage>({
      rows: [
        ...loads.map((load) => rowOf(load, seconds, rowWarmUpSeconds(warmLimitSeconds))),
        ...machineRows('raw-segment', 'loopback'),
      ],
      start: (places, subjects) => startSecureBrokers(places, subjects, warmLimitSeconds),
      stop: async ({ kafka }) => kafka?.server!.stop('SIGKILL'),
    })
    return { subjects: { streambus: 'StreamBus', kafka: kafkaNames.kafka, ...machineNames }, parts: [part] }
  },
})

function rowOf(load: Load, seconds: number, warmSeconds: number): Row<SecureStage> {
  let trial: Trial | undefined
  return {
    id: load.id,
    title: load.title,
    subjects: ['streambus', 'kafka'],
    isAlone: true,
    figures: titled(['recordsPerSecond', 'brokerSecondsPerMillion', 'compilingPercent']),
    shares: writeShares(load.recordBytes),
    aims: [{ figure: 'recordsPerSecond', atLeast: 1, over: { subject: 'kafka' } }],
    warmUpRounds: 1,
    async measure(stage, { subject, round }) {
      const ours = stage.ours.get(subject)
      if (ours !== undefined) return produceToStreamBus(ours, load, round > 0 ? seconds : warmSeconds)
      if (trial === undefined) {
        const server = stage.kafka!.server!
        trial = new Trial(stage.kafka!, load, { broker: server.address, server, synced: 'no' }, seconds)
        await trial.prepare()
        return {}
      }
      const { cpuMsPerMB, ...figures } = await trial.run()
      return { ...figures, brokerSecondsPerMillion: (cpuMsPerMB! * load.recordBytes) / 1000 }
    },
    finish: async () => trial?.close(),
  }
}

function produceToStreamBus({ server, client, target }: SecureBroker, load: Load, seconds: number): Promise<Figures> {
  const shape = { recordBytes: load.recordBytes, partitions: load.partitions, lingerMs: 5, flush: 'commit' } as const
  return client.run('flatOut', { ...shape, target, brokerPid: server.pid, topic: load.id, seconds, warmUpSeconds: 0.8 })
}
