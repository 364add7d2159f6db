/**
 * Reads a range of a local log in pieces of up to 8 MiB, which become chunks or parts of packs.
 * Runs on: the archive worker. Touches: the shards' rings.
 */
import type { Lease } from '#core/base/bytes/lease.js'
import type { PartitionEntry, Row } from '#core/archive/catalog.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { anonymousGaps } from '#core/cluster/replica-set/gap-batches.js'
import { batchCrcMatches, RecordBatchView } from '#core/storage/log/record-batch.js'
import { batchesIn, hasRecords, recordsFrom } from './batches.js'
import type { Pace } from './blob-format.js'
import type { Logs } from './host.js'

export const chunkBytes = 8 << 20
const readBytes = 1 << 20
const pacedReadBytes = 256 << 10

export interface Piece {
  readonly parts: readonly Uint8Array[]
  readonly sizeBytes: number
  readonly facts: Pick<
    Row,
    | 'baseOffset'
    | 'endOffset'
    | 'maxTimeMs'
    | 'markerMs'
    | 'untimedMs'
    | 'uploadedMs'
    | 'isVerified'
    | 'records'
    | 'beginsEarly'
  >
  readonly hasTransactions: boolean
  readonly last: PartitionEntry['last']
}

export interface PieceRange {
  readonly partitionId: number
  readonly view: 'committed' | 'raw'
  readonly fromOffset: number
  /** The end of a batch. */
  readonly endOffset: number
  /** The piece ends with the read that reaches this size. */
  readonly maxBytes?: number
  /** Records without a timestamp expire by this time. */
  readonly timeMs: number
  readonly pace?: Pace | undefined
  readonly lease?: Lease
  /** Batches that have been read and checked already, and are the same in this view. */
  readonly known?: readonly Uint8Array[] | undefined
}

/** Returns the start of the range, which must not be empty. Throws SEGMENT_DAMAGED rather than archive bad bytes. */
export async function readPiece(logs: Logs, range: PieceRange): Promise<Piece> {
  const { partitionId, view, fromOffset, endOffset, pace, known = [], maxBytes = chunkBytes - readBytes } = range
  const parts: Uint8Array[] = []
  let [offset, sizeBytes, maxTimeMs, hasTransactions] = [fromOffset, 0, -1, false]
  let [records, markerMs, hasUntimed, beginsEarly] = [0, -1, false, false]
  let last: Piece['last']
  do {
    const kept = batchesFrom(known, offset)
    const bytes = kept ?? (await logs.read(partitionId, offset, view, pace ? pacedReadBytes : readBytes, range.lease))
    if (bytes.length === 0) throw new StreamBusError('NOT_LEADER_OR_FOLLOWER', `this copy ends at offset ${offset}`)
    let length = 0
    for (const batch of batchesIn(bytes)) {
      if (batch.baseOffset >= endOffset) break
      if (kept === undefined && !batchCrcMatches(bytes, batch.view, batch.position, batch.sizeBytes)) {
        throw new StreamBusError('SEGMENT_DAMAGED', `the batch at offset ${batch.baseOffset} has a wrong checksum`)
      }
      length += batch.sizeBytes
      offset = Math.min(endOffset, batch.lastOffset + 1)
      hasTransactions ||= batch.isTransactional
      if (batch.isControl) markerMs = Math.max(markerMs, batch.maxTimestamp)
      if (!hasRecords(batch)) continue
      maxTimeMs = Math.max(maxTimeMs, batch.maxTimestamp)
      hasUntimed ||= batch.maxTimestamp < 0
      beginsEarly ||= batch.baseOffset < fromOffset
      records += recordsFrom(batch, fromOffset)
      last = { offset: batch.baseOffset, end: batch.lastOffset + 1, crc: batch.crc }
    }
    parts.push(bytes.subarray(0, length))
    sizeBytes += length
    if (pace !== undefined && kept === undefined) await pace(length)
    // Compaction has left a hole up to the end. A reader of the chunk needs a batch to step over it.
    if (length < bytes.length && offset < endOffset) {
      parts.push(...anonymousGaps(offset, endOffset))
      offset = endOffset
    }
  } while (offset < endOffset && sizeBytes < maxBytes)
  const times = { maxTimeMs, ...(markerMs > maxTimeMs && { markerMs }), ...(hasUntimed && { untimedMs: range.timeMs }) }
  const upload = view === 'committed' && { uploadedMs: range.timeMs, isVerified: true }
  const offsets = { baseOffset: fromOffset, endOffset: offset, ...(beginsEarly && { beginsEarly }) }
  const facts = { ...offsets, ...times, ...upload, records }
  return { parts, sizeBytes, facts, hasTransactions, last }
}

/** Returns the rest of the part in which a batch begins at `offset`. */
function batchesFrom(parts: readonly Uint8Array[], offset: number): Uint8Array | undefined {
  const part = parts.filter((one) => one.length > 0 && new RecordBatchView(one).baseOffset <= offset).at(-1)
  if (part === undefined) return undefined
  for (const { baseOffset, position } of batchesIn(part)) if (baseOffset === offset) return part.subarray(position)
  return undefined
}
