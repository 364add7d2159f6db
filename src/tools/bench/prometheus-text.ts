/**
 * Parses a broker's GET /metrics response for look-up by name. Metrics that a release doesn't expose are absent.
 * Runs on: main. Touches: nothing.
 */
import { type Histogram, noHistogram } from '#core/threads/metrics/histogram.js'

export interface Sample {
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

const linePattern = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)/
const labelPattern = /(\w+)="((?:[^"\\]|\\.)*)"/g

export class BrokerMetrics {
  private readonly samples = new Map<string, Sample[]>()

  /**
   * `wanted` lists the sample names to keep (for a histogram: NAME_bucket, NAME_sum, NAME_count). By default all are
   * kept.
   */
  constructor(text: string, wanted?: ReadonlySet<string>) {
    for (const line of (wanted === undefined ? text : linesOf(text, wanted)).split('\n')) {
      const parts = line.startsWith('#') ? null : linePattern.exec(line)
      if (parts === null) continue
      const labels = Object.fromEntries(
        Array.from((parts[2] ?? '').matchAll(labelPattern), ([, name, text]) => [name, text]),
      )
      const sample = { labels, value: valueOf(parts[3]!) }
      const known = this.samples.get(parts[1]!)
      if (known === undefined) this.samples.set(parts[1]!, [sample])
      else known.push(sample)
    }
  }

  all(name: string): readonly Sample[] {
    return this.samples.get(name) ?? []
  }

  /** Sums over all labels. Returns undefined if the metric is not exposed. */
  sum(name: string): number | undefined {
    const samples = this.samples.get(name)
    return samples?.reduce((sum, { value }) => sum + value, 0)
  }

  /** Merges the series that `isWanted` accepts. The result is empty if the metric is not exposed. */
  histogram(name: string, isWanted: (labels: Sample['labels']) => boolean = () => true): Histogram {
    const atMost = new Map<number, number>()
    for (const { labels, value } of this.all(`${name}_bucket`)) {
      const le = valueOf(labels['le'] ?? '')
      if (isWanted(labels)) atMost.set(le, (atMost.get(le) ?? 0) + value)
    }
    if (atMost.size === 0) return noHistogram
    const buckets = [...atMost].sort(([one], [other]) => one - other)
    const sums = this.all(`${name}_sum`).filter(({ labels }) => isWanted(labels))
    return {
      bounds: buckets.slice(0, -1).map(([le]) => le),
      counts: buckets.map(([, count], index) => count - (buckets[index - 1]?.[1] ?? 0)),
      sum: sums.reduce((sum, { value }) => sum + value, 0),
    }
  }
}

/** Extracts the lines of the wanted samples without parsing every line. Samples with the same name are contiguous. */
function linesOf(text: string, wanted: ReadonlySet<string>): string {
  let lines = ''
  for (const name of wanted) {
    for (const head of [`${name}{`, `${name} `]) {
      const start = text.startsWith(head) ? 0 : text.indexOf(`\n${head}`) + 1
      let end = start
      while (text.startsWith(head, end)) end = text.indexOf('\n', end) + 1 || text.length
      lines += `${text.slice(start, end)}\n`
    }
  }
  return lines
}

function valueOf(text: string): number {
  if (text === '+Inf') return Number.POSITIVE_INFINITY
  return text === '-Inf' ? Number.NEGATIVE_INFINITY : Number(text)
}
