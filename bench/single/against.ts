/**
 * `npm run bench -- against CHECKOUT...`: the broker of this checkout beside those of other checkouts. This checkout's
 * client drives them all, so only the brokers differ.
 * Runs on: main. Touches: brokers that it starts.
 */
import { existsSync, mkdtempSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { LoadOptions } from '#src/tools/bench/load-options.js'
import { runLoad } from '#src/tools/bench/run-load.js'
import { againstTable } from '../report/against-table.js'
import { defineBenchmark, definePart, type Figures, type Row } from '../runner/benchmark.js'
import { UsageError } from '../runner/options.js'
import { root } from '../runner/results.js'
import { figuresOf, titled } from './figures.js'
import { pause } from '../support/processes.js'
import type { ServerProcess } from '../support/server-process.js'
import { idleMs } from './server-subject.js'
import { startBrokerOf } from './streambus.js'

interface Stage {
  readonly brokers: ReadonlyMap<string, ServerProcess>
  startAnother(subject: string): Promise<ServerProcess>
}

const flatOut = { kind: 'produce', batchBytes: 262_144, lingerMs: 5, deleteTopics: true } as const
const loads: readonly (readonly [id: string, title: string, load: LoadOptions])[] = [
  ['produce-100', 'produce 100 B', flatOut],
  ['produce-100-p64', 'produce 100 B, 64 partitions', { ...flatOut, partitions: 64 }],
  ['produce-1k', 'produce 1 KB', { ...flatOut, recordBytes: 1024 }],
  ['one-at-a-time', 'one record at a time', { kind: 'e2e', oneAtATime: true, lingerMs: 0, deleteTopics: true }],
  ['consume-100', 'consume 100 B', { kind: 'consume', topic: 'consumed', fill: 1_000_000 }],
]
const warmUpSeconds = 0.3

export const benchmark = defineBenchmark({
  rounds: 7,
  operands: 'CHECKOUT...',
  options: { seconds: { default: 0.8, about: 'of each run' } },
  plan({ seconds }, operands) {
    const others = operands.map((path) => resolve(path))
    if (others.length === 0) throw new UsageError('name the folder of a built checkout to compare with')
    const unbuilt = others.find((folder) => !existsSync(join(folder, 'dist/cli.js')))
    if (unbuilt !== undefined) throw new UsageError(`${unbuilt} has no dist/cli.js; run npm run build there`)
    const subjects = ['streambus', ...others]
    const rows = loads.map(
      ([id, title, load]): Row<Stage> => ({
        id,
        title,
        subjects,
        figures: titled([
          ...(load.kind === 'e2e' ? ['p50Ms', 'p99Ms'] : ['recordsPerSecond']),
          'brokerSecondsPerMillion',
        ]),
        // The broker compiles its code under the first load of each kind.
        warmUpRounds: 1,
        measure: ({ brokers }, { subject }) => measureLoad(brokers.get(subject)!, { ...load, seconds, warmUpSeconds }),
      }),
    )
    rows.push({
      id: 'start',
      title: 'start on an empty folder',
      subjects,
      figures: titled(['readyMs', 'idleMiB']),
      measure: async (stage, { subject }) => measureIdle(await stage.startAnother(subject)),
    })
    const part = definePart<Stage>({
      rows,
      async start({ folder }, ids) {
        const startAnother = (id: string) =>
          startBrokerOf(id === 'streambus' ? root : id, mkdtempSync(join(folder, 'data-')))
        const brokers = new Map<string, ServerProcess>()
        for (const id of ids) brokers.set(id, await startAnother(id))
        return { brokers, startAnother }
      },
    })
    return {
      subjects: Object.fromEntries(subjects.map((id) => [id, id])),
      parts: [part],
      report: (samples) => others.map((other) => againstTable(rows, samples, other)).join('\n\n'),
    }
  },
})

async function measureLoad(broker: ServerProcess, load: LoadOptions): Promise<Figures> {
  const result = await runLoad({ server: broker.address }, { ...load, verify: false })
  if (result.records.failed > 0) throw new Error(`${result.records.failed} records failed: ${result.firstError}`)
  return figuresOf(result)
}

async function measureIdle(broker: ServerProcess): Promise<Figures> {
  await pause(idleMs)
  const figures = { readyMs: broker.readyMs, idleMiB: broker.residentMiB() }
  await broker.stop()
  return figures
}
