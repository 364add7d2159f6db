/**
 * Trims partitions: deletes the segments below their log starts, which retention or a user moved up.
 * Runs on: shard worker. Touches: segments.
 *
 *   trim -> the next recovery point names the log start, and is published -> deleteTrimmed -> names are synced
 *
 * With this order, recovery never looks for a deleted segment, whenever the power fails. Segments also wait, for up to
 * two more rounds, until a synced snapshot holds their producers.
 */
import type { Partition } from './partition.js'

/**
 * The files of this many partitions are deleted in one turn. That creates sync work, which triggers another round for
 * the rest.
 */
const partitionsPerRound = 128

export class LogTrimmer {
  /** Partitions with segments below their log start. */
  private readonly waiting = new Set<Partition>()
  /** Log starts in the recovery point that is being published. */
  private readonly published = new Map<Partition, number>()

  /**
   * Call it when the log start may have moved. Unsettled records aren't in a segment yet, so a later call trims them.
   * Returns false if there is nothing to delete.
   */
  trim(partition: Partition): boolean {
    const { log, logStartOffset } = partition
    log.moveStartTo(Math.min(logStartOffset, log.endOffset))
    if (!log.hasSegmentBelow(logStartOffset)) return false
    this.waiting.add(partition)
    return true
  }

  /** The recovery point that is about to be published names this log start. */
  publishing(partition: Partition, logStartOffset: number): void {
    if (this.published.size === partitionsPerRound) return
    if (this.waiting.delete(partition)) this.published.set(partition, logStartOffset)
  }

  /** Call it once the recovery point is on disk. Returns the partitions whose folders need a sync. */
  deleteTrimmed(): Partition[] {
    const changed: Partition[] = []
    try {
      for (const [partition, logStartOffset] of this.published) {
        const { log } = partition
        const offset = Math.min(logStartOffset, log.endOffset)
        const safeOffset = log.prepareToDelete(offset)
        log.deleteRecordsUpTo(safeOffset)
        if (safeOffset < offset) this.waiting.add(partition)
        if (log.hasSyncWork) changed.push(partition)
      }
    } finally {
      this.published.clear()
    }
    return changed
  }

  /** Drops a partition that was deleted. */
  delete(partition: Partition): void {
    this.waiting.delete(partition)
    this.published.delete(partition)
  }
}
