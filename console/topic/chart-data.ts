/**
 * Reads the numeric fields of records for a chart: all records, or a sample from each time slot if there are too many.
 * Runs on: browsers. Touches: the broker.
 */
import type { Client } from '#src/client/exports.js'
import { fieldsOf } from './columns.js'
import { readMatches } from './read-spans.js'
import { lengthOf, type Line, placeKey, type Span } from './records.js'
import { startOffsetsOf } from './start-offsets.js'

export interface Dot {
  readonly timeMs: number
  /** Keyed by field name. */
  readonly numbers: Readonly<Record<string, number>>
}

/** A chart reads every record up to this count, unless they are large. */
const maxWhole = 50_000
const maxWholeBytes = 32 * 1024 * 1024
/** Records are read this many at a time, so that the page can draw in between. */
const partLength = 5000
/** With more records than that, each time slot is sampled. */
const slotCount = 60
const slotRecords = 40
const slotPartitions = 8
const slotsAtOnce = 8
/** Limits for the records that arrived since the last read. */
const minNew = 10
const maxNew = 5000
/** The share of the dots that is kept when there are too many. */
const thinnedTo = 1 / 8

type Take = (lines: readonly Line[]) => void

function dotsOf(lines: readonly Line[]): Dot[] {
  const dots: Dot[] = []
  for (const line of lines) {
    if (line.kind === 'gap') continue
    const numbers: Record<string, number> = Object.create(null) as Record<string, number>
    let hasNumbers = false
    for (const { name, kind, text } of fieldsOf(line)?.values() ?? []) {
      if (kind !== 'number') continue
      numbers[name] = Number(text)
      hasNumbers = true
    }
    if (hasNumbers) dots.push({ timeMs: line.timestampMs, numbers })
  }
  return dots
}

const isFilled = ({ startOffset, endOffset }: Span) => startOffset < endOffset

async function readAll(client: Client, spans: readonly Span[], signal: AbortSignal, take: Take): Promise<void> {
  for (let rest = spans.filter(isFilled); rest.length > 0;) {
    const share = Math.min(1, partLength / lengthOf(rest))
    const part = rest.map((span) => ({ ...span, endOffset: span.startOffset + Math.ceil(lengthOf([span]) * share) }))
    take(await readMatches(client, part, { signal }))
    rest = rest.map((span, index) => ({ ...span, startOffset: part[index]!.endOffset })).filter(isFilled)
  }
}

/** Picks about `count` records from the spans, at a different position in each partition so that their times differ. */
export function someOf(spans: readonly Span[], count: number, turn = 0): Span[] {
  const filled = spans.filter(isFilled)
  const used = Math.min(filled.length, slotPartitions)
  const chosen = Array.from({ length: used }, (_, index) => filled[(turn * used + index) % filled.length]!)
  const share = Math.min(1, count / lengthOf(chosen))
  return chosen.map((span, index) => {
    const length = lengthOf([span])
    const taken = Math.ceil(length * share)
    const startOffset = span.startOffset + Math.floor(((length - taken) * (index + 0.5)) / used)
    return { ...span, startOffset, endOffset: startOffset + taken }
  })
}

/** Splits the spans at the given times, in order. */
async function slotsOf(client: Client, spans: readonly Span[], timesMs: readonly number[], signal: AbortSignal) {
  const slots: Span[][] = []
  let rest = spans
  for (let at = 0; at < timesMs.length; at += slotsAtOnce) {
    const some = timesMs.slice(at, at + slotsAtOnce)
    const cuts = await Promise.all(
      some.map((timestampMs) => startOffsetsOf(client, spans, { kind: 'time', timestampMs }, signal)),
    )
    for (const cut of cuts) {
      // Timestamps within a partition may be out of order.
      const ends = rest.map((span) => Math.max(span.startOffset, cut.get(placeKey(span)) ?? span.endOffset))
      slots.push(rest.map((span, index) => ({ ...span, endOffset: ends[index]! })))
      rest = rest.map((span, index) => ({ ...span, startOffset: ends[index]! }))
    }
  }
  return [...slots, rest]
}

/** How many records one call of `more` found, and how many of them it read. */
interface Share {
  readonly untilMs: number
  readonly records: number
  readonly read: number
}

/** The dots of the last `spanMs`, kept up to date by `more`. */
export class ChartData {
  dots: readonly Dot[] = []
  private readonly client: Client
  private readonly topic: string
  private readonly spanMs: number
  private shares: readonly Share[] = []
  private ends = new Map<string, number>()
  private readMs = 0

  constructor(client: Client, topic: string, spanMs: number) {
    this.client = client
    this.topic = topic
    this.spanMs = spanMs
  }

  /** The number of records per record read, or 1 if all were read. */
  get recordsPerDot(): number {
    const sum = (of: (share: Share) => number) => this.shares.reduce((total, share) => total + of(share), 0)
    return (
      sum(({ records }) => records) /
      Math.max(
        1,
        sum(({ read }) => read),
      )
    )
  }

  async more(signal: AbortSignal): Promise<void> {
    const { client, topic, spanMs } = this
    const isFirst = this.ends.size === 0
    const { partitions } = await client.admin().describeTopic(topic, { signal })
    const whole = partitions.map(({ partition, logStartOffset, highWatermark }): Span => {
      return { topic, partition, startOffset: logStartOffset, endOffset: highWatermark }
    })
    const untilMs = Date.now()
    const startMs = untilMs - spanMs
    const place = { kind: 'time', timestampMs: startMs } as const
    const starts = isFirst ? await startOffsetsOf(client, whole, place, signal) : this.ends
    const spans = whole
      .map((span) => ({ ...span, startOffset: Math.max(span.startOffset, starts.get(placeKey(span)) ?? 0) }))
      .filter(isFilled)
    const records = lengthOf(spans)
    const dots: Dot[] = []
    let read = 0
    const take = (lines: readonly Line[]) => {
      dots.push(...dotsOf(lines))
      read += lines.length
    }
    const recordBytes = partitions.reduce((sum, one) => sum + one.sizeBytes, 0) / Math.max(1, lengthOf(whole))
    const maxRead = isFirst ? maxWhole : this.recordsPerDot > 1 ? minNew : maxNew
    const isWhole = records <= minNew || (records <= maxRead && records * recordBytes <= maxWholeBytes)
    if (isWhole) await readAll(client, spans, signal, take)
    else await this.readSome(spans, isFirst ? startMs : this.readMs, untilMs, signal, take)
    this.ends = new Map(whole.map((span) => [placeKey(span), span.endOffset]))
    this.readMs = untilMs
    // Offsets without a record count as read too.
    this.shares = [...this.shares, { untilMs, records, read: isWhole ? records : Math.min(read, records) }].filter(
      (share) => share.records > 0 && share.untilMs > startMs,
    )
    this.dots = [...this.dots, ...dots].filter((dot) => dot.timeMs >= startMs)
    if (this.dots.length > maxWhole) this.thin()
  }

  /** Reads the same number of records for each time slot, so that the chart has gaps only where the topic does. */
  private async readSome(spans: readonly Span[], fromMs: number, toMs: number, signal: AbortSignal, take: Take) {
    const slotMs = this.spanMs / slotCount
    const count = Math.min(slotCount, Math.max(1, Math.round((toMs - fromMs) / slotMs)))
    const stepMs = (toMs - fromMs) / count
    const each = Math.max(minNew, Math.ceil((slotRecords * stepMs) / slotMs))
    const timesMs = Array.from({ length: count - 1 }, (_, index) => Math.round(fromMs + (index + 1) * stepMs))
    const parts = (await slotsOf(this.client, spans, timesMs, signal))
      .map((slot, index) => someOf(slot, each, index))
      .filter((part) => part.length > 0)
    for (let at = 0; at < parts.length; at += slotsAtOnce) {
      const some = parts.slice(at, at + slotsAtOnce)
      for (const lines of await Promise.all(some.map((part) => readMatches(this.client, part, { signal })))) take(lines)
    }
  }

  private thin(): void {
    this.dots = this.dots.filter((_, index) => index % (1 / thinnedTo) === 0)
    this.shares = this.shares.map((share) => ({ ...share, read: share.read * thinnedTo }))
  }
}

/** Names of the fields that most dots have, the most telling first. */
export function fieldNames(dots: readonly Dot[]): string[] {
  const counts = new Map<string, number>()
  for (const { numbers } of dots) for (const name of Object.keys(numbers)) counts.set(name, (counts.get(name) ?? 0) + 1)
  return Array.from(counts.keys()).filter((name) => 10 * counts.get(name)! >= dots.length)
}

/** Guesses the field that the user wants to chart: one that goes up and down, not an id or a counter. */
export function likelyField(dots: readonly Dot[], names: readonly string[]): string | undefined {
  return (
    names.find((name) => !isCounter(dots, name) && dots.some(({ numbers }) => !Number.isInteger(numbers[name] ?? 0))) ??
    names.find((name) => !isCounter(dots, name)) ??
    names[0]
  )
}

const timeParts = 8

/** Whether the field's median rises from each time slot to the next. */
function isCounter(dots: readonly Dot[], name: string): boolean {
  const ordered = dots.filter(({ numbers }) => name in numbers).sort((a, b) => a.timeMs - b.timeMs)
  const length = Math.ceil(ordered.length / timeParts)
  const medians: number[] = []
  for (let start = 0; start < ordered.length; start += length) {
    const values = ordered.slice(start, start + length).map(({ numbers }) => numbers[name]!)
    medians.push(values.sort((a, b) => a - b)[values.length >> 1]!)
  }
  return medians.length > 3 && medians.every((value, index) => index === 0 || value > medians[index - 1]!)
}

export interface ChartScale {
  readonly low: number
  readonly high: number
}

/**
 * Returns round bounds for four equal steps. The scale starts at 0 unless the values are far from it, and ignores a few
 * high outliers.
 */
export function scaleOf(sorted: readonly number[]): ChartScale {
  const at = (share: number) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0
  const top = at(0.96)
  const bottom = at(0.02)
  const isLevel = bottom > 0.6 * top && top > 0
  const low = bottom < 0 || isLevel ? bottom : 0
  const step = roundUp(((top - low) * 1.15) / 4 || Math.abs(top) / 4 || 0.25)
  const start = Math.floor(low / step) * step
  return { low: start, high: start + 4 * step }
}

function roundUp(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value))
  return ([1, 1.5, 2, 2.5, 3, 4, 5, 10].find((factor) => factor * unit >= value * 0.999) ?? 10) * unit
}
