/**
 * Turns results into Markdown. Every figure is written as "median (lowest to highest)".
 * Runs on: main, and tests. Touches: nothing.
 */
import { median, spreadOf } from '#src/tools/bench/statistics.js'
import { isRateKept } from '#src/tools/bench/verdicts.js'
import type { Figure, Row, Sample, Share } from '../runner/benchmark.js'
import type { Results } from '../runner/results.js'
import { maxCompilingPercent } from '../support/warm-jvms.js'

export const coldMark = '†'

/** A measurement is good for three digits at most. */
export function numberText(value: number): string {
  const rounded = Number(value.toPrecision(3))
  const digits = (number: number): string => number.toLocaleString('en-US', { maximumSignificantDigits: 3 })
  return rounded >= 1e6 ? `${digits(rounded / 1e6)} M` : digits(rounded)
}

export function spreadText(values: readonly number[]): string {
  const spread = spreadOf(values)
  if (spread === undefined) return '-'
  const range = spread.count === 1 ? '' : ` (${numberText(spread.lowest)} to ${numberText(spread.highest)})`
  return numberText(spread.median) + range
}

export function table(head: readonly string[], lines: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...lines].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

export function runsOf(samples: readonly Sample[], row: string, subject: string): Sample[] {
  return samples.filter((sample) => sample.row === row && sample.subject === subject)
}

export function valuesOf(runs: readonly Sample[], figure: string): number[] {
  return runs.flatMap(({ figures }) => figures?.[figure] ?? [])
}

/** The wanted rate can differ between rounds. The median round must keep its own, and the median must be reached. */
export function rateIfNotKept(runs: readonly Sample[]): number | undefined {
  const paced = runs.flatMap(({ figures }) => (figures?.['wantedRate'] === undefined ? [] : [figures]))
  if (paced.length === 0) return undefined
  const reached = paced.map((figures) => figures['recordsPerSecond'] ?? 0)
  const wanted = paced.map((figures) => figures['wantedRate']!)
  const share = median(reached.map((rate, index) => rate / wanted[index]!))!
  return isRateKept(Math.min(share, median(reached)! / median(wanted)!)) ? undefined : median(reached)
}

/** Whether the JVMs' compilers were busy in the median round. */
export function isCold(runs: readonly Sample[]): boolean {
  return (median(valuesOf(runs, 'compilingPercent')) ?? 0) > maxCompilingPercent
}

export function captionOf({ command, release, machine, startedAt }: Results): string {
  return `\`npm run bench -- ${command.join(' ')}\`: StreamBus ${release} on ${machine}, ${startedAt.slice(0, 10)}.`
}

/**
 * Has a line for each figure and each share, and a column for each subject. A peer's figure is bold if its median beats
 * ours. A cell with fewer rounds than the first row says so, and one of a cold JVM is marked.
 */
export function figuresTable(
  rows: readonly Row[],
  { samples, subjects }: Results,
  isShown: (figure: Figure) => boolean = () => true,
): string {
  const shown = samples.filter((sample) => rows.some(({ id }) => id === sample.row))
  const ids = Object.keys(subjects).filter((id) => shown.some(({ subject }) => subject === id))
  const first = rows.find(({ id }) => shown.some(({ row }) => row === id))
  const rounds = Math.max(0, ...shown.filter(({ row }) => row === first?.id).map(({ round }) => round))
  const lines = rows.flatMap((row) => {
    const columns = ids.map((id) => runsOf(samples, row.id, id))
    if (columns.flat().length === 0) return []
    const figures = Object.entries(row.figures).filter(([, figure]) => isShown(figure))
    const measured = figures.filter(([name]) => valuesOf(columns.flat(), name).length > 0)
    // A row whose runs all failed keeps one line, which says so.
    const own = (measured.length > 0 ? measured : figures.slice(0, 1)).map(([name, figure], index) => {
      const ours = median(valuesOf(runsOf(samples, row.id, 'streambus'), name))
      const cells = columns.map((runs) => cellOf(runs, name, figure, ours) + (index === 0 ? ifFewer(runs, rounds) : ''))
      return [index === 0 ? row.title : '', figure.title, ...cells]
    })
    return [...own, ...(row.shares ?? []).flatMap((share) => shareLines(share, columns, samples))]
  })
  return table(['', '', ...ids.map((id) => subjects[id]!)], lines)
}

function ifFewer({ length }: readonly Sample[], rounds: number): string {
  return length > 0 && length < rounds ? `; ${length} ${length === 1 ? 'round' : 'rounds'}` : ''
}

/** Returns no line if the limit was not measured. The peers have no share, because they don't sync as we do. */
function shareLines(share: Share, columns: readonly (readonly Sample[])[], samples: readonly Sample[]): string[][] {
  const limits = valuesOf(runsOf(samples, share.row, 'machine'), share.figure)
  const limit = median(limits)
  if (limit === undefined) return []
  const cells = columns.map((runs) => {
    const ours = runs[0]?.subject.startsWith('streambus') ? median(valuesOf(runs, share.of)) : undefined
    return ours === undefined ? '-' : numberText((ours * share.factor) / limit)
  })
  return [['', share.title.replace('LIMIT', spreadText(limits)), ...cells]]
}

function cellOf(runs: readonly Sample[], name: string, figure: Figure, ours: number | undefined): string {
  const values = valuesOf(runs, name)
  const failures = runs.filter(({ failed }) => failed !== undefined)
  const outcome = failures.every(({ isVoid }) => isVoid) ? 'void' : 'failed'
  const note = failures.length === 0 ? '' : `${failures.length} of ${runs.length} runs ${outcome}`
  const theirs = median(values)
  if (theirs === undefined) return note || '-'
  const isPeer = !runs[0]!.subject.startsWith('streambus')
  const differs = ours !== undefined && numberText(ours) !== numberText(theirs)
  const isAhead = isPeer && !figure.isNeutral && differs && (figure.isHigherBetter ? theirs > ours : theirs < ours)
  const reached = name === 'recordsPerSecond' ? undefined : rateIfNotKept(runs)
  const text = isAhead && reached === undefined ? `**${spreadText(values)}**` : spreadText(values)
  const mark = isCold(runs) ? ` ${coldMark}` : ''
  return text + mark + (reached === undefined ? '' : `, at ${numberText(reached)}/s`) + (note && `; ${note}`)
}
