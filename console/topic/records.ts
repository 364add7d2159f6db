/**
 * Records as the topic pages keep them: truncated copies, in order, with a gap in place of skipped records.
 * Runs on: browsers. Touches: nothing.
 */
import type { ConsumedBatch, RecordHeader, RecordReader } from '#src/client/exports.js'

/** Only this much of a value is kept. The pane reads the record again if it needs the rest. */
export const keptBytes = 32 * 1024
const maxHeaders = 100

export interface Field {
  /** The first `keptBytes` at most. */
  readonly bytes: Uint8Array
  readonly sizeBytes: number
}

export interface ShownRecord {
  readonly kind: 'record'
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number
  /** Null if the record has none. */
  readonly key: Field | null
  readonly value: Field | null
  readonly headers: readonly { readonly name: string; readonly value: Field | null }[]
}

/** Offsets of one partition, from `startOffset` to below `endOffset`. */
export interface Span {
  readonly topic: string
  readonly partition: number
  readonly startOffset: number
  readonly endOffset: number
}

/** Records that are not shown. */
export interface Gap {
  readonly kind: 'gap'
  readonly count: number
  /** The records' offsets, one span per partition. */
  readonly spans: readonly Span[]
  /** Determines the gap's position among the records. */
  readonly timestampMs: number
  /** Why the records can't be shown, or undefined if there were simply too many. */
  readonly error: Error | undefined
}

export type Line = ShownRecord | Gap

export type Place = Pick<Span, 'topic' | 'partition'>

export function placeKey({ topic, partition }: Place): string {
  return `${partition} ${topic}`
}

/** The offsets that a line stands for. */
export function spansOf(line: Line): readonly Span[] {
  if (line.kind === 'gap') return line.spans
  const { topic, partition, offset } = line
  return [{ topic, partition, startOffset: offset, endOffset: offset + 1 }]
}

export function lengthOf(spans: readonly Span[]): number {
  return spans.reduce((sum, { startOffset, endOffset }) => sum + endOffset - startOffset, 0)
}

/** The records from `firstOffset` on and below `endOffset`, and a gap for those that can't be read. */
export function linesOf(batch: ConsumedBatch, firstOffset: number, endOffset: number, copy = shownRecord): Line[] {
  const lines: Line[] = []
  const { topic, partition } = batch
  let nextOffset = firstOffset
  try {
    batch.forEach((reader) => {
      if (reader.offset < firstOffset || reader.offset >= endOffset) return
      lines.push(copy(topic, partition, reader))
      nextOffset = reader.offset + 1
    })
  } catch (error) {
    // The cause says why. The error around it adds the offsets, which the gap doesn't need.
    const { cause } = error as Error
    lines.push({
      kind: 'gap',
      count: endOffset - nextOffset,
      spans: [{ topic, partition, startOffset: nextOffset, endOffset }],
      timestampMs: batch.maxTimestampMs,
      error: cause instanceof Error ? cause : (error as Error),
    })
  }
  return lines
}

export function shownRecord(topic: string, partition: number, reader: RecordReader): ShownRecord {
  const { offset, timestamp, key, value, headerCount } = reader
  const headers = headerCount === 0 ? [] : reader.headers.slice(0, maxHeaders).map(shownHeader)
  const fields = { key: kept(key), value: kept(value), headers }
  return { kind: 'record', topic, partition, offset, timestampMs: timestamp, ...fields }
}

/** Whether `shownRecord` may have left something out. */
export function isShortened({ key, value, headers }: ShownRecord): boolean {
  const fields = [key, value, ...headers.map((header) => header.value)]
  return headers.length >= maxHeaders || fields.some((field) => field !== null && field.sizeBytes > keptBytes)
}

/** Like `shownRecord`, but it leaves nothing out. */
export function wholeRecord(topic: string, partition: number, reader: RecordReader): ShownRecord {
  const whole = (bytes: Uint8Array | null) => kept(bytes, Number.POSITIVE_INFINITY)
  const headers = reader.headers.map(({ key, value }) => ({ name: key, value: whole(value) }))
  return { ...shownRecord(topic, partition, reader), key: whole(reader.key), value: whole(reader.value), headers }
}

function shownHeader({ key, value }: RecordHeader): ShownRecord['headers'][number] {
  return { name: key, value: kept(value) }
}

/** Copy the bytes, because a view would keep the whole delivery in memory. */
function kept(bytes: Uint8Array | null, maxBytes = keptBytes): Field | null {
  return bytes === null ? null : { bytes: bytes.slice(0, maxBytes), sizeBytes: bytes.length }
}

/** How much memory a line takes, roughly. */
export function memoryOf(line: Line): number {
  if (line.kind === 'gap') return 200
  const { key, value, headers } = line
  const ofHeaders = headers.reduce((sum, header) => sum + 100 + (header.value?.bytes.length ?? 0), 0)
  return 400 + (key?.bytes.length ?? 0) + (value?.bytes.length ?? 0) + ofHeaders
}

/** A line with its sort time, which is adjusted never to contradict the order of its partition. */
export interface TimedLine {
  readonly line: Line
  readonly key: string
  readonly atMs: number
  readonly index: number
}

/** Sorts by time, then by partition. The lines of one partition keep their arrival order. */
export function inOrder(a: TimedLine, b: TimedLine): number {
  return a.atMs - b.atMs || (a.key === b.key ? a.index - b.index : a.key < b.key ? -1 : 1)
}

/** Sorts lines by time. Each partition's lines must be in order, and stay so regardless of their timestamps. */
export function inTimeOrder(lines: readonly Line[]): Line[] {
  const latest = new Map<string, number>()
  const timed = lines.map((line, index): TimedLine => {
    const key = placeKey(spansOf(line)[0]!)
    const atMs = Math.max(latest.get(key) ?? Number.NEGATIVE_INFINITY, line.timestampMs)
    latest.set(key, atMs)
    return { line, key, atMs, index }
  })
  return merged(timed.sort(inOrder).map(({ line }) => line))
}

/** Merges adjacent gaps that have the same cause. */
export function merged(lines: readonly Line[]): Line[] {
  const result: Line[] = []
  for (const line of lines) {
    const last = result.at(-1)
    if (line.kind === 'gap' && last?.kind === 'gap' && last.error?.message === line.error?.message) {
      const { count, spans } = line
      result[result.length - 1] = { ...last, count: last.count + count, spans: joined([...last.spans, ...spans]) }
    } else result.push(line)
  }
  return result
}

/** Joins the spans into one per partition, from the first offset to the last. */
export function joined(spans: readonly Span[]): Span[] {
  const byPlace = new Map<string, Span>()
  for (const span of spans) {
    const key = placeKey(span)
    const known = byPlace.get(key)
    const startOffset = Math.min(known?.startOffset ?? span.startOffset, span.startOffset)
    const endOffset = Math.max(known?.endOffset ?? span.endOffset, span.endOffset)
    byPlace.set(key, { topic: span.topic, partition: span.partition, startOffset, endOffset })
  }
  return [...byPlace.values()]
}
