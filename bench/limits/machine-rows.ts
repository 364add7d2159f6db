/**
 * The limits of `single` as rows for other benchmarks, so that each shows the machine as it was in its own minutes.
 * Runs on: main. Touches: a process for each run.
 */
import type { Places, Row } from '../runner/benchmark.js'
import { figuresOf, titled } from '../single/figures.js'
import { machineName, MachineSubject } from '../single/machine.js'
import { rowOf } from '../single/rows.js'

export const machineNames = { machine: machineName }

const seconds = 1
const rounds = 3

export function machineRows(...ids: readonly string[]): Row<{ readonly places: Places }>[] {
  return ids.map(rowOf).map((row) => ({
    id: row.id,
    title: row.name,
    subjects: row.subjects,
    roundsOf: () => rounds,
    figures: titled(row.figures),
    async measure({ places }, { round }) {
      const request = { row, round, seconds, topic: '', warmUpSeconds: 0, rate: undefined }
      return figuresOf(await new MachineSubject(places).measure(request))
    },
  }))
}
