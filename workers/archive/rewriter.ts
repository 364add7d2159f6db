/**
 * Uploads a compacted partition again once its chunks are twice the size of its log. The new chunks replace all that
 * it had when the upload began, in one point, because a tombstone must not go before the values that it deletes.
 * Runs on: the archive worker of the partition's leader. Touches: the log (reads), the store.
 */
import { bytesOf, type PartitionEntry, type PointHead, type Row } from '#core/archive/catalog.js'
import type { ArchivedEnds } from './archived-ends.js'
import { sealBatches } from './blob-format.js'
import { readPiece } from './log-pieces.js'
import { type CutPartition, halfPaceOf, isCompactable, type UploadRound } from './partition-upload.js'

interface Rewrite {
  readonly rows: readonly Row[]
  /** The entry when the upload began. */
  readonly before: PartitionEntry
  readonly number: number
}

/** A standby that has applied one of these earlier points never needs the replaced chunks. */
const waitingPoints = 3

export class Rewriter {
  private readonly ends: ArchivedEnds
  private readonly finished = new Map<number, Rewrite>()
  private isBusy = false

  constructor(ends: ArchivedEnds) {
    this.ends = ends
  }

  /** Returns the entry with its new chunks if they are ready. Otherwise it may begin their upload. */
  async step(
    round: UploadRound,
    parent: PointHead,
    partition: CutPartition,
    entry: PartitionEntry,
  ): Promise<PartitionEntry> {
    const rewrite = this.finished.get(partition.partitionId)
    if (rewrite === undefined && !this.isBusy && isDue(partition, entry)) void this.upload(round, partition, entry)
    if (rewrite === undefined || round.number < rewrite.number + waitingPoints) return entry
    this.finished.delete(partition.partitionId)
    const { chunkedEnd: endOffset, floor, rewritten } = rewrite.before
    const later = await round.objects.allChunks(entry, Math.max(entry.start, endOffset))
    const isSameEntry = entry.floor === floor && entry.rewritten?.number === rewritten?.number
    const fits = entry.chunkedEnd >= endOffset && (later[0]?.baseOffset ?? endOffset) >= endOffset
    // A sweep may have taken objects below the horizon for garbage.
    if (!isSameEntry || !fits || rewrite.number < parent.horizon) return entry
    const chunks = [...rewrite.rows.filter((row) => row.endOffset > entry.start), ...later]
    return { ...entry, pages: [], chunks, rewritten: { number: round.number, endOffset } }
  }

  /** Drops the results for partitions that this broker doesn't lead any more. */
  keepOnly(isLed: (partitionId: number) => boolean): void {
    for (const partitionId of this.finished.keys()) if (!isLed(partitionId)) this.finished.delete(partitionId)
  }

  private async upload(round: UploadRound, { partitionId }: CutPartition, before: PartitionEntry): Promise<void> {
    const { logs, objects, number } = round
    const pace = halfPaceOf(round)
    this.isBusy = true
    this.ends.pause(partitionId)
    try {
      const first = await logs.cut(partitionId)
      const rows: Row[] = []
      for (let fromOffset = before.start; fromOffset < before.chunkedEnd; fromOffset = rows.at(-1)!.endOffset) {
        const piece = await readPiece(logs, {
          partitionId,
          view: 'committed',
          fromOffset,
          endOffset: before.chunkedEnd,
          timeMs: round.timeMs,
          pace,
        })
        rows.push({
          ...(await objects.put(number, sealBatches(piece.parts, objects.key), 'end', pace)),
          ...piece.facts,
        })
      }
      const last = await logs.cut(partitionId)
      // Otherwise one chunk may have a value from before a pass, and the next lack its tombstone.
      const isUnchanged = last.rewrites === first.rewrites && last.leaderEpoch === first.leaderEpoch
      if (isUnchanged && last.cleanOffset <= before.chunkedEnd) this.finished.set(partitionId, { rows, before, number })
    } catch {
      // The next round tries again, and reports a failing store itself.
    } finally {
      this.ends.pause(undefined)
      this.isBusy = false
    }
  }
}

function isDue(
  { config, cut }: CutPartition,
  { pages, chunks, rewritten, chunkedEnd, state }: PartitionEntry,
): boolean {
  const isCompactedSince = cut.cleanOffset > (rewritten?.endOffset ?? 0) && cut.cleanOffset <= chunkedEnd
  return (
    isCompactable(config) &&
    state === 'current' &&
    isCompactedSince &&
    bytesOf(pages) + bytesOf(chunks) > 2 * cut.sizeBytes
  )
}
