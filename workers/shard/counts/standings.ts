/**
 * Answers the request `unread`: where partitions begin and end, and what they hold from some offsets on.
 * Runs on: shard worker. Touches: the request's frame; its partitions, reading.
 */
import { Exactness, UnreadReply, UnreadRequest } from '#core/threads/mailbox/shard-frames.js'
import type { Partition } from '../partition.js'
import type { RequestFrame } from '../write-lines.js'
import { readCost } from './header-walk.js'
import { counterOf } from './record-counter.js'
import { timeOfUnread } from './time-of-unread.js'

/** For the counts of one request: 32 reads, or 16,000 headers in memory. The next request goes on from there. */
const budgetBytes = 32 * readCost

/** Returns the numbers of an UnreadReply. */
export function standingsOf(
  { view, bodyPosition: at, bodyBytes }: RequestFrame,
  partitionOf: (partitionId: number) => Partition | undefined,
  nowMs: number,
): Float64Array {
  const { countAt, offsetsAt, offsetBytes, partitionIdAt, endBytes } = UnreadRequest
  const [stateSize, countSize] = [UnreadReply.stateBytes / 8, UnreadReply.countBytes / 8]
  const count = view.getUint32(at + countAt, true)
  const endsAt = offsetsAt + count * offsetBytes
  const hasEnds = bodyBytes >= endsAt + count * endBytes
  const numbers = new Float64Array(count * (stateSize + countSize)).fill(-1)
  const budget = { bytes: budgetBytes }
  for (let index = 0; index < count; index++) {
    const entryAt = at + offsetsAt + index * offsetBytes
    const partition = partitionOf(view.getUint32(entryAt + partitionIdAt, true))
    if (partition === undefined) continue
    const { visibleStart, lastStableOffset, highWatermark } = partition
    const offset = Math.max(view.getFloat64(entryAt, true), visibleStart)
    const endOffset = hasEnds ? view.getFloat64(at + endsAt + index * endBytes, true) : highWatermark
    const { records, isExact } = counterOf(partition).count(offset, endOffset, budget)
    const time = hasEnds || records === 0 ? undefined : timeOfUnread(partition, offset, nowMs)
    // The records of an open transaction are counted, but it may yet be aborted.
    const ofFinished = isExact && Math.min(endOffset, highWatermark) <= lastStableOffset ? 'exact' : 'bound'
    const exactness = Exactness[isExact || budget.bytes > 0 ? ofFinished : 'unfinished']
    numbers.set([visibleStart, highWatermark, time?.timeMs ?? -1], index * stateSize)
    numbers.set([records, exactness, time?.roughOffset ?? -1], count * stateSize + index * countSize)
  }
  return numbers
}
