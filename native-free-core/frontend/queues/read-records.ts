/**
 * Reads a partition record by record, for the broker's own decisions.
 * Runs on: main. Touches: the partition's leader, the batch cache.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RecordReader } from '#core/storage/log/record-batch.js'
import type { Account } from '../fair/account.js'
import type { BaseServices } from '../front-end-services.js'

/** The thread serves others after this many records and headers. */
const itemsPerTurn = 2000

/**
 * Visits the records from `fromOffset` on, including all that were acknowledged before the call, and those of open and
 * aborted transactions. Resolves with the offset at which to continue. The reader is valid only during the visit.
 */
export async function readRecords(
  { questions, queues, context }: BaseServices,
  sender: { readonly account: Account; readonly isClosed?: boolean },
  partitionId: number,
  fromOffset: number,
  visit: (record: RecordReader) => void,
): Promise<number> {
  const { offset: endOffset } = await questions.offsetAt(partitionId, -1)
  // An offset beyond the end is from an earlier topic, or from before a loss of records.
  let offset = fromOffset > endOffset ? 0 : fromOffset
  for (let itemCount = 0; offset < endOffset;) {
    if (sender.isClosed === true) throw new StreamBusError('NETWORK_EXCEPTION', 'the client has left')
    const options = { isCommitted: false, maxBytes: 256 * 1024, waitMs: 5000, sender }
    const piece = await queues.cache.read(partitionId, offset, options)
    for (const batch of piece.batches) {
      const { isControl, recordCount, lastOffset } = batch.view
      if (isControl || recordCount === 0 || lastOffset < offset) continue
      const reader = (await queues.cache.open(piece, batch, sender.account)).readerFrom(offset)
      while (reader.next()) {
        visit(reader)
        if ((itemCount += 1 + reader.headerCount) < itemsPerTurn) continue
        itemCount = 0
        await new Promise<void>((resolve) => context.loop.nextTurn(resolve))
      }
    }
    const nextOffset = Math.max(piece.nextOffset, piece.logStartOffset)
    if (nextOffset <= offset) throw new StreamBusError('REQUEST_TIMED_OUT', "this broker's copy of a topic is behind")
    offset = nextOffset
  }
  return offset
}
