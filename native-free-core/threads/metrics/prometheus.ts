/**
 * Metrics as Prometheus text (exposition format 0.0.4).
 * Runs on: main, when it is asked. Touches: the readers that it is given.
 */
import { type MetricName, type MetricOwner, type MetricRow, metricRows } from './metric-table.js'
import { metricIndex, metricNamesOf, type MetricsReader, slotsOf } from './shared-metrics.js'

/** One thread's counts, and the label that distinguishes it from others of its kind, such as shard="0". */
export interface ThreadMetrics {
  readonly owner: MetricOwner
  readonly reader: MetricsReader
  readonly shard?: number
}

/** A value that main computed just now. */
export interface ScrapedSample {
  readonly name: MetricName
  readonly labels?: Readonly<Record<string, string>>
  readonly value: number
}

/** A row under one of its names. `source` names the slots that have its values. */
interface Family extends MetricRow {
  readonly name: string
  readonly source: MetricName
}

// The table's keys are the names of its metrics.
const families = (Object.keys(metricRows) as MetricName[]).flatMap(familiesOf)

function familiesOf(source: MetricName): Family[] {
  const family = { ...metricRows[source], name: source, source }
  const { alias } = family
  if (alias === undefined) return [family]
  const labels = [alias.label, ...family.labels.slice(1)]
  return [family, { ...family, name: alias.name, labels, help: `The older name of ${source}.` }]
}

export function renderPrometheus(threads: readonly ThreadMetrics[], samples: readonly ScrapedSample[]): string {
  const lines: string[] = []
  const values = threads
    .filter(({ owner }) => owner !== 'frontEnd')
    .map((thread) => ({ blocks: blocksOf(thread), slots: slotsOfThread(thread, threads) }))
  for (const { name, help, type } of families) {
    lines.push(`# HELP ${name} ${help}\n# TYPE ${name} ${type}`)
    for (const { blocks, slots } of values) {
      for (const block of blocks.get(name) ?? []) renderBlock(lines, block, slots)
    }
    for (const sample of samples) {
      if (sample.name === name) lines.push(`${name}${labelText(sample.labels ?? {})} ${numberText(sample.value)}`)
    }
  }
  return `${lines.join('\n')}\n`
}

/** Main's slots are the sums over all front ends. */
function slotsOfThread(thread: ThreadMetrics, threads: readonly ThreadMetrics[]): Float64Array {
  const slots = thread.reader.read().slice()
  if (thread.owner !== 'main') return slots
  for (const { owner, reader } of threads) {
    if (owner !== 'frontEnd') continue
    const others = reader.read()
    for (const name of metricNamesOf(owner)) {
      const [into, from] = [metricIndex('main', name), metricIndex(owner, name)]
      for (let slot = slotsOf(metricRows[name]) - 1; slot >= 0; slot--) slots[into + slot]! += others[from + slot]!
    }
  }
  return slots
}

/** The lines of one metric with one set of labels: where its slots begin, and the text before each value. */
interface Block {
  readonly first: number
  readonly isHistogram: boolean
  /** A histogram has one for each bucket, then one each for sum and count. */
  readonly heads: readonly string[]
}

/**
 * Cached by kind of thread and shard. No request is answered while a scrape is rendered, and the text before the values
 * is constant and most of the output. Measured for 80 KiB: 1.5 ms to rebuild it (3.3 the first time), and 0.15 with the
 * cache.
 */
const knownBlocks = new Map<string, ReadonlyMap<string, readonly Block[]>>()

function blocksOf(thread: ThreadMetrics): ReadonlyMap<string, readonly Block[]> {
  const key = `${thread.owner} ${thread.shard ?? ''}`
  let blocks = knownBlocks.get(key)
  if (blocks === undefined) {
    const counted = families.filter(({ owners }) => owners.includes(thread.owner))
    blocks = new Map(counted.map((family) => [family.name, blocksOfFamily(family, thread)]))
    knownBlocks.set(key, blocks)
  }
  return blocks
}

function blocksOfFamily({ name, source, ...row }: Family, thread: ThreadMetrics): Block[] {
  const own = threadLabels(row, thread)
  return (row.labelValues ?? [undefined]).map((value, index) => {
    const labels = value === undefined ? own : { [row.labels[0]!]: value, ...own }
    const isHistogram = row.type === 'histogram'
    const heads = isHistogram ? histogramHeads(name, row, labels) : [`${name}${labelText(labels)} `]
    return { first: metricIndex(thread.owner, source, index), isHistogram, heads }
  })
}

function histogramHeads(name: string, row: MetricRow, labels: Readonly<Record<string, string>>): string[] {
  const bounds = [...row.buckets!.map(String), '+Inf']
  const ofBuckets = bounds.map((bound) => `${name}_bucket${labelText({ ...labels, le: bound })} `)
  const text = labelText(labels)
  return [...ofBuckets, `${name}_sum${text} `, `${name}_count${text} `]
}

function renderBlock(lines: string[], { first, isHistogram, heads }: Block, slots: Float64Array): void {
  if (isHistogram) renderHistogram(lines, heads, first, slots)
  else lines.push(heads[0]! + numberText(slots[first]!))
}

/** Buckets are cumulative in the text, not in memory. A histogram without counts is left out. */
function renderHistogram(lines: string[], heads: readonly string[], first: number, slots: Float64Array): void {
  const bucketCount = heads.length - 2
  let total = 0
  for (let index = 0; index < bucketCount; index++) total += slots[first + index]!
  if (total === 0) return
  let count = 0
  for (let index = 0; index < bucketCount; index++) {
    count += slots[first + index]!
    lines.push(heads[index]! + numberText(count))
  }
  lines.push(heads[bucketCount]! + numberText(slots[first + bucketCount]!), heads[bucketCount + 1]! + numberText(total))
}

function threadLabels(row: MetricRow, { owner, shard }: ThreadMetrics): Record<string, string> {
  const labels: Record<string, string> = {}
  if (row.labels.includes('shard') && shard !== undefined) labels['shard'] = String(shard)
  if (row.labels.includes('thread')) labels['thread'] = shard === undefined ? owner : `${owner}-${shard}`
  return labels
}

const escaped = (value: string): string => value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')

function labelText(labels: Readonly<Record<string, string>>): string {
  const entries = Object.entries(labels)
  if (entries.length === 0) return ''
  return `{${entries.map(([name, value]) => `${name}="${escaped(value)}"`).join(',')}}`
}

function numberText(value: number): string {
  if (Number.isNaN(value)) return 'NaN'
  return Number.isFinite(value) ? String(value) : '+Inf'
}
