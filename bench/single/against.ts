/**
 * `npm run bench -- against CHECKOUT...`: some rows of `single --against`, without peers, and with a verdict on each.
 * Runs on: main. Touches: brokers and clients that it starts.
 */
import { againstTable } from '../report/against-table.js'
import { defineBenchmark, rowsOf } from '../runner/benchmark.js'
import { twinOf, withCheckouts } from '../runner/checkouts.js'
import { parseOptions, UsageError } from '../runner/options.js'
import { warmLimitOption } from '../support/warm-jvms.js'
import { benchmark as single } from './benchmark.js'

const rowIds = ['produce-100', 'produce-100-p64', 'produce-1k', 'one-at-a-time', 'consume-100', 'start']

export const benchmark = defineBenchmark({
  // With an even number, each of two checkouts goes first equally often.
  rounds: 8,
  operands: 'CHECKOUT...',
  options: { seconds: { ...single.options.seconds, default: 1 }, 'warm-limit': warmLimitOption },
  plan(given, operands) {
    if (operands.length === 0) throw new UsageError('name the folder of a built checkout to compare with')
    const whole = single.plan({ ...parseOptions(single.options, []).options, ...given }, [])
    const rows = rowsOf(whole).flatMap((row) => (rowIds.includes(row.id) ? { ...row, subjects: ['streambus'] } : []))
    const parts = [{ ...whole.parts[0]!, rows }]
    const plan = withCheckouts({ subjects: { streambus: 'StreamBus' }, parts }, operands)
    const others = plan.checkouts!.map((checkout) => twinOf('streambus', checkout))
    return { ...plan, report: (samples) => others.map((other) => againstTable(rows, samples, other)).join('\n\n') }
  },
})
