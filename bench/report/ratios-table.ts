/**
 * Divides each of our figures by that of the other checkouts and of unsynced Kafka, within each round.
 * Runs on: main, and tests. Touches: nothing.
 */
import { type Plan, rowsOf } from '../runner/benchmark.js'
import { isOurs, originalOf, twinOf } from '../runner/checkouts.js'
import type { Results } from '../runner/results.js'
import { valuesFor } from './aims.js'
import { rateIfNotKept, runsOf, spreadText, table } from './tables.js'

/** Returns an empty text if nothing was measured beside us. */
export function ratiosTable(plan: Plan, { samples, subjects }: Results): string {
  const { checkouts = [] } = plan
  const peers = ['kafka', 'kafka-large'].filter((id) => samples.some(({ subject }) => subject === id))
  const cellOf = (row: string, figure: string, own: string, other: string): string => {
    const [ours, theirs] = [runsOf(samples, row, own), runsOf(samples, row, other)]
    const ratios = valuesFor({ figure, over: { subject: other } }, ours, samples)
    const isBehind = ratios.length > 0 && (rateIfNotKept(ours) ?? rateIfNotKept(theirs)) !== undefined
    return spreadText(ratios) + (isBehind ? '; rate not kept' : '')
  }
  const lines: string[][] = []
  for (const row of rowsOf(plan)) {
    for (const own of row.subjects.filter((id) => isOurs(id) && id === originalOf(id))) {
      const others = [...checkouts.map((checkout) => twinOf(own, checkout)), ...peers]
      for (const [name, { title, isNeutral }] of Object.entries(row.figures)) {
        const cells = others.map((other) => cellOf(row.id, name, own, other))
        if (!isNeutral && cells.some((cell) => cell !== '-')) lines.push([row.id, subjects[own]!, title, ...cells])
      }
    }
  }
  const heads = [...checkouts, ...peers.map((id) => subjects[id]!)].map((name) => `÷ ${name}`)
  return lines.length === 0 ? '' : table(['Row', 'Subject', 'Figure', ...heads], lines)
}
