/**
 * Finds the aborted transactions that a fetch has to leave out, as many as fit into its reply.
 * Runs on: shard worker. Touches: the partition's .aborted files (reads), rarely a batch.
 */
import { maxFetchAborted } from '#core/storage/transactions/committed-reads.js'
import {
  type AbortedTransaction,
  type AbortedWindow,
  abortedWindow,
  countAbortedBelow,
} from '#core/storage/transactions/aborted.js'
import { LogReplay } from './log-replay.js'
import type { Partition } from './partition.js'

/** The window holds at least the batch at `offset`, and may end before `endOffset`. Throws SEGMENT_DAMAGED. */
export function abortedBetween(partition: Partition, offset: number, endOffset: number): AbortedWindow {
  const window = abortedWindow(abortedFrom(partition, offset), endOffset, maxFetchAborted)
  if (window.endOffset === endOffset) return window
  const first = { producerId: -1, baseOffset: offset, lastOffset: offset }
  new LogReplay(partition, offset, endOffset).step(1, ({ producerId, baseOffset, lastOffset }) =>
    Object.assign(first, { producerId, baseOffset, lastOffset }),
  )
  if (first.lastOffset < window.endOffset) return window
  // Too many transactions were open at this offset, so return one batch at a time.
  for (const one of abortedFrom(partition, first.baseOffset)) {
    const isOwn = one.producerId === first.producerId && one.firstOffset <= first.baseOffset
    if (isOwn) return { aborted: [one], endOffset: first.lastOffset + 1 }
    if (one.stableOffset > first.baseOffset) break
  }
  return { aborted: [], endOffset: first.lastOffset + 1 }
}

function* abortedFrom({ log, replica: { recentlyAborted } }: Partition, offset: number): Generator<AbortedTransaction> {
  yield* log.abortedFrom(offset)
  const first = countAbortedBelow(recentlyAborted, Math.max(offset, log.endOffset))
  for (let index = first; index < recentlyAborted.length; index++) yield recentlyAborted[index]!
}
