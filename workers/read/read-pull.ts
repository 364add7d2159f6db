/**
 * Collects batches from segments into the body of an answer to a copy that catches up.
 * Runs on: read worker. Touches: segment files (reads), the memory that the shard has lent.
 *
 * It takes only sound batches that follow each other. Gaps, damage and larger batches are left to PullResponder.
 */
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { BodyWriter, changeHeaderBytes, referenceTo } from '#core/cluster/replica-set/entry-body.js'
import { batchCrcMatches, RecordBatchView } from '#core/storage/log/record-batch.js'
import type { PullRange, PullRead, ReadPull } from '#core/threads/mailbox/pull-messages.js'
import type { SegmentReader } from './segment-reader.js'

const writer = new BodyWriter()

export function readPull(reader: SegmentReader, { shard, ranges, memory }: ReadPull): PullRead {
  const bytes = new Uint8Array(memory)
  const ends = new Map<number, number>()
  for (const range of ranges) {
    try {
      if (!addRange(reader, range, bytes, ends)) break
    } catch (error) {
      if (!StreamBusError.is(error)) throw error
      break
    }
  }
  const body = writer.take()
  copyBytes(body, bytes, 0)
  return { kind: 'pullRead', shard, sizeBytes: body.length, reference: referenceTo(body), ends }
}

/** Returns false if the body ends here. */
function addRange(reader: SegmentReader, range: PullRange, scratch: Uint8Array, ends: Map<number, number>): boolean {
  const { partitionId, path, rewrites } = range
  const maxBytes = scratch.length - writer.sizeBytes
  const found = reader.find(path, partitionId, { ...range, maxBytes }, rewrites)
  if (found.lengthBytes > maxBytes) return false
  const batch = new RecordBatchView(scratch)
  const end = reader.read(found, batch.view, 0)
  for (let at = 0, { offset } = range; at < end; at += batch.sizeBytes, offset = batch.lastOffset + 1) {
    const { baseOffset, recordCount, sizeBytes } = batch.over(scratch, at)
    if (writer.sizeBytes + changeHeaderBytes + sizeBytes > scratch.length) return false
    if (baseOffset !== offset || recordCount === 0 || !batchCrcMatches(scratch, batch.view, at, sizeBytes)) return false
    writer.append(partitionId, scratch.subarray(at, at + sizeBytes))
    ends.set(partitionId, batch.lastOffset + 1)
  }
  return true
}
