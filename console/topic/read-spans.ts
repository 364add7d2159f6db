/**
 * Reads bounded ranges of partitions: older records, skipped records, and the ranges that a search scans.
 * Runs on: browsers. Touches: the broker.
 */
import type { Client, ConsumedBatch } from '#src/client/exports.js'
import {
  inOrder,
  inTimeOrder,
  lengthOf,
  type Line,
  linesOf,
  merged,
  type Place,
  placeKey,
  type ShownRecord,
  type Span,
  spansOf,
  type TimedLine,
  wholeRecord,
} from './records.js'

/** What was read of some spans, and what is left of them. */
export interface ReadLines {
  readonly lines: Line[]
  readonly rest: readonly Span[]
}

const checkMs = 50
const minBytes = 16 * 1024
const maxBytes = 1024 * 1024
/** Records are rarely larger. If they are, the consumer asks the broker for more. */
const recordBytes = 512

/** Returns how much the broker may send ahead for each partition. Anything beyond the spans is wasted. */
function creditOf(spans: readonly Span[], isFiltered: boolean): number {
  const share = Math.floor(maxBytes / spans.length)
  const wanted = isFiltered ? share : Math.min(share, Math.ceil(lengthOf(spans) / spans.length) * recordBytes)
  return Math.max(minBytes, wanted)
}

/** The topics whose records the open page shows decoded. topic.tsx decides that before anything is read. */
export const decodedTopics = new Set<string>()

interface ReadOptions {
  readonly filter?: string | undefined
  /** Leaves records that name a schema as they are stored. */
  readonly isStored?: boolean
  /** Keeps every byte and header. */
  readonly isWhole?: boolean
  readonly signal: AbortSignal
  /** Reading a span stops once it has more lines than this. */
  readonly maxLines?: number
  /** Called periodically with the number of offsets passed so far. */
  progress?(passed: number): void
}

function byTopic(spans: readonly Span[]): Span[][] {
  const topics = new Map<string, Span[]>()
  for (const span of spans) {
    const known = topics.get(span.topic)
    if (known === undefined) topics.set(span.topic, [span])
    else known.push(span)
  }
  return [...topics.values()]
}

/** Calls `take` for each batch that overlaps a span, in order, until it returns false. */
async function readTopic(
  client: Client,
  spans: readonly Span[],
  { filter, isStored, signal, progress }: ReadOptions,
  take: (batch: ConsumedBatch, span: Span) => boolean,
): Promise<void> {
  const open = new Map(spans.map((span) => [span.partition, span]))
  const consumer = client.consumer({
    topic: spans[0]!.topic,
    partitions: [...open.keys()],
    from: { offsets: Object.fromEntries(spans.map(({ partition, startOffset }) => [partition, startOffset])) },
    filter,
    decode: !isStored && decodedTopics.has(spans[0]!.topic),
    untilEnd: true,
    // Retention may have deleted the first records in the meantime.
    whenOutOfRange: 'earliest',
    creditBytes: creditOf(spans, filter !== undefined),
    signal,
  })
  const finish = (partition: number) => {
    open.delete(partition)
    if (open.size === 0) void consumer.close()
    else if (filter === undefined) consumer.pause([partition])
    // Otherwise the broker would keep searching for matches that aren't needed.
    else consumer.seek(partition, 'latest').catch(() => {})
  }
  const check = () => {
    for (const { partition, endOffset } of open.values()) {
      if (consumer.position(partition) >= endOffset) finish(partition)
    }
    const left = Array.from(open.values(), (span) => {
      const startOffset = Math.max(span.startOffset, consumer.position(span.partition))
      return { ...span, startOffset: Math.min(startOffset, span.endOffset) }
    })
    progress?.(lengthOf(spans) - lengthOf(left))
  }
  // Poll the position, because no batch arrives for deleted or non-matching records.
  const checking = setInterval(check, checkMs)
  try {
    for await (const batch of consumer) {
      const span = open.get(batch.partition)
      if (span === undefined) continue
      const wantsMore = batch.baseOffset < span.endOffset && take(batch, span)
      if (!wantsMore || batch.nextOffset >= span.endOffset) finish(batch.partition)
    }
  } finally {
    clearInterval(checking)
  }
}

async function linesBySpan(client: Client, spans: readonly Span[], options: ReadOptions): Promise<Map<string, Line[]>> {
  const lists = new Map<string, Line[]>(spans.map((span) => [placeKey(span), []]))
  await Promise.all(
    byTopic(spans).map((ofTopic) =>
      readTopic(client, ofTopic, options, (batch, span) => {
        const startOffset = Math.max(batch.baseOffset, span.startOffset)
        const endOffset = Math.min(batch.nextOffset, span.endOffset)
        const lines = linesOf(batch, startOffset, endOffset, options.isWhole ? wholeRecord : undefined)
        return lists.get(placeKey(span))!.push(...lines) <= (options.maxLines ?? Number.POSITIVE_INFINITY)
      }),
    ),
  )
  return lists
}

/** Everything in the spans that matches. */
export async function readMatches(client: Client, spans: readonly Span[], options: ReadOptions): Promise<Line[]> {
  const lists = await linesBySpan(client, spans, options)
  return inTimeOrder([...lists.values()].flat())
}

/** Returns undefined if the record is gone or can't be read. */
export async function readRecord(
  client: Client,
  { topic, partition, offset }: Place & { readonly offset: number },
  options: ReadOptions,
): Promise<ShownRecord | undefined> {
  const [line] = await readMatches(client, [{ topic, partition, startOffset: offset, endOffset: offset + 1 }], options)
  return line?.kind === 'record' ? line : undefined
}

/**
 * Reads up to `count` records, in order, from the ends (`newest`) or the starts (`oldest`) of the spans. Returns fewer
 * if the order of the next ones is not known yet.
 */
export async function readSpans(
  client: Client,
  spans: readonly Span[],
  count: number,
  side: 'newest' | 'oldest',
  signal: AbortSignal,
): Promise<ReadLines> {
  const isNewest = side === 'newest'
  const most = Math.min(count, Math.ceil((1.5 * count) / spans.length) + 8)
  const { parts, lists } = await readEdges(client, spans, most, isNewest, signal)
  const timed: TimedLine[] = []
  /** Beyond this time, a partition may have records that were not read. */
  let limitMs = isNewest ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY
  for (const [index, part] of parts.entries()) {
    const own = timedLines(lists.get(placeKey(part))!, isNewest)
    timed.push(...own)
    const span = spans[index]!
    if (isNewest && part.startOffset > span.startOffset) limitMs = Math.max(limitMs, own[0]?.atMs ?? limitMs)
    if (!isNewest && part.endOffset < span.endOffset) limitMs = Math.min(limitMs, own.at(-1)?.atMs ?? limitMs)
  }
  const known = timed.filter(({ atMs }) => (isNewest ? atMs >= limitMs : atMs <= limitMs)).sort(inOrder)
  const taken = isNewest ? known.slice(-count) : known.slice(0, count)
  return { lines: merged(taken.map(({ line }) => line)), rest: restOf(spans, parts, timed, taken, isNewest) }
}

/** Returns the part of a span that is at least `from` and less than `to` offsets away from one of its ends. */
function partOf(span: Span, from: number, to: number, isNewest: boolean): Span {
  const { startOffset, endOffset } = span
  return isNewest
    ? { ...span, startOffset: Math.max(startOffset, endOffset - to), endOffset: endOffset - from }
    : { ...span, startOffset: startOffset + from, endOffset: Math.min(endOffset, startOffset + to) }
}

/**
 * Reads about `count` records from one end of each span. Compaction can leave millions of offsets without a record, so
 * the window grows while it finds too few, and shrinks once it has found too many.
 */
async function readEdges(
  client: Client,
  spans: readonly Span[],
  count: number,
  isNewest: boolean,
  signal: AbortSignal,
) {
  const lists = new Map<string, Line[]>(spans.map((span) => [placeKey(span), []]))
  const edges = spans.map((span) => ({ span, depth: 0, width: count, growth: 8, found: 0 }))
  const maxLines = 4 * count
  for (let open = edges; open.length > 0;) {
    const windows = open.map(({ span, depth, width }) => partOf(span, depth, depth + width, isNewest))
    const read = await linesBySpan(client, windows, { signal, maxLines })
    for (const edge of open) {
      const lines = read.get(placeKey(edge.span))!
      if (lines.length > maxLines) edge.growth = 0.5
      else {
        lists.get(placeKey(edge.span))![isNewest ? 'unshift' : 'push'](...lines)
        edge.depth += edge.width
        edge.found += lengthOf(lines.flatMap(spansOf))
      }
      edge.width = Math.max(count, Math.ceil(edge.width * edge.growth))
    }
    open = open.filter(({ span, depth, found }) => !signal.aborted && found < count && depth < lengthOf([span]))
  }
  return { lists, parts: edges.map(({ span, depth }) => partOf(span, 0, depth, isNewest)) }
}

/** Makes the times monotonic within the partition, so that a time limit splits it in two. */
function timedLines(lines: readonly Line[], isNewest: boolean): TimedLine[] {
  const key = lines.length === 0 ? '' : placeKey(spansOf(lines[0]!)[0]!)
  const times = lines.map(({ timestampMs }) => timestampMs)
  if (isNewest)
    for (let index = times.length - 2; index >= 0; index--) times[index] = Math.min(times[index]!, times[index + 1]!)
  else for (let index = 1; index < times.length; index++) times[index] = Math.max(times[index]!, times[index - 1]!)
  return lines.map((line, index) => ({ line, key, atMs: times[index]!, index }))
}

function restOf(
  spans: readonly Span[],
  parts: readonly Span[],
  read: readonly TimedLine[],
  taken: readonly TimedLine[],
  isNewest: boolean,
): Span[] {
  const readCounts = countByKey(read)
  const edges = new Map<string, number>()
  for (const { key, line } of taken) {
    const [span] = spansOf(line)
    const edge = isNewest ? span!.startOffset : span!.endOffset
    const known = edges.get(key) ?? edge
    edges.set(key, isNewest ? Math.min(known, edge) : Math.max(known, edge))
  }
  const rest = spans.map((span, index): Span => {
    const key = placeKey(span)
    const part = parts[index]!
    // A part without records is done. A part whose records were not taken remains in full.
    const isDone = !readCounts.has(key)
    if (isNewest) {
      const endOffset = edges.get(key) ?? (isDone ? part.startOffset : part.endOffset)
      return { ...span, endOffset }
    }
    return { ...span, startOffset: edges.get(key) ?? (isDone ? part.endOffset : part.startOffset) }
  })
  return rest.filter(({ startOffset, endOffset }) => startOffset < endOffset)
}

function countByKey(lines: readonly TimedLine[]): Set<string> {
  return new Set(lines.map(({ key }) => key))
}
