/**
 * What `cluster status` shows for a cluster: the verdict, what to do, then brokers, sets, moves and events; 80 columns.
 * Runs on: main. Touches: nothing.
 */
import type { ArchiveProblem } from '#core/archive/archive-api.js'
import type {
  BrokerStatus,
  ClusterDocument,
  ClusterProblem,
  CopyStatus,
  MoveStatus,
  SetStatus,
} from '#core/cluster/status/cluster-document.js'
import { keepingCommands } from '#core/base/text/shell-words.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { type Cell, tableLines } from '#src/terminal/columns.js'
import { countOf } from '../output.js'
import type { Colours } from '#src/terminal/colours.js'
import { bytesText, countText, latencyText, percentText, uptimeText } from '#core/base/text/quantities.js'

const columns = 80
const maxRows = 12
const maxEvents = 10

/** `brokerId` is the broker that answered. `facts` are lines that follow the problems. */
export function wholeClusterLines(
  cluster: ClusterDocument,
  brokerId: number,
  colours: Colours,
  facts: readonly string[] = [],
): string[] {
  const { brokers, problems, metadataLeader } = cluster
  const up = brokers.filter(({ state }) => state !== 'down').length
  if (cluster.isCutOff === true && brokers.some(({ state, fault }) => state === 'down' && fault !== 'not running')) {
    return cutOffLines(cluster, brokerId, colours)
  }
  const leader = metadataLeader < 0 ? 'nobody' : `broker ${metadataLeader}`
  const sections = [
    ...problems.map((problem) => problemLines(problem, colours)),
    facts,
    brokerTable(brokers, colours),
    setTable(cluster.sets, colours),
    moveTable(cluster, colours),
    eventTable(cluster, colours),
    [colours.dim(`  Seen from broker ${brokerId}; ${leader} leads the metadata.`)],
  ]
  const howMany = `${up} of ${countOf(brokers.length, 'broker')} ${up === 1 ? 'is' : 'are'} up`
  return [
    `The cluster ${verdict(problems, colours)}: ${howMany}`,
    ...sections.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])),
  ]
}

/** A broker that is cut off has no reliable information on sets and moves. */
function cutOffLines({ brokers, problems }: ClusterDocument, brokerId: number, colours: Colours): string[] {
  const reached = brokers.filter(({ state }) => state !== 'down').length - 1
  const howMany = `it reaches ${reached} of ${countOf(brokers.length - 1, 'other broker')}`
  const rows = brokers.map((broker) => [broker.brokerId, `${broker.host}:${broker.port}`, broker.fault ?? broker.state])
  const sections = [
    ...problems.map((problem) => problemLines(problem, colours)),
    table(['BROKER', 'ADDRESS', `SEEN FROM BROKER ${brokerId}`], rows, colours, rows.length),
  ]
  const head = `Broker ${brokerId} ${colours.bold(colours.red('is cut off'))}: ${howMany}`
  return [head, ...sections.flatMap((lines) => ['', ...lines])]
}

function verdict(problems: readonly ClusterProblem[], { bold, green, red, yellow }: Colours): string {
  if (problems.some(({ severity }) => severity === 'critical')) return bold(red('does not work as it should'))
  if (problems.some(({ severity }) => severity === 'warning')) return bold(yellow('works, but needs attention'))
  return bold(green('is healthy'))
}

/** A command gets its own line, so that it is easy to copy. */
export function problemLines({ severity, what, remedy }: ClusterProblem | ArchiveProblem, colours: Colours): string[] {
  const colour = severity === 'note' ? colours.cyan : severity === 'warning' ? colours.yellow : colours.red
  const [advice = '', command] = remedy.split(/(?<=:) (?=streambus )/)
  const lines = [
    ...wrapped(what).map((line) => colour(line)),
    ...wrapped(advice),
    ...(command === undefined ? [] : [`  ${colours.bold(visibleInLine(command))}`]),
  ]
  const label = colour(visibleInLine(severity).toUpperCase().padEnd(8))
  return lines.map((line, at) => `  ${at === 0 ? label : ' '.repeat(8)}  ${line}`)
}

function wrapped(text: string): string[] {
  const pattern = new RegExp(`\\S.{0,${columns - 13}}(?= |$)|\\S+`, 'g')
  return keepingCommands(visibleInLine(text), (joined) => joined.match(pattern) ?? [])
}

/** Leaves out empty columns, and rows beyond `most`. */
function table(heads: readonly string[], rows: readonly Cell[][], { bold }: Colours, most = maxRows): string[] {
  if (rows.length === 0) return []
  const shown = rows.slice(0, most)
  const isUsed = (_: unknown, column: number) => shown.some((row) => row[column] !== '')
  const lines = tableLines(
    heads.filter(isUsed),
    shown.map((row) => row.filter(isUsed)),
    { styleHead: bold },
  )
  if (rows.length > most) lines.push(`and ${countText(rows.length - most)} more; --json lists all`)
  return lines.map((line) => `  ${line}`)
}

function brokerTable(brokers: readonly BrokerStatus[], colours: Colours): string[] {
  const isMixed = new Set(brokers.map(({ release }) => release).filter((release) => release !== '')).size > 1
  const rows = brokers.map((broker) => [
    broker.brokerId,
    `${broker.host}:${broker.port}`,
    broker.rack,
    broker.fault === 'not running' ? broker.state : (broker.fault ?? broker.state),
    broker.state === 'down' ? '-' : uptimeText(broker.forMs),
    broker.leads,
    broker.holds,
    latencyText(broker.roundTripMs ?? Number.NaN),
    isMixed ? broker.release : '',
    broker.catchUpBytesPerSecond > 0 ? `${bytesText(broker.catchUpBytesPerSecond)}/s` : '',
  ])
  const heads = ['BROKER', 'ADDRESS', 'RACK', 'STATE', 'UPTIME', 'LEADS', 'HOLDS', 'PING', 'RELEASE', 'FETCHES']
  return table(heads, rows, colours, rows.length).map((line, at) =>
    brokers[at - 1]?.state === 'down' ? colours.red(line) : line,
  )
}

/** Lists the sets, worst first. */
function setTable(sets: readonly SetStatus[], colours: Colours): string[] {
  const lagging = ({ copies }: SetStatus) => copies.filter(({ state }) => state !== 'in sync')
  const rows = sets
    .filter(({ partitions }) => partitions > 0)
    .sort((a, b) => Number(b.leader < 0) - Number(a.leader < 0) || lagging(b).length - lagging(a).length)
    .map((set) => [
      set.setId,
      set.partitions,
      set.leader < 0 ? 'none' : String(set.leader),
      idsText(set.copies.filter(({ state }) => state === 'in sync').map(({ brokerId }) => brokerId)),
      lagging(set)
        .map((copy) => `broker ${set.leader < 0 ? leaderlessText(copy) : lagText(copy)}`)
        .join('; '),
    ])
  return table(['SET', 'PARTITIONS', 'LEADER', 'IN SYNC', 'OTHER COPIES'], rows, colours)
}

/** Without a leader, it is unknown which copies are behind. */
function leaderlessText({ brokerId, state }: CopyStatus): string {
  return `${brokerId} ${state === 'behind' ? 'waiting' : state}`
}

function lagText({ brokerId, state, behindRecords, behindMs }: CopyStatus): string {
  if (state === 'leaving' || state === 'lost' || behindRecords === 0) return `${brokerId} ${state}`
  const distance = `${countOf(behindRecords, 'record')} (${uptimeText(behindMs)})`
  return `${brokerId} ${state === 'behind' ? 'is' : `${state},`} ${distance} behind`
}

export function idsText(brokerIds: readonly number[]): string {
  return brokerIds.length === 0 ? '-' : [...brokerIds].sort((a, b) => a - b).join(',')
}

function moveTable({ moves, waitingMoves = 0, isRebalancing }: ClusterDocument, colours: Colours): string[] {
  const rowOf = ({ what, from, to, progress }: MoveStatus) => [what, idsText(from), idsText(to), percentText(progress)]
  return [
    ...table(['MOVING', 'FROM', 'TO', 'COPIED'], moves.map(rowOf), colours),
    ...(waitingMoves > 0 ? [`  Waiting to move: ${countOf(waitingMoves, 'partition')}.`] : []),
    ...(isRebalancing === true ? ['  A rebalance is under way. It pauses while a broker is down or behind.'] : []),
  ]
}

function eventTable({ events }: ClusterDocument, colours: Colours): string[] {
  const rows = events.slice(-maxEvents).map(({ timeMs, text }) => [timeText(new Date(timeMs)), text])
  return table(['WHEN', 'WHAT HAPPENED'], rows, colours)
}

/** Local time to a tenth of a second, with the day unless it is today. */
function timeText(time: Date): string {
  const day = time.toDateString() === new Date().toDateString() ? '' : time.toDateString().slice(4, 11)
  return `${day}${time.toTimeString().slice(0, 8)}.${Math.floor(time.getMilliseconds() / 100)}`
}
