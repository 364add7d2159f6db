/**
 * The parts of what `top` shows, as lines: the broker, its shards, its topics, the help.
 * Runs on: main. Touches: nothing.
 */
import { upTo } from '#core/client/record-total.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import { behindText } from '../groups/group-lines.js'
import { bar, sparkline } from '#src/terminal/bars.js'
import type { Colours } from '#src/terminal/colours.js'
import { Line, type Style } from '#src/terminal/line.js'
import { bytesText, countText, latencyText, percentText, shortCountText } from '#core/base/text/quantities.js'
import { printable } from '#src/terminal/text-width.js'
import type { BrokerView, Flow, Latency, ShardView } from './broker-model.js'
import type { TopView } from './poller.js'
import type { TopicView } from './topic-model.js'

export interface RenderOptions {
  readonly columns: number
  readonly colours: Colours
  readonly withBlocks: boolean
  /** Whether to draw history curves. False when there is no history to show. */
  readonly withCurves: boolean
}

export const sorts = ['records/s', 'name', 'records', 'size', 'lag'] as const
export type Sort = (typeof sorts)[number]

export const labelColumns = 9
const sparkColumn = 42
const barColumns = 8
/** From `highShare` a shard or journal needs attention, and from `fullShare` it is short of capacity. */
const highShare = 0.75
const fullShare = 0.9

/** Formats the traffic of a broker or of its cluster. */
export function trafficLines(
  traffic: Pick<BrokerView, 'in' | 'out' | 'produce' | 'commit'>,
  renderOptions: RenderOptions,
): string[] {
  return [
    flowLine('in', traffic.in, renderOptions),
    flowLine('out', traffic.out, renderOptions),
    latencyLine('produce', traffic.produce, renderOptions),
    latencyLine('commit', traffic.commit, renderOptions),
  ]
}

export function brokerLines(broker: BrokerView, renderOptions: RenderOptions): string[] {
  const { status } = broker
  const { dim } = renderOptions.colours
  return [
    levelLine(broker, renderOptions),
    new Line(renderOptions.columns)
      .add('CPU ', dim)
      .left(percentText(broker.cpuShare), 7)
      .add('memory ', dim)
      .left(sizeOf(status.residentBytes), 10)
      .add('GC ', dim)
      .left(percentText(broker.gcShare), 7)
      .add('main thread ', dim)
      .left(`${percentText(status.eventLoopUtilisation)} busy`, 12)
      .add('delay P99 ', dim)
      .add(latencyText(status.eventLoopDelayP99Ms))
      .toString(),
  ]
}

function levelLine(
  { status, commitsPerSecond, errorsPerSecond, throttledPerSecond }: BrokerView,
  renderOptions: RenderOptions,
): string {
  const { dim, red, yellow } = renderOptions.colours
  const line = new Line(renderOptions.columns)
    .add('connections ', dim)
    .left(countOf(status.connections), 7)
    .add('subscriptions ', dim)
    .left(countOf(status.subscriptions), 9)
    .add('commits ', dim)
    .left(`${countOf(commitsPerSecond)}/s`, 10)
    .add('errors ', dim)
    .left(`${countOf(errorsPerSecond)}/s`, 8, errorsPerSecond > 0 ? red : undefined)
  if (throttledPerSecond > 0) line.add(`throttled ${countOf(throttledPerSecond)}/s`, yellow)
  return line.toString()
}

function flowLine(label: string, flow: Flow, renderOptions: RenderOptions): string {
  return new Line(renderOptions.columns)
    .left(label, labelColumns, renderOptions.colours.bold)
    .right(countOf(flow.recordsPerSecond), 8)
    .add(' records/s', renderOptions.colours.dim)
    .right(sizeOf(flow.bytesPerSecond), 11)
    .add('/s', renderOptions.colours.dim)
    .to(sparkColumn)
    .add(sparks(flow.history, renderOptions), renderOptions.colours.cyan)
    .toString()
}

function latencyLine(label: string, latency: Latency, renderOptions: RenderOptions): string {
  return new Line(renderOptions.columns)
    .left(label, labelColumns, renderOptions.colours.bold)
    .add('P50 ', renderOptions.colours.dim)
    .right(latencyText(latency.p50Ms), 9)
    .add('    P99 ', renderOptions.colours.dim)
    .right(latencyText(latency.p99Ms), 9)
    .to(sparkColumn)
    .add(sparks(latency.history, renderOptions), renderOptions.colours.magenta)
    .toString()
}

function sparks(history: readonly number[], { columns, withBlocks, withCurves }: RenderOptions): string {
  if (!withCurves) return ''
  return sparkline(history, Math.max(0, columns - sparkColumn), withBlocks)
}

/** If not all shards fit, the busiest come first. */
export function shardLines(shards: readonly ShardView[], maxLines: number, renderOptions: RenderOptions): string[] {
  const withPartitions = renderOptions.columns >= 92
  const head = new Line(renderOptions.columns)
    .add('SHARD  BUSY            JOURNAL IN USE            SETTLE LAG  RECORDS/S', renderOptions.colours.dim)
    .add(withPartitions ? '  PARTITIONS' : '', renderOptions.colours.dim)
  const isCut = shards.length > maxLines
  const sorted = isCut ? [...shards].sort((a, b) => b.busyRatio - a.busyRatio) : shards
  const shown = sorted.slice(0, isCut ? Math.max(1, maxLines - 1) : maxLines)
  const lines = shown.map((shard) => shardLine(shard, withPartitions, renderOptions))
  const next = sorted[shown.length]
  if (next !== undefined) {
    const rest = `and ${sorted.length - shown.length} more, at most ${percentText(next.busyRatio)} busy`
    lines.push(new Line(renderOptions.columns).add(rest, renderOptions.colours.dim).toString())
  }
  return [head.toString(), ...lines]
}

function shardLine(shard: ShardView, withPartitions: boolean, renderOptions: RenderOptions): string {
  const journalShare = shard.journalUsedBytes / shard.journalCapacityBytes
  const line = new Line(renderOptions.columns)
    .right(countOf(shard.shard), 5)
    .add('  ')
    .add(bar(shard.busyRatio, barColumns, renderOptions.withBlocks), shareStyle(shard.busyRatio, renderOptions))
    .right(percentText(shard.busyRatio), 6)
    .add('  ')
    .add(bar(journalShare, barColumns, renderOptions.withBlocks), shareStyle(journalShare, renderOptions))
    .right(percentText(journalShare), 6)
    .left(` of ${sizeOf(shard.journalCapacityBytes)}`, 12)
    .right(sizeOf(shard.settleLagBytes), 10)
    .right(countOf(shard.recordsPerSecond), 11)
  if (withPartitions) line.right(countOf(shard.partitions), 12)
  return line.toString()
}

function shareStyle(share: number, { colours }: RenderOptions): Style {
  if (share >= fullShare) return colours.red
  return share >= highShare ? colours.yellow : colours.green
}

/** Returns nothing while all groups keep up. */
export function groupLines({ groups, hasMoreGroups }: TopView, renderOptions: RenderOptions): string[] {
  if (groups.length === 0) return []
  const nameColumns = nameColumnsOf(renderOptions)
  const head = new Line(renderOptions.columns).left('GROUP', nameColumns).right('BEHIND', 12).right('RECORDS', 15)
  const rows = groups.map(({ group, lagMs, lagRecords, isExact }) =>
    new Line(renderOptions.columns)
      .left(printable(aliasOf(group)), nameColumns)
      .right(behindText(lagMs, lagRecords), 12)
      .right(boundText(lagRecords, isExact, 15), 15)
      .toString(),
  )
  const { dim } = renderOptions.colours
  const more = new Line(renderOptions.columns).add('more groups are behind; "streambus group list" shows all', dim)
  return [dim(head.toString()), ...rows, ...(hasMoreGroups ? [more.toString()] : []), '']
}

/** A long number is rounded to make room for the words. */
function boundText(count: number, isExact: boolean, columns: number): string {
  const words = upTo(count, isExact)
  return words + (words === '' || words.length + countText(count).length <= columns ? countText(count) : countOf(count))
}

interface TopicColumn {
  readonly head: string
  readonly columns: number
  readonly sort?: Sort
  text(topic: TopicView): string
}

const topicColumns: readonly TopicColumn[] = [
  { head: 'PARTITIONS', columns: 10, text: ({ partitions }) => countOf(partitions) },
  { head: 'RECORDS/S', columns: 9, sort: 'records/s', text: (topic) => countOf(topic.recordsPerSecond) },
  {
    head: 'RECORDS',
    columns: 13,
    sort: 'records',
    text: ({ records, isExact }) => (records >= 0 ? boundText(records, isExact, 13) : '-'),
  },
  { head: 'SIZE', columns: 8, sort: 'size', text: ({ sizeBytes }) => sizeOf(sizeBytes) },
  { head: 'SUBS', columns: 4, text: ({ subscriptions }) => countOf(subscriptions) },
  { head: 'MAX LAG', columns: 7, sort: 'lag', text: ({ lag }) => countOf(lag) },
]
const gap = 2
const columnsBesideName = topicColumns.reduce((sum, { columns }) => sum + gap + columns, 0)
const minNameColumns = 12

/** Returns the width at which no topic name is truncated. */
export function columnsFor(topics: readonly TopicView[]): number {
  return columnsBesideName + Math.max(minNameColumns, ...topics.map(({ name }) => name.length))
}

export function topicHead(sort: Sort, renderOptions: RenderOptions): string {
  const style = (isSorted: boolean): Style => (isSorted ? renderOptions.colours.bold : renderOptions.colours.dim)
  const line = new Line(renderOptions.columns).left('TOPIC', nameColumnsOf(renderOptions), style(sort === 'name'))
  for (const column of topicColumns) line.right(column.head, gap + column.columns, style(column.sort === sort))
  return line.toString()
}

export function topicLine(topic: TopicView, renderOptions: RenderOptions): string {
  const line = new Line(renderOptions.columns).left(printable(topic.name), nameColumnsOf(renderOptions))
  for (const { columns, text } of topicColumns) line.add(' '.repeat(gap)).right(text(topic), columns)
  return line.toString()
}

function nameColumnsOf({ columns }: RenderOptions): number {
  return Math.max(minNameColumns, columns - columnsBesideName)
}

export function sortTopics(topics: readonly TopicView[], sort: Sort, isReversed: boolean): TopicView[] {
  const known = (value: number): number => (Number.isNaN(value) ? -1 : value)
  const compare: Record<Sort, (a: TopicView, b: TopicView) => number> = {
    'records/s': (a, b) => known(b.recordsPerSecond) - known(a.recordsPerSecond),
    name: byName,
    records: (a, b) => b.records - a.records,
    size: (a, b) => b.sizeBytes - a.sizeBytes,
    lag: (a, b) => known(b.lag) - known(a.lag),
  }
  const sorted = [...topics].sort((a, b) => compare[sort](a, b) || byName(a, b))
  return isReversed ? sorted.reverse() : sorted
}

function byName(a: TopicView, b: TopicView): number {
  return a.name < b.name ? -1 : a.name > b.name ? 1 : 0
}

export function countOf(count: number): string {
  return Number.isFinite(count) ? shortCountText(count) : '-'
}

export function sizeOf(sizeBytes: number): string {
  return Number.isFinite(sizeBytes) ? bytesText(sizeBytes) : '-'
}

export function helpLines(renderOptions: RenderOptions): string[] {
  const text = (words: string) => new Line(renderOptions.columns).add(words).toString()
  const fact = (name: string, words: string) =>
    new Line(renderOptions.columns).left(name, 15, renderOptions.colours.bold).add(words).toString()
  return [
    fact('in', 'records stored per second, and the size of their batches'),
    fact('out', 'records delivered or fetched per second'),
    fact('produce', 'time to answer a produce request, over the last 5 s'),
    fact('commit', 'time of one synced write to a journal, over the last 5 s'),
    text('               Curves show one value per second; for latencies, P99.'),
    text('               In a cluster: totals of all brokers, over the last 3 s.'),
    fact('main thread', 'share of time it was busy, and how late its timers fired'),
    fact('BUSY', 'share of time the shard was working'),
    fact('SETTLE LAG', 'bytes that are safe in the journal, but not in segments yet'),
    fact('SUBS, MAX LAG', 'subscriptions, and how many offsets the slowest is behind'),
    fact('GROUP', 'the consumer groups that are furthest behind, if any are'),
    '',
    fact('q, Ctrl-C', 'quit'),
    fact('p, space', 'pause or resume'),
    fact('s, r', 'sort by the next column; reverse the order'),
    fact('u', "all brokers' busiest users over the last 5 s, or back"),
    fact('arrows', 'scroll through the topics; PageUp and PageDown too'),
    fact('Ctrl-Z, Ctrl-L', 'suspend; redraw'),
    fact('?', 'this help; any key closes it'),
  ]
}
