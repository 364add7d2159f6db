/**
 * Finds the last records of a topic whose offsets have gaps, as after transactions, compaction and restores. The
 * client's `{ last: n }` counts offsets, and could find none at all.
 * Runs on: main. Touches: the client; reads the end of the topic.
 */
import type { Client, ConsumerOptions, StartPoint } from '#src/client/index.js'

/** Above this count, a few missing records matter less than the cost of reading twice. */
const maxCounted = 1000
const maxOffsets = 100_000
const partitionsAtOnce = 16

type Source = Pick<ConsumerOptions, 'partitions'> & { readonly topic: string }

interface Place {
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number
}

export async function startOfLast(client: Client, source: Source, count: number): Promise<StartPoint> {
  if (count > maxCounted) return { last: count }
  for (let last = count; ; last *= 8) {
    const consumer = client.consumer({ ...source, from: { last }, untilEnd: true, onError: () => 'skip' })
    let found: Place[] = []
    for await (const { partition, offset, timestampMs } of consumer.records())
      found.push({ partition, offset, timestampMs })
    if (found.length < count && last * 8 <= maxOffsets) continue
    if (last === count) return { last: count }
    const offsets = { ...consumer.positions() }
    if (found.length < count) found = await searchTopic(client, source.topic, offsets, count)
    if (found.length === 0) return { last: count }
    for (const { partition, offset } of found.sort((a, b) => a.timestampMs - b.timestampMs).slice(-count)) {
      offsets[partition] = Math.min(offset, offsets[partition] ?? offset)
    }
    return { offsets }
  }
}

/** Returns the last `count` records of each partition in `ends`, however large its gaps are. */
async function searchTopic(
  client: Client,
  topic: string,
  ends: Readonly<Record<number, number>>,
  count: number,
): Promise<Place[]> {
  const starts = await client.admin().listOffsets(topic, 'earliest', { partitions: Object.keys(ends).map(Number) })
  const found: Place[] = []
  for (let at = 0; at < starts.length; at += partitionsAtOnce) {
    const searches = starts
      .slice(at, at + partitionsAtOnce)
      .map((start) => searchPartition(client, topic, start, ends[start.partition]!, count))
    found.push(...(await Promise.all(searches)).flat())
  }
  return found
}

/** Bisects for an offset that is followed by enough records, but by few enough to read them all. */
async function searchPartition(
  client: Client,
  topic: string,
  { partition, offset: start }: Pick<Place, 'partition' | 'offset'>,
  end: number,
  count: number,
): Promise<Place[]> {
  const options = { topic, partitions: [partition], untilEnd: true, whenOutOfRange: 'earliest' } as const
  const tooMany = 2 * maxCounted
  let found: Place[] = []
  for (let [low, from, high] = [start, start, end]; low < high; from = Math.floor((low + high) / 2)) {
    found = []
    for await (const { offset, timestampMs } of client
      .consumer({ ...options, from, onError: () => 'skip' })
      .records()) {
      if (offset >= end || found.push({ partition, offset, timestampMs }) === tooMany) break
    }
    if (found.length === tooMany) low = from + 1
    else if (found.length < count) high = from
    else break
  }
  return found.slice(-count)
}
