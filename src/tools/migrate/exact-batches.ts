/**
 * Batches for StreamBus: every record keeps its offset. Most batches stay as they are, without being unpacked.
 * Runs on: main. Touches: the fetched bytes, in place.
 *
 * A log has no holes between its batches, so a gap either extends the previous batch or becomes an empty batch.
 */
import { writeInt64 } from '#core/base/bytes/int64.js'
import { migrationLimits } from '#core/base/config/migration-limits.js'
import { copyMark, maxCopiedOffsets } from '#core/storage/log/copied-batch.js'
import { BatchLayout, correctMaxTimestamp, RecordBatchView } from '#core/storage/log/record-batch.js'
import { anonymousGaps } from '#core/cluster/replica-set/gap-batches.js'
import { failure } from './failure.js'
import type { Committed } from './kafka/fetch.js'
import { hasAppendTime, type Outgoing, Packer, Records, seal } from './records.js'

const stamp = { leaderEpoch: copyMark, producerId: -1, baseSequence: -1 }

/**
 * Covers all offsets from `targetEnd` to `nextOffset`. Skips records below `fromOffset`, which is at least `targetEnd`.
 */
export function exactBatches(committed: Committed, fromOffset: number, targetEnd: number): Outgoing[] {
  const { batches, nextOffset, lastTimestamp = 0 } = committed
  const out: RecordBatchView[] = []
  const packer = new Packer()
  let endOffset = targetEnd
  const fillUpTo = (offset: number, timestamp: number): void => {
    const last = out.at(-1)
    if (offset - endOffset > migrationLimits.gapOffsets) {
      throw failure(`the offsets jump from ${endOffset} to ${offset}`, 'Leave the topic out with --exclude.')
    }
    if (last !== undefined && offset - last.baseOffset <= maxCopiedOffsets) return
    for (const bytes of anonymousGaps(endOffset, offset)) out.push(dated(new RecordBatchView(bytes), timestamp))
  }
  for (const fetched of batches) {
    const batch =
      fetched.baseOffset < fromOffset || hasAppendTime(fetched) ? repacked(fetched, fromOffset, packer) : fetched
    if (batch === undefined) continue
    fillUpTo(batch.baseOffset, batch.maxTimestamp)
    out.push(batch)
    endOffset = batch.lastOffset + 1
  }
  fillUpTo(nextOffset, lastTimestamp)
  return out.map((batch, index) => {
    const [targetOffset, end] = [batch.baseOffset, out[index + 1]?.baseOffset ?? nextOffset]
    return { bytes: seal(batch, stamp, end - targetOffset - 1), targetOffset, targetEnd: end }
  })
}

/** Without a timestamp, a gap could expire before its neighbours, and a group waiting there would be out of range. */
function dated(gap: RecordBatchView, timestamp: number): RecordBatchView {
  writeInt64(gap.view, BatchLayout.baseTimestampAt, timestamp)
  correctMaxTimestamp(gap.bytes, gap.view, 0, timestamp)
  return gap
}

/** Gives each record the timestamp that consumers saw. Returns undefined if no record is left. */
function repacked(batch: RecordBatchView, fromOffset: number, packer: Packer): RecordBatchView | undefined {
  const baseOffset = Math.max(batch.baseOffset, fromOffset)
  const records = new Records(batch)
  while (records.next()) if (records.offset >= baseOffset) packer.add(records, records.offset - baseOffset)
  if (packer.count === 0) return undefined
  const packed = packer.take(batch.codec)
  packed.baseOffset = baseOffset
  return packed
}
