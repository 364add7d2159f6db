/**
 * Uploads a compacted partition again once its chunks are twice the size of its log. The new chunks replace all that
 * it had when the upload began, in one point, because a tombstone must not go before the values that it deletes.
 * Damaged chunks are uploaded again in the same way, and by themselves unless compaction has changed their records.
 * Runs on: the archive worker of the partition's leader. Touches: the log (reads), the store.
 */
import { bytesOf, type OffsetRange, type PartitionEntry, type PointHead, type Row } from '#core/archive/catalog.js'
import { firstLocalDamage, withDamage } from '#core/archive/damaged-ranges.js'
import type { ArchivedEnds } from './archived-ends.js'
import { sealBatches } from './blob-format.js'
import { readPiece } from './log-pieces.js'
import { type CutPartition, halfPaceOf, isCompactable, type UploadRound } from './partition-upload.js'
import { spliceable, spliced } from './splice.js'

interface Rewrite {
  readonly rows: readonly Row[]
  /** The entry when the upload began. */
  readonly before: PartitionEntry
  readonly number: number
  /** The rows replace only damaged ones. */
  readonly isPart: boolean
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
    const damage = repairableOf(partition, entry)
    if (rewrite === undefined && !this.isBusy && (damage !== undefined || isDue(partition, entry)))
      void this.upload(round, partition, entry, damage)
    if (rewrite === undefined || (damage === undefined && round.number < rewrite.number + waitingPoints)) return entry
    this.finished.delete(partition.partitionId)
    const { rows, before, isPart } = rewrite
    const range = { baseOffset: rows[0]!.baseOffset, endOffset: rows.at(-1)!.endOffset }
    const { endOffset } = range
    const isSameEntry = entry.floor === before.floor && entry.rewritten?.number === before.rewritten?.number
    // A sweep may have taken objects below the horizon for garbage.
    if (!isSameEntry || entry.chunkedEnd < endOffset || rewrite.number < parent.horizon) return entry
    if ((await spliceable(round.objects, entry, range)).endOffset !== endOffset) return entry
    const next = withDamage(await spliced(round.objects, round.number, entry, rows), range)
    return isPart ? next : { ...next, rewritten: { number: round.number, endOffset } }
  }

  /** Drops the results for partitions that this broker doesn't lead any more. */
  keepOnly(isLed: (partitionId: number) => boolean): void {
    for (const partitionId of this.finished.keys()) if (!isLed(partitionId)) this.finished.delete(partitionId)
  }

  private async upload(
    round: UploadRound,
    { partitionId, config }: CutPartition,
    before: PartitionEntry,
    damage: OffsetRange | undefined,
  ): Promise<void> {
    const { logs, objects, number } = round
    const pace = halfPaceOf(round)
    this.isBusy = true
    this.ends.pause(partitionId)
    try {
      const first = await logs.cut(partitionId)
      const isPart = damage !== undefined && (!isCompactable(config) || first.cleanOffset <= damage.baseOffset)
      const all = { baseOffset: before.start, endOffset: before.chunkedEnd }
      const { baseOffset, endOffset } = isPart ? await spliceable(objects, before, damage) : all
      const rows: Row[] = []
      for (let fromOffset = baseOffset; fromOffset < endOffset; fromOffset = rows.at(-1)!.endOffset) {
        const piece = await readPiece(logs, {
          partitionId,
          view: 'committed',
          fromOffset,
          endOffset,
          timeMs: round.timeMs,
          pace,
        })
        rows.push({
          ...(await objects.put(number, sealBatches(piece.parts, objects.key), pace)),
          ...piece.facts,
        })
      }
      const last = await logs.cut(partitionId)
      // Otherwise one chunk may have a value from before a pass, and the next lack its tombstone.
      const isUnchanged = last.rewrites === first.rewrites && last.leaderEpoch === first.leaderEpoch
      if (isUnchanged && rows.length > 0 && (isPart || last.cleanOffset <= endOffset))
        this.finished.set(partitionId, { rows, before, number, isPart })
    } catch {
      // The next round tries again, and reports a failing store itself.
    } finally {
      this.ends.pause(undefined)
      this.isBusy = false
    }
  }
}

/** A chunk replaces a damaged tail. */
function repairableOf({ cut }: CutPartition, entry: PartitionEntry): OffsetRange | undefined {
  const range = entry.state === 'current' ? firstLocalDamage(entry, cut.start) : undefined
  if (range === undefined || range.baseOffset >= entry.chunkedEnd) return undefined
  return { ...range, endOffset: Math.min(range.endOffset, entry.chunkedEnd) }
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
