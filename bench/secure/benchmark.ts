/**
 * `npm run bench -- secure`: one broker with TLS and a token, beside Kafka with SASL_SSL. Each has its own client.
 * Runs on: main. Touches: both brokers, the JVM that drives Kafka, openssl.
 */
import { join } from 'node:path'
import type { RunResult } from '#src/tools/bench/run-result.js'
import { type Load, Trial } from '../kafka/loads.js'
import { machineNames, machineRows } from '../limits/machine-rows.js'
import { writeShares } from '../limits/shares.js'
import { defineBenchmark, definePart, type Figures, type Row } from '../runner/benchmark.js'
import { figuresOf, titled } from '../single/figures.js'
import { kafkaNames } from '../single/kafka.js'
import { clientWarmUp } from '../single/streambus.js'
import { type SecureStage, startSecureBrokers } from './stage.js'
import { runTool } from '../support/processes.js'
import { warmLimitOption } from '../support/warm-jvms.js'

const large = { batchBytes: 262_144, partitions: 1 }
const loads: readonly Load[] = [
  { id: 'produce-100', title: 'produce 100 B, TLS and a login', ...large, recordBytes: 100 },
  { id: 'produce-1k', title: 'produce 1 KB, TLS and a login', ...large, recordBytes: 1000 },
]

export const benchmark = defineBenchmark({
  rounds: 7,
  options: { seconds: { default: 1.5, about: 'roughly the length of a run' }, 'warm-limit': warmLimitOption },
  plan({ seconds, 'warm-limit': warmLimitSeconds }) {
    const part = definePart<SecureStage>({
      rows: [...loads.map((load) => rowOf(load, seconds)), ...machineRows('raw-segment', 'loopback')],
      start: (places) => startSecureBrokers(places, warmLimitSeconds),
      stop: ({ kafka }) => kafka.server!.stop('SIGKILL'),
    })
    return { subjects: { streambus: 'StreamBus', kafka: kafkaNames.kafka, ...machineNames }, parts: [part] }
  },
})

function rowOf(load: Load, seconds: number): Row<SecureStage> {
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
    async measure(stage, { subject }) {
      if (subject === 'streambus') return produceToStreamBus(stage, load, seconds)
      if (trial === undefined) {
        trial = new Trial(stage.kafka, load, stage.kafkaSubject, seconds)
        await trial.prepare()
        return {}
      }
      const { cpuMsPerMB, ...figures } = await trial.run()
      return { ...figures, brokerSecondsPerMillion: (cpuMsPerMB! * load.recordBytes) / 1000 }
    },
    finish: async () => trial?.close(),
  }
}

async function produceToStreamBus({ places, env }: SecureStage, load: Load, seconds: number): Promise<Figures> {
  const shape = ['--record-bytes', load.recordBytes, '--batch-bytes', load.batchBytes, '--linger', 5, '--partitions', 1]
  const warmUp = clientWarmUp({ seconds, warmUpSeconds: 0 })
  const args = ['bench', 'produce', ...shape, '--seconds', seconds, '--warm-up', warmUp, '--json']
  const out = await runTool(process.execPath, [join(places.root, 'bin/streambus.js'), ...args.map(String)], { env })
  return figuresOf(JSON.parse(out) as RunResult)
}
