/**
 * Metrics as Prometheus text (exposition format 0.0.4).
 * Runs on: main, when it is asked. Touches: the readers that it is given.
 */
import { ByteWriter } from '../../base/bytes/byte-writer.js'
import { encodeUtf8 } from '../../base/bytes/utf8.js'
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

interface Family extends MetricRow {
  readonly name: MetricName
}

// The table's keys are the names of its metrics.
const families = (Object.keys(metricRows) as MetricName[]).map((name): Family => ({ ...metricRows[name], name }))

/** The text is built outside the heap, because a garbage collection during a scrape would have to copy every line. */
const output = new ByteWriter()
const newline = 10
let helpLines: readonly Uint8Array[] | undefined

/** Returns UTF-8. */
export function renderPrometheus(threads: readonly ThreadMetrics[], samples: readonly ScrapedSample[]): Uint8Array {
  helpLines ??= families.map(({ name, help, type }) => encodeUtf8(`# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`))
  const sampleLines = linesByName(samples)
  const values = threads
    .filter(({ owner }) => owner !== 'frontEnd')
    .map((thread) => ({ blocks: blocksOf(thread), slots: slotsOfThread(thread, threads) }))
  output.reset()
  families.forEach(({ name }, index) => {
    output.raw(helpLines![index]!)
    for (const { blocks, slots } of values) blocks.get(name)?.forEach((block) => renderBlock(block, slots))
    const lines = sampleLines.get(name)
    if (lines !== undefined) output.raw(encodeUtf8(lines))
  })
  return output.written().slice()
}

function linesByName(samples: readonly ScrapedSample[]): Map<string, string> {
  const lines = new Map<string, string>()
  for (const { name, labels = {}, value } of samples) {
    lines.set(name, `${lines.get(name) ?? ''}${name}${labelText(labels)} ${numberText(value)}\n`)
  }
  return lines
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
  readonly heads: readonly Uint8Array[]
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

function blocksOfFamily({ name, ...row }: Family, thread: ThreadMetrics): Block[] {
  const own = threadLabels(row, thread)
  return (row.labelValues ?? [undefined]).map((value, index) => {
    const labels = value === undefined ? own : { [row.labels[0]!]: value, ...own }
    const isHistogram = row.type === 'histogram'
    const heads = isHistogram ? histogramHeads(name, row, labels) : [`${name}${labelText(labels)} `]
    return { first: metricIndex(thread.owner, name, index), isHistogram, heads: heads.map(encodeUtf8) }
  })
}

function histogramHeads(name: string, row: MetricRow, labels: Readonly<Record<string, string>>): string[] {
  const bounds = [...row.buckets!.map(String), '+Inf']
  const ofBuckets = bounds.map((bound) => `${name}_bucket${labelText({ ...labels, le: bound })} `)
  const text = labelText(labels)
  return [...ofBuckets, `${name}_sum${text} `, `${name}_count${text} `]
}

function renderBlock({ first, isHistogram, heads }: Block, slots: Float64Array): void {
  if (isHistogram) renderHistogram(heads, first, slots)
  else renderLine(heads[0]!, slots[first]!)
}

/** Buckets are cumulative in the text, not in memory. A histogram without counts is left out. */
function renderHistogram(heads: readonly Uint8Array[], first: number, slots: Float64Array): void {
  const bucketCount = heads.length - 2
  let total = 0
  for (let index = 0; index < bucketCount; index++) total += slots[first + index]!
  if (total === 0) return
  let count = 0
  for (let index = 0; index < bucketCount; index++) {
    count += slots[first + index]!
    renderLine(heads[index]!, count)
  }
  renderLine(heads[bucketCount]!, slots[first + bucketCount]!)
  renderLine(heads[bucketCount + 1]!, total)
}

function renderLine(head: Uint8Array, value: number): void {
  const text = numberText(value)
  output.raw(head)
  for (let index = 0; index < text.length; index++) output.u8(text.charCodeAt(index))
  output.u8(newline)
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
  if (value === 0) return '0'
  if (Number.isNaN(value)) return 'NaN'
  // `String` gives the same text, but V8 caches it, so the next two garbage collections would have to copy every value.
  return Number.isFinite(value) ? JSON.stringify(value) : '+Inf'
}
