/**
 * The tables of a soak's result, which the terminal and the page both show.
 * Runs on: the clients' host. Touches: nothing.
 */
import type { Count } from '../checker.js'
import { type Cost, costOf, lostPerYear, uptimeText } from './downtime.js'
import { faults, faultsOf } from '../fault-table.js'
import { type LaneName, laneList } from './lanes.js'
import type { Episode, Ledger } from '../ledger.js'

/** The first row is the head. */
export interface Table {
  readonly title: string
  readonly rows: readonly (readonly string[])[]
}

type Ledgers = Readonly<Record<LaneName, Ledger>>

const faultList = faultsOf('soak').map((kind) => [kind, faults[kind]!.soak!] as const)
const ours = laneList.filter(([, { probes }]) => probes === 'ours').map(([name]) => name)
const audiences: readonly [string, LaneName[]][] = [
  ['our clients', ours],
  ['Java', ['java']],
  ['librdkafka', ['librdkafka']],
]
const followed = laneList.filter(([, { isRead }]) => isRead).map(([name]) => name)
const secondsText = (ms: number): string => (ms / 1000).toFixed(1)

/** One line for the terminal. */
export function episodeText(ledgers: Ledgers, episode: Episode): string {
  const waits = followed.map((name) => [name, costOf([ledgers[name]], [episode], episode).longestWaitMs] as const)
  const long = waits.filter(([, waitMs]) => waitMs > 1000).map(([name, waitMs]) => `${name} ${secondsText(waitMs)}`)
  return `${episode.text}: ${long.length === 0 ? 'nobody waited a second' : `longest waits in s: ${long.join(', ')}`}`
}

export function faultTables(ledgers: Ledgers, episodes: readonly Episode[]): Table[] {
  const costs = (names: readonly LaneName[], kind: string | undefined): Cost[] => {
    const some = kind === undefined ? [undefined] : episodes.filter((episode) => episode.kind === kind)
    const theirs = names.map((name) => ledgers[name])
    return some.map((episode) => costOf(theirs, episodes, episode))
  }
  const played = faultList.filter(([kind]) => episodes.some((episode) => episode.kind === kind))
  const lostText = (some: readonly Cost[]): string =>
    `${lostPerYear([{ perYear: 1, costs: some }]).toFixed(1)} (${Math.max(...some.map((one) => one.lostSeconds))})`
  const years = audiences.map(([, names]) =>
    lostPerYear(played.map(([kind, { perYear }]) => ({ perYear, costs: costs(names, kind) }))),
  )
  const lost = [
    ['fault', 'played', 'in a year', ...audiences.map(([name]) => name)],
    ...played.map(([kind, { perYear, isPlanned }]) => [
      isPlanned === true ? `${kind} (planned)` : kind,
      `${costs([], kind).length}`,
      `${perYear}`,
      ...audiences.map(([, names]) => lostText(costs(names, kind))),
    ]),
    ['between faults, in all', '', '', ...audiences.map(([, names]) => `${costs(names, undefined)[0]!.lostSeconds}`)],
  ]
  // A year without some kinds of faults would look better than it is.
  if (played.length === faultList.length) {
    lost.push(['a year of these faults', '', '', ...years.map((seconds) => seconds.toFixed(0))])
    lost.push(['its uptime', '', '', ...years.map(uptimeText)])
  }
  const longest = (kind: string | undefined): string[] =>
    followed.map((name) => secondsText(Math.max(...costs([name], kind).map((one) => one.longestWaitMs))))
  const waits = [
    ['fault', ...followed],
    ...played.map(([kind]) => [kind, ...longest(kind)]),
    ['between faults', ...longest(undefined)],
  ]
  return [
    { title: 'Seconds lost by each fault: the mean, and the worst', rows: lost },
    { title: 'The longest wait from a write to its read, in seconds', rows: waits },
  ]
}

export function countTable(counts: readonly (readonly [LaneName, Count])[]): Table {
  const rows = counts.map(([name, { acknowledged, failed, storedAgain, readAgain, problems }]) =>
    [name, acknowledged, failed, storedAgain, readAgain, problems.length].map(String),
  )
  return {
    title: 'Records, jobs and rows',
    rows: [['client', 'acknowledged', 'failed', 'stored again', 'read again', 'problems'], ...rows],
  }
}

export function tableText({ title, rows }: Table): string {
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)))
  const align = (cell: string, column: number) =>
    column === 0 ? cell.padEnd(widths[0]!) : cell.padStart(widths[column]!)
  return [title, ...rows.map((row) => `  ${row.map(align).join('  ')}`)].join('\n')
}
