/**
 * The output of `cluster status`, in 80 columns: whether the broker is healthy, what to do if not, and its resource
 * usage.
 * Runs on: main. Touches: nothing.
 */
import type { ArchiveStatus } from '#core/archive/archive-api.js'
import { archiveProblemsOf, archiveStateText } from '#core/archive/archive-summary.js'
import type { ClusterDocument, ClusterProblem } from '#core/cluster/status/cluster-document.js'
import { wholeClusterLines } from './cluster/cluster-lines.js'
import { tableLines } from '#src/terminal/columns.js'
import type { Colours } from '#src/terminal/colours.js'
import { bytesText, countText, percentText, spanText, uptimeText } from '#core/base/text/quantities.js'
import { printable } from '#src/terminal/text-width.js'
import { listAt, numberAt, objectAt, textAt } from './top/status-sample.js'
import { longWaitMs } from '#core/coordinators/transaction/transaction-list.js'

type Document = Readonly<Record<string, unknown>>

/** A problem that needs action, and its remedy. */
interface Problem {
  readonly isBad: boolean
  readonly what: string
  readonly remedy: string
}

const crowdedShare = 0.9
const fullJournalShare = 0.9
/** Certificates are normally renewed earlier than this. */
const expiryWarningDays = 14
const dayMs = 86_400_000

/** `document` is the ClusterStatus response. */
export function clusterLines(document: Document, server: string, colours: Colours): string[] {
  const cluster = clusterIn(document)
  if (cluster !== undefined) {
    const facts = archiveFacts(document).map(([name, text]) => `  ${name}: ${text}`)
    return [
      ...wholeClusterLines(cluster, numberAt(document, 'brokerId'), colours, facts),
      ...slowTable(document, colours),
    ]
  }
  const troubles = [...problemsOf(document), ...archiveWarnings(document).map((one) => ({ ...one, isBad: false }))]
  return [
    `StreamBus ${textAt(document, 'version')} at ${printable(server)} ${verdict(troubles, colours)}`,
    ...troubles.flatMap(({ isBad, what, remedy }) => [
      '',
      `  ${(isBad ? colours.red : colours.yellow)(what)}`,
      ...(remedy === '' ? [] : [`  ${remedy}`]),
    ]),
    '',
    ...factLines(document),
    '',
    ...shardTable(document, colours),
    ...slowTable(document, colours),
  ]
}

/** Whether the broker has a critical problem. */
export function isBroken(document: Document): boolean {
  const isCritical = clusterIn(document)?.problems.some(({ severity }) => severity === 'critical')
  return isCritical ?? problemsOf(document).some(({ isBad }) => isBad)
}

/**
 * Returns the cluster document plus the problems that only the answering broker knows of. The cluster's problems
 * explain the rest.
 */
function clusterIn(document: Document): ClusterDocument | undefined {
  const cluster = document['cluster'] as ClusterDocument | undefined
  if (cluster === undefined) return undefined
  const isExplained = ['STARTING', 'NO_MAJORITY'].includes(textAt(objectAt(document, 'problem'), 'name'))
  const own = problemsOf(isExplained ? { ...document, problem: {} } : document).map(
    ({ isBad, what, remedy }): ClusterProblem => ({
      severity: isBad ? 'critical' : 'warning',
      what: `Broker ${numberAt(document, 'brokerId')}: ${what}`,
      remedy,
    }),
  )
  const rank = ({ severity }: ClusterProblem) => ['critical', 'warning', 'note'].indexOf(severity)
  return {
    ...cluster,
    problems: [...cluster.problems, ...own, ...archiveWarnings(document)].sort((a, b) => rank(a) - rank(b)),
  }
}

/** Clients are served while backups fail, so these are never critical. `backup status` has the exit code for them. */
function archiveWarnings(document: Document): ClusterProblem[] {
  const archive = document['archive'] as ArchiveStatus | undefined
  const problems = archive === undefined ? [] : archiveProblemsOf(archive, numberAt(document, 'uptimeMs'))
  return problems.map(({ what, remedy }) => ({ severity: 'warning', what: printable(what), remedy: printable(remedy) }))
}

function archiveFacts(document: Document): (readonly [name: string, text: string])[] {
  const archive = document['archive'] as ArchiveStatus | undefined
  if (archive === undefined) return []
  const restoring = archive.restore === undefined ? '' : '; a restore is running'
  return [['backups', printable(`${archiveStateText(archive)}${restoring}`)]]
}

function verdict(troubles: readonly Problem[], { bold, green, red, yellow }: Colours): string {
  if (troubles.length === 0) return bold(green('is healthy'))
  return bold(troubles.some(({ isBad }) => isBad) ? red('does not work as it should') : yellow('needs attention'))
}

function problemsOf(document: Document): Problem[] {
  const number = (key: string) => numberAt(document, key)
  const problem = objectAt(document, 'problem')
  const [free, reserve] = [number('diskFreeBytes'), number('diskReserveBytes')]
  const damaged = number('damagedSegments')
  const expiryDays = Math.floor((number('tlsExpiresAtMs') - number('timeMs')) / dayMs)
  const candidates: readonly (readonly [condition: boolean, isBad: boolean, what: string, remedy: string])[] = [
    // A full disk has a line of its own.
    [
      'message' in problem && problem['name'] !== 'DISK_RESERVE_REACHED',
      true,
      textAt(problem, 'message'),
      textAt(problem, 'remedy'),
    ],
    [
      free < reserve,
      true,
      `The disk is full: ${bytesText(free)} are free, and writes stop below ${bytesText(reserve)}.`,
      'Free space, shorten the retention of topics, or lower diskReserveBytes.',
    ],
    [
      free >= reserve && free < 2 * reserve,
      false,
      `The disk is nearly full: ${bytesText(free)} are free, and writes stop below ${bytesText(reserve)}.`,
      'Free space, or shorten the retention of topics.',
    ],
    [
      number('transactionWaitMs') > longWaitMs,
      false,
      `Readers have waited ${spanText(number('transactionWaitMs'))} for an open transaction.`,
      'streambus transaction list names it.',
    ],
    [
      damaged > 0,
      true,
      `${countText(damaged)} damaged segment${damaged === 1 ? '' : 's'}: their records can't be read.`,
      "The broker's log names the files. Restore them from a copy.",
    ],
    [
      expiryDays < expiryWarningDays,
      expiryDays < 0,
      expiryDays < 0 ? 'The TLS certificate has expired.' : `The TLS certificate expires in ${expiryDays} days.`,
      'Replace the file, then send SIGHUP to the broker.',
    ],
    [
      number('connections') > crowdedShare * number('maxConnections'),
      false,
      `${countText(number('connections'))} of at most ${countText(number('maxConnections'))} connections are open.`,
      'Look for clients that connect again and again, or raise maxConnections.',
    ],
    ...listAt(document, 'shardDetails').map((shard) => {
      const what = `The journal of shard ${numberAt(shard, 'shard')} is nearly full: the disk is too slow for the load.`
      return [journalShare(shard) > fullJournalShare, false, what, 'Watch it with: streambus top'] as const
    }),
  ]
  return candidates.filter(([condition]) => condition).map(([, isBad, what, remedy]) => ({ isBad, what, remedy }))
}

function journalShare(shard: Document): number {
  return numberAt(shard, 'journalUsedBytes') / numberAt(shard, 'journalCapacityBytes')
}

function factLines(document: Document): string[] {
  const number = (key: string) => numberAt(document, key)
  const count = (key: string, one: string) => `${countText(number(key))} ${one}${number(key) === 1 ? '' : 's'}`
  const facts: readonly (readonly [name: string, text: string])[] = [
    ['running for', uptimeText(number('uptimeMs'))],
    ['topics', `${countText(number('topics'))} with ${count('partitions', 'partition')}`],
    [
      'connections',
      `${countText(number('connections'))} of at most ${countText(number('maxConnections'))}, ` +
        count('subscriptions', 'subscription'),
    ],
    ['disk', `${bytesText(number('diskFreeBytes'))} free`],
    ...archiveFacts(document),
    ['data folder', textAt(document, 'dataFolder')],
    [
      'process',
      `pid ${number('pid')}, ${bytesText(number('residentBytes'))} of memory, Node.js ${textAt(document, 'node')}`,
    ],
  ]
  const width = Math.max(...facts.map(([name]) => name.length))
  return facts.map(([name, text]) => `  ${name.padEnd(width)}  ${text}`)
}

function shardTable(document: Document, { bold }: Colours): string[] {
  const rows = listAt(document, 'shardDetails').map((shard) => [
    numberAt(shard, 'shard'),
    numberAt(shard, 'partitions'),
    percentText(numberAt(shard, 'busyRatio')),
    percentText(journalShare(shard)),
    bytesText(numberAt(shard, 'settleLagBytes')),
  ])
  const heads = ['SHARD', 'PARTITIONS', 'BUSY', 'JOURNAL', 'SETTLE LAG']
  return tableLines(heads, rows, { styleHead: bold, isAllNumbers: true }).map((line) => `  ${line}`)
}

/** Lists the consumers that are behind. Returns nothing if all are up to date. */
function slowTable(document: Document, { bold }: Colours): string[] {
  const rows = listAt(document, 'slowestSubscriptions').map((slow) => [
    countText(numberAt(slow, 'lag')),
    textAt(slow, 'topic'),
    numberAt(slow, 'partition'),
    textAt(slow, 'principal'),
    textAt(slow, 'address'),
  ])
  if (rows.length === 0) return []
  const heads = ['MAX LAG', 'TOPIC', 'PARTITION', 'CONSUMER', 'ADDRESS']
  return ['', ...tableLines(heads, rows, { styleHead: bold, widthColumns: 78 }).map((line) => `  ${line}`)]
}
