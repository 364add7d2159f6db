/**
 * One page of a topic's records, forward or backward. Partitions are merged by timestamp, and each keeps its order.
 * Runs on: front-end threads. Touches: the shards through FrontEndServices.
 *
 * A page takes an unbroken stretch of each partition, so paging never skips or repeats a record. Partitions are read
 * one after another and merged at once: however many there are, a request holds about two pages.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Call } from '../call.js'
import type { RecordText } from '../record-formats.js'
import { offsetsOf, type Place } from './partition-ranges.js'
import { scan } from './scan.js'
import { type ReadOptions, TopicTail } from './topic-tail.js'

export interface PageRequest extends ReadOptions {
  readonly topic: TopicImage
  readonly direction: 'forward' | 'backward'
  readonly limit: number
  readonly isBare?: boolean
}

export interface Page {
  /** Oldest first, in both directions. */
  readonly records: readonly RecordText[]
  /** Where the next page in the same direction starts. */
  readonly reached: Record<number, number>
}

/** One partition's records for the page, nearest first, and how far it was read to find them. */
interface Stretch {
  readonly records: RecordText[]
  readonly reached: number
}

/** A backward read looks at a window of offsets, and then at ever larger ones before it. */
const firstWindow = 32
const largestWindow = 128 * 1024

/** From this many texts that would be made in vain, it is cheaper to find the page's records first, and read twice. */
const plannedFromRecords = 400

export async function readPage(call: Call, request: PageRequest, places: readonly Place[]): Promise<Page> {
  const chosen = busiest(places, request)
  if (chosen.length === 0 && request.filter !== undefined) await checkFilter(call, request, places[0]!)
  const isPlanned = request.filter === undefined && (chosen.length - 1) * request.limit >= plannedFromRecords
  const plan = isPlanned ? await planOf(call, { ...request, isBare: true }, chosen) : undefined
  const shares = plan && sharesOf(plan)
  const wanted = chosen.filter(({ partition }) => shares?.has(partition) ?? true)
  const { records, reached } = await collect(call, request, wanted, (partition) => shares?.get(partition)!.length)
  // The plan has passed what holds no records in the other partitions.
  const passed = Object.entries(plan?.reached ?? {}).filter(([partition]) => !shares!.has(Number(partition)))
  if (request.filter === undefined) countAsRead(call, request.topic, records)
  return {
    records: request.direction === 'forward' ? records : records.toReversed(),
    reached: { ...offsetsOf(places), ...Object.fromEntries(passed), ...reached },
  }
}

/** Partitions usually share a page evenly, so it first looks at only twice an even share of each. */
async function planOf(call: Call, request: PageRequest, places: readonly Place[]): Promise<Page> {
  const few = Math.ceil((2 * request.limit) / places.length)
  const plan = await collect(call, request, places, () => few)
  const mayLackSome =
    few < request.limit &&
    sharesOf(plan)
      .values()
      .some(({ length }) => length >= few)
  return mayLackSome ? collect(call, request, places) : plan
}

function sharesOf({ records }: Page): Map<number, RecordText[]> {
  return Map.groupBy(records, ({ partition }) => partition)
}

/** Returns the nearest records first, and how far it got in the partitions that it had time for. */
async function collect(
  call: Call,
  request: PageRequest,
  places: readonly Place[],
  limitOf?: (partition: number) => number | undefined,
): Promise<Page> {
  const { loop } = call.services.context
  const isForward = request.direction === 'forward'
  let dueMs: number | undefined
  // The time counts from the end of the first step, which may have waited for the filters' thread to start.
  const isLate = (): boolean => loop.nowMs() >= (dueMs ??= loop.nowMs() + fixedLimits.httpPageMs)
  const reached: Page['reached'] = {}
  let records: RecordText[] = []
  for (const place of places) {
    const own = { ...request, limit: limitOf?.(place.partition) ?? request.limit }
    const stretch = await (isForward ? readForward : readBackward)(call, own, place, isLate)
    reached[place.partition] = stretch.reached
    records = merged(records, stretch.records, isForward ? 1 : -1)
    for (const { partition, offset, nextOffset } of records.splice(fittingCount(records, request.limit))) {
      reached[partition] = isForward ? Math.min(reached[partition]!, offset) : Math.max(reached[partition]!, nextOffset)
    }
    if (isLate()) break
  }
  return { records, reached }
}

/** A wrong filter is refused even when there is nothing to read. */
async function checkFilter(call: Call, request: PageRequest, { partition, endOffset }: Place): Promise<void> {
  const tail = new TopicTail(call, request.topic, request)
  await tail.open({ [partition]: endOffset }).finally(() => tail.close())
}

function busiest(places: readonly Place[], { direction }: PageRequest): Place[] {
  const left = ({ offset, startOffset, endOffset }: Place): number =>
    direction === 'forward' ? endOffset - offset : offset - startOffset
  const waiting = places.filter((place) => left(place) > 0)
  if (waiting.length <= fixedLimits.httpPagePartitions) return direction === 'forward' ? waiting : waiting.reverse()
  return waiting.sort((one, other) => left(other) - left(one)).slice(0, fixedLimits.httpPagePartitions)
}

async function readForward(call: Call, request: PageRequest, place: Place, isLate: () => boolean): Promise<Stretch> {
  const { partition, offset, endOffset } = place
  const records: RecordText[] = []
  for await (const step of scan(call, { ...request, partition, fromOffset: offset, belowOffset: endOffset })) {
    records.push(...step.records)
    if (isFull(records, request.limit) || isLate()) return { records, reached: step.nextOffset }
  }
  return { records, reached: endOffset }
}

async function readBackward(call: Call, request: PageRequest, place: Place, isLate: () => boolean): Promise<Stretch> {
  const { partition, startOffset } = place
  const records: RecordText[] = []
  let belowOffset = place.offset
  for (let window = firstWindow; ; window = Math.min(4 * window, largestWindow)) {
    const fromOffset = Math.max(startOffset, belowOffset - window)
    const range = { ...request, partition, fromOffset, belowOffset, limit: fixedLimits.httpPageRecords }
    let newest: RecordText[] = []
    for await (const step of scan(call, range)) {
      newest = [...step.records].reverse().concat(newest)
      // One more than fits: the page drops it, and so learns where to continue.
      newest.splice(fittingCount(newest, request.limit) + 1)
    }
    records.push(...newest)
    if (isFull(records, request.limit) || fromOffset === startOffset || isLate())
      return { records, reached: fromOffset }
    belowOffset = fromOffset
  }
}

/** `sign` is 1 for the oldest first. Both lists keep their order, even where timestamps don't follow it. */
function merged(one: readonly RecordText[], other: readonly RecordText[], sign: number): RecordText[] {
  const all: RecordText[] = []
  let index = 0
  for (const record of one) {
    while (index < other.length && sign * (other[index]!.timestampMs - record.timestampMs) < 0)
      all.push(other[index++]!)
    all.push(record)
  }
  return all.concat(other.slice(index))
}

function fittingCount(records: readonly RecordText[], limit: number): number {
  let count = 0
  for (let size = 0; count < Math.min(limit, records.length) && size < fixedLimits.httpPageBytes; count++) {
    size += records[count]!.sizeBytes
  }
  return count
}

function isFull(records: readonly RecordText[], limit: number): boolean {
  return records.length >= limit || fittingCount(records, limit) < records.length
}

/** Filtered records were counted by their subscription. */
function countAsRead(call: Call, { partitions }: TopicImage, records: readonly RecordText[]): void {
  const { metrics } = call.services.context
  for (const { partition, text } of records) metrics.fetched(partitions[partition]!.partitionId, 1, text.length)
}
