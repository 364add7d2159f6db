/**
 * Decides where a tiered partition begins for clients: retention.ms and retention.bytes remove whole chunks.
 * Runs on: the archive worker of the partition's leader. Touches: pages, rarely a chunk (reads).
 */
import { bytesOf, expiryTimeOf, type PartitionEntry, type Row } from '#core/archive/catalog.js'
import { batchesIn, hasRecords } from './batches.js'
import type { Objects } from './objects.js'
import type { CutPartition } from './partition-upload.js'

/** Remembers which chunks may have records, which saves a download in each round. */
const mayHaveRecords = new WeakMap<Row, boolean>()

/**
 * Never passes the local start, because the shard expires its own segments. `nowMs` is minus infinity while nothing may
 * expire by age.
 */
export async function tieredStartOf(
  objects: Objects,
  { config, cut, archiveStart }: CutPartition,
  entry: PartitionEntry,
  nowMs: number,
): Promise<number> {
  if (archiveStart < 0) return cut.start
  const { totalRetentionBytes, totalRetentionMs } = config
  // Only whole rows count, so that no byte counts twice. The log's size includes segments that wait for their deletion.
  const tail = entry.tail.filter(({ baseOffset }) => baseOffset >= entry.chunkedEnd)
  const sizeBytes = bytesOf([...entry.pages, ...entry.chunks, ...tail])
  let excessBytes = totalRetentionBytes < 0 ? -1 : sizeBytes - totalRetentionBytes
  let start = entry.start
  const expiredMs = Math.min(nowMs - totalRetentionMs, cut.heldMs)
  const isExpired = async (row: Row): Promise<boolean> =>
    totalRetentionMs >= 0 && row.endOffset <= cut.heldOffset && (await timeOf(objects, entry, row)) < expiredMs
  if (start >= cut.start || (totalRetentionBytes < 0 && totalRetentionMs < 0)) return start
  // The first page may begin with chunks below the start, which its size includes.
  for await (const row of objects.chunks(entry, 0)) {
    if (row.endOffset > start && excessBytes < row.sizeBytes && !(await isExpired(row))) break
    excessBytes -= row.sizeBytes
    start = Math.max(start, Math.min(row.endOffset, cut.start))
    if (start === cut.start) break
  }
  return start
}

/** The time from which retention.ms counts. As in a segment, that includes the markers and the time of the write. */
async function timeOf(objects: Objects, entry: PartitionEntry, row: Row): Promise<number> {
  const timeMs = Math.max(expiryTimeOf(row), row.markerMs ?? -1, row.uploadedMs ?? -1)
  if (timeMs < Infinity) return timeMs
  // A row of 0.18 without a time has either no records, or untimed ones that are older than every later upload.
  if (!mayHaveRecords.has(row)) mayHaveRecords.set(row, await objects.payload(row).then(holdsRecords, () => true))
  if (!mayHaveRecords.get(row)) return -1
  for await (const later of objects.chunks(entry, row.baseOffset, ({ uploadedMs }) => uploadedMs !== undefined))
    return later.uploadedMs!
  return entry.tailSinceMs || Infinity
}

function holdsRecords(bytes: Uint8Array): boolean {
  for (const batch of batchesIn(bytes)) if (hasRecords(batch)) return true
  return false
}
