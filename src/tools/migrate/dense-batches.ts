/**
 * Builds batches for Kafka, which assigns offsets itself. Every gap becomes a step in the partition's offset map.
 * Runs on: main. Touches: the fetched bytes, in place.
 *
 * A batch's sequence is the offset at which it must land, and all runs use one producer id. Kafka therefore refuses a
 * batch that a killed run has already sent.
 */
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { Committed } from './kafka/fetch.js'
import { hasAppendTime, type Outgoing, Packer, Records, seal } from './records.js'

export interface DenseTarget {
  readonly producerId: number
  readonly maxMessageBytes: number
  sourceOf(targetOffset: number): number
  /** The step must be stored before the batches are sent. */
  addStep(targetOffset: number, sourceOffset: number): void
}

/** Kafka takes one batch per partition at a time, so batches smaller than this are merged. */
const minBatchBytes = 128 << 10
const maxBatchBytes = 512 << 10
/** An upper bound on a record's size without its body. */
const recordHeadBytes = 32

export function denseBatches(
  committed: Committed,
  fromOffset: number,
  targetEnd: number,
  target: DenseTarget,
): Outgoing[] {
  const out: Outgoing[] = []
  const packer = new Packer()
  // Leave headroom, because compression can also make data larger.
  const budgetBytes = Math.min(maxBatchBytes, target.maxMessageBytes / 2)
  let endOffset = targetEnd
  let codec = 0
  const send = (batch: RecordBatchView): void => {
    const stamp = { leaderEpoch: -1, producerId: target.producerId, baseSequence: endOffset % 2 ** 31 }
    batch.baseOffset = 0
    out.push({ bytes: seal(batch, stamp), targetOffset: endOffset, targetEnd: (endOffset += batch.recordCount) })
  }
  const flush = (): void => {
    if (packer.count > 0) send(packer.take(codec))
  }
  /** Returns false if an earlier run found this offset compacted away on another source broker. */
  const place = (sourceOffset: number): boolean => {
    const expectedOffset = target.sourceOf(endOffset + packer.count)
    if (sourceOffset > expectedOffset) target.addStep(endOffset + packer.count, sourceOffset)
    return sourceOffset >= expectedOffset
  }
  const fitsWhole = (batch: RecordBatchView): boolean => {
    const { baseOffset, lastOffset, recordCount, sizeBytes } = batch
    if (sizeBytes < minBatchBytes || sizeBytes > target.maxMessageBytes || hasAppendTime(batch)) return false
    if (baseOffset < fromOffset || lastOffset - baseOffset !== recordCount - 1) return false
    return place(baseOffset) && target.sourceOf(endOffset + packer.count + recordCount - 1) === lastOffset
  }
  for (const batch of committed.batches) {
    if (fitsWhole(batch)) {
      flush()
      send(batch)
      continue
    }
    for (const records = new Records(batch); records.next();) {
      if (records.offset < fromOffset || !place(records.offset)) continue
      if (packer.sizeBytes + recordHeadBytes + records.bodyEnd - records.bodyStart > budgetBytes) flush()
      if (packer.count === 0 || batch.codec !== 0) codec = batch.codec
      packer.add(records, packer.count)
    }
  }
  flush()
  place(committed.nextOffset)
  return out
}
