/**
 * A benchmark's figures beside its aims, as a table.
 * Runs on: main. Touches: nothing.
 */
import { type Bound, isHeld } from '#src/tools/bench/bound.js'
import { spreadOf } from '#src/tools/bench/statistics.js'

export interface Row {
  readonly title: string
  readonly aim?: Bound
}

export const atMost = (bound: number): Bound => ({ wanted: 'at most', bound })
export const atLeast = (bound: number): Bound => ({ wanted: 'at least', bound })

/** The figures of one round, by who was measured and by row. */
type Round = Readonly<Record<string, Partial<Record<string, number>>>>

const numberText = (value: number): string => value.toLocaleString('en-US', { maximumSignificantDigits: 3 })

/** Markdown. The aims apply to the median of StreamBus. */
export function aimsTable(rows: Readonly<Record<string, Row>>, rounds: readonly Round[]): string {
  const lines = ['| What | Who | Median (lowest to highest) | Aim |', '|---|---|---|---|']
  const subjects = new Set(rounds.flatMap((round) => Object.keys(round)))
  for (const [name, { title, aim }] of Object.entries(rows)) {
    for (const subject of subjects) {
      const spread = spreadOf(rounds.flatMap((round) => round[subject]?.[name] ?? []))
      if (spread === undefined) continue
      const { median, lowest, highest } = spread
      const found = `${numberText(median)} (${numberText(lowest)} to ${numberText(highest)})`
      const isOurs = subject === 'StreamBus'
      lines.push(`| ${isOurs ? title : ''} | ${subject} | ${found} | ${isOurs ? verdictOf(median, aim) : ''} |`)
    }
  }
  return lines.join('\n')
}

function verdictOf(median: number, aim: Bound | undefined): string {
  if (aim === undefined) return ''
  return `${aim.wanted} ${numberText(aim.bound)}: ${isHeld(median, aim) ? 'met' : '**missed**'}`
}
