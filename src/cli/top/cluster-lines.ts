/**
 * The lines of `top` about a cluster: its health, its problems, its totals, and a line for each broker.
 * Runs on: main. Touches: nothing.
 */
import type { BrokerStatus, ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { spanText } from '#core/cluster/status/partition-counts.js'
import { Line, type Style } from '#src/terminal/line.js'
import { countText, latencyText, percentText } from '#core/base/text/quantities.js'
import { printable } from '#src/terminal/text-width.js'
import type { BrokerView } from './broker-model.js'
import { type ClusterView, copiesOf, known } from './cluster-model.js'
import { countOf, labelColumns, type RenderOptions, sizeOf, trafficLines } from './top-lines.js'

export interface ClusterRowLimits {
  readonly maxProblems: number
  readonly maxBrokers: number
}

const stateColumns = 23

export function clusterLines(
  cluster: ClusterView,
  broker: BrokerView,
  limits: ClusterRowLimits,
  renderOptions: RenderOptions,
): string[] {
  return [
    summaryLine(cluster, renderOptions),
    ...problemLines(cluster.document, limits.maxProblems, renderOptions),
    ...trafficLines(cluster.totals ?? broker, renderOptions),
    gapLine(cluster, renderOptions),
    ...brokerTable(cluster, limits.maxBrokers, renderOptions),
  ]
}

/** The colour of the worst problem. */
function styleOf({ problems, isCutOff }: ClusterDocument, { colours }: RenderOptions): Style | undefined {
  if (isCutOff === true || problems.some(({ severity }) => severity === 'critical')) return colours.red
  return problems.some(({ severity }) => severity === 'warning') ? colours.yellow : undefined
}

function summaryLine({ document, totals }: ClusterView, renderOptions: RenderOptions): string {
  const { brokers, isCutOff } = document
  const { inSync, all } = copiesOf(document)
  const style = styleOf(document, renderOptions)
  const line = new Line(renderOptions.columns)
    .left('cluster', labelColumns, renderOptions.colours.bold)
    .add(`${brokers.filter(({ state }) => state !== 'down').length} of ${brokers.length} brokers up`, style)
  if (isCutOff === true) return line.add(', and this broker is cut off: ask another one', style).toString()
  if (all > 0) line.add(`   ${countText(inSync)} of ${countText(all)} copies in sync`, inSync < all ? style : undefined)
  if (totals !== undefined) line.add('   connections ', renderOptions.colours.dim).add(countOf(totals.connections))
  return line.toString()
}

function problemLines({ problems }: ClusterDocument, maxLines: number, { columns, colours }: RenderOptions): string[] {
  const styles = { critical: colours.red, warning: colours.yellow, note: colours.dim }
  const shown = problems.slice(0, problems.length > maxLines ? maxLines - 1 : maxLines)
  const lines = shown.map(({ severity, what }) =>
    new Line(columns).left(printable(severity), labelColumns, styles[severity]).add(printable(what)).toString(),
  )
  if (shown.length === problems.length) return lines
  const rest = `and ${problems.length - shown.length} more: streambus cluster status`
  return [...lines, new Line(columns).to(labelColumns).add(rest, colours.dim).toString()]
}

/** Blank, unless the totals above it are incomplete. */
function gapLine({ totals }: ClusterView, { columns, colours }: RenderOptions): string {
  const missing = totals?.brokers.filter((broker) => broker.missing !== '')
  if (missing?.length === 0) return ''
  const text =
    missing === undefined
      ? "this broker's share only"
      : `totals without ${missing.map(({ brokerId, missing: why }) => `broker ${brokerId} (${why})`).join(', ')}`
  return new Line(columns).to(labelColumns).add(printable(text), colours.yellow).toString()
}

function stateText({ state, fault, forMs, clockAheadMs }: BrokerStatus): string {
  if (state === 'down') return `${fault ?? 'down'} ${spanText(forMs)}`
  if (clockAheadMs === undefined) return state
  return `clock ${spanText(Math.abs(clockAheadMs))} ${clockAheadMs > 0 ? 'ahead' : 'behind'}`
}

/** If not all brokers fit, those with problems come first. */
function brokerTable({ document, totals }: ClusterView, maxLines: number, renderOptions: RenderOptions): string[] {
  const { columns, colours } = renderOptions
  const isWide = columns >= 100
  const row = (name: string, state: string, cells: readonly string[], style?: Style): string => {
    const line = new Line(columns).right(name, 6).add('  ').left(state, stateColumns, style)
    for (const [index, width] of [7, 9, 9, 13, 11, ...(isWide ? [8, 12] : [])].entries())
      line.right(cells[index]!, width)
    return line.toString()
  }
  const isWell = (broker: BrokerStatus): boolean => stateText(broker) === 'up'
  const { brokers } = document
  const sorted = [...brokers].sort((a, b) => Number(isWell(a)) - Number(isWell(b)))
  const shown = brokers.length > maxLines ? sorted.slice(0, maxLines - 1) : brokers
  const lines = shown.map((broker) => {
    const figures = totals?.brokers.find(({ brokerId, missing }) => brokerId === broker.brokerId && missing === '')
    const { writtenPerS = -1, readPerS = -1, produceP99Ms = -1, cpuShare = -1, connections = -1 } = figures?.now ?? {}
    const cells = [
      countOf(broker.leads),
      countOf(known(writtenPerS)),
      countOf(known(readPerS)),
      latencyText(known(produceP99Ms)),
      sizeOf(known(figures?.storedBytes ?? -1)),
      percentText(known(cpuShare)),
      countOf(known(connections)),
    ]
    const style = isWell(broker) ? undefined : styleOf(document, renderOptions)
    return row(countOf(broker.brokerId), printable(stateText(broker)), cells, style)
  })
  const head = row('BROKER', 'STATE', ['LEADS', 'IN/S', 'OUT/S', 'PRODUCE P99', 'STORED', 'CPU', 'CONNECTIONS'])
  const rest = shown.length < brokers.length ? [colours.dim(`and ${brokers.length - shown.length} more`)] : []
  return [colours.dim(head), ...lines, ...rest]
}
