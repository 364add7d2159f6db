/**
 * Finds the last records of a topic whose offsets have gaps, as after transactions and compaction. The client's
 * `{ last: n }` counts offsets, and could find none at all.
 * Runs on: main. Touches: the client; reads the end of the topic.
 */
import type { Client, ConsumerOptions, StartPoint } from '#src/client/index.js'

/** Above this count, a few missing records matter less than the cost of reading twice. */
const maxCounted = 1000
const maxOffsets = 100_000

export async function startOfLast(
  client: Client,
  source: Pick<ConsumerOptions, 'topic' | 'partitions'>,
  count: number,
): Promise<StartPoint> {
  if (count > maxCounted) return { last: count }
  for (let last = count; ; last *= 8) {
    const consumer = client.consumer({ ...source, from: { last }, untilEnd: true, onError: () => 'skip' })
    const found: { partition: number; offset: number; timestampMs: number }[] = []
    for await (const { partition, offset, timestampMs } of consumer.records())
      found.push({ partition, offset, timestampMs })
    if (found.length < count && last * 8 <= maxOffsets) continue
    if (last === count || found.length === 0) return { last: count }
    const offsets = { ...consumer.positions() }
    for (const { partition, offset } of found.sort((a, b) => a.timestampMs - b.timestampMs).slice(-count)) {
      offsets[partition] = Math.min(offset, offsets[partition] ?? offset)
    }
    return { offsets }
  }
}
