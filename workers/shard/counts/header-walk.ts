/**
 * Walks over the headers of a partition's batches, within a budget. Nothing that a reader gets depends on a walk, so it
 * checks no CRCs, and a damaged segment only ends it.
 * Runs on: shard worker. Touches: the journal's memory; segments and their indexes, reading.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { BatchScanner, type ReadAt } from '#core/storage/log/batch-scanner.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { isAbortedBy } from '#core/storage/transactions/aborted.js'
import { indexedPosition } from '../../shared/segmented-log/index-search.js'
import type { Segment } from '../../shared/segmented-log/segment.js'
import { abortedBetween } from '../aborted-reads.js'
import type { Partition } from '../partition.js'

/** The shard's writes wait for a walk. A read from the disk costs this many bytes of the budget, or its size. */
export const readCost = 32 * 1024
/** The cost of looking at a header. */
export const headerCost = 64

/** Whoever finds something left may go on to the next batch. */
export interface Budget {
  bytes: number
}

/** Returns false to end the walk. The header is valid only during the call, and `whole` reads the records. */
type Take = (header: RecordBatchView, whole: () => RecordBatchView) => boolean

const scanner = new BatchScanner(readCost)

/** Returns `otherwise` if the disk fails or a file is damaged. Readers and the scrubber report that. */
export function unlessDamaged<Result>(read: () => Result, otherwise: Result): Result {
  try {
    return read()
  } catch (error) {
    if (StreamBusError.is(error)) return otherwise
    throw error
  }
}

/** The offsets and times of a partition's segments. The last one is the active one. */
export function segmentsOf({ log }: Partition): readonly Readonly<Segment>[] {
  return log.compaction.segments
}

export function isInMemory({ extents, ring }: Partition, offset: number): boolean {
  extents.trimBelow(ring.floorPosition)
  return extents.find(offset) >= 0
}

/** Passes `take` the batches that have offsets from `fromOffset` up to `endOffset`. Returns true if it took all. */
export function walk(partition: Partition, fromOffset: number, endOffset: number, budget: Budget, take: Take): boolean {
  let offset = fromOffset
  let isStopped = false
  const next: Take = (header, whole) => {
    budget.bytes -= headerCost
    if (header.lastOffset < offset) return true
    isStopped = header.baseOffset < endOffset && !take(header, whole)
    offset = header.lastOffset + 1
    return !isStopped && offset < endOffset && budget.bytes > 0
  }
  for (let before = -1; !isStopped && offset < endOffset && offset > before && budget.bytes > 0;) {
    before = offset
    if (isInMemory(partition, offset)) walkMemory(partition, offset, next)
    else unlessDamaged(() => walkSegment(partition, before, budget, next), undefined)
  }
  return !isStopped && offset >= endOffset
}

/** Like `walk`, but `isData` tells the batches that have records for readers from markers and aborted ones. */
export function walkData(
  partition: Partition,
  { fromOffset, endOffset }: { readonly fromOffset: number; readonly endOffset: number },
  budget: Budget,
  take: (header: RecordBatchView, isData: boolean, whole: () => RecordBatchView) => boolean,
): boolean {
  for (let offset = fromOffset; offset < endOffset;) {
    if (budget.bytes <= 0) return false
    const window = abortedIn(partition, offset, endOffset, budget)
    if (window === undefined) return false
    let reached = window.endOffset
    const isWhole = walk(partition, offset, window.endOffset, budget, (header, whole) => {
      const isAborted = header.isTransactional && window.aborted.some((range) => isAbortedBy(range, header))
      reached = Math.max(reached, header.lastOffset + 1)
      return take(header, !header.isControl && header.recordCount > 0 && !isAborted, whole)
    })
    if (!isWhole) return false
    offset = reached
  }
  return true
}

function abortedIn(partition: Partition, offset: number, endOffset: number, budget: Budget) {
  if (offset > partition.producers.lastAbortedOffset) return { aborted: [], endOffset }
  budget.bytes -= readCost
  return unlessDamaged(() => abortedBetween(partition, offset, endOffset), undefined)
}

function walkMemory({ extents, ring }: Partition, offset: number, take: Take): void {
  const batch = new RecordBatchView(ring.bytes)
  const whole = (): RecordBatchView => batch
  for (let index = extents.find(offset); index < extents.count; index++) {
    if (!take(batch.over(ring.bytes, ring.indexOf(extents.positionAt(index))), whole)) return
  }
}

function walkSegment(partition: Partition, offset: number, budget: Budget, take: Take): void {
  const segment = segmentsOf(partition).find(({ endOffset }) => offset < endOffset)
  if (segment === undefined || offset < segment.baseOffset) return
  const { disk, path, baseOffset, sizeBytes } = segment
  const position = indexedPosition(disk, path, offset - baseOffset, sizeBytes)
  segment.withReader((read) => {
    const paidRead: ReadAt = (into, at) => {
      budget.bytes -= Math.max(readCost, into.length)
      return read(into, at)
    }
    const scan = scanner.over(paidRead, position, sizeBytes, 'headers')
    const whole = (): RecordBatchView => scan.readBatch()
    while (scan.advance() && take(scan.batch, whole));
  })
}
