/**
 * Prepares the batches of one partition for a Kafka client: which of them it gets, and which aborted transactions.
 * Runs on: Kafka worker. Touches: the block it is given.
 */
import type { Block } from '#core/base/bytes/block-pool.js'
import type { FetchResponseAbortedTransaction } from '#core/wire/kafka/messages.generated.js'
import { batchLastOffset, batchRecordCount, batchSizeBytes, forEachBatch } from '#core/storage/log/record-batch.js'
import type { AbortedRange } from '#core/storage/transactions/aborted.js'

/**
 * Removes batches without records, because kafka-go crashes on two in a row. Clients skip the gap, as in any compacted
 * log. The block's last batch stays, because it gives the client its next offset.
 */
export function dropEmptyBatches(block: Block): void {
  const { bytes, view, start, end } = block
  let into = start
  for (let at = start; at < end;) {
    const next = at + batchSizeBytes(view, at)
    if (next === end || batchRecordCount(view, at) > 0) {
      if (into < at) bytes.copyWithin(into, at, next)
      into += next - at
    }
    at = next
  }
  block.end = into
}

/** The offset after the block's last batch. */
export function endOffsetOf({ view, start, end }: Block): number {
  let last = start
  for (let at = start; at < end; at += batchSizeBytes(view, at)) last = at
  return batchLastOffset(view, last) + 1
}

/**
 * A client drops a listed producer's records until it sees the marker. So a transaction must not be listed if
 * compaction has removed its marker: the producer's later, committed records would be dropped too.
 */
export function abortedIn(block: Block, aborted: readonly AbortedRange[]): FetchResponseAbortedTransaction[] {
  if (aborted.length === 0) return []
  const markers = new Set<number>()
  forEachBatch(block.bytes, block.start, block.end, ({ isControl, baseOffset }) => isControl && markers.add(baseOffset))
  const endOffset = endOffsetOf(block)
  return aborted
    .filter(
      ({ firstOffset, markerOffset }) =>
        firstOffset < endOffset && (markerOffset >= endOffset || markers.has(markerOffset)),
    )
    .sort((one, other) => one.firstOffset - other.firstOffset)
    .map(({ producerId, firstOffset }) => ({ producerId, firstOffset }))
}
