/**
 * Trims partitions: deletes the segments below their log starts, which retention or a user moved up.
 * Runs on: shard worker. Touches: segments.
 *
 *   trim -> the next recovery point names the log start, and is published -> deleteTrimmed -> names are synced
 *
 * So no recovery ever looks for a segment that is gone, whenever the power fails. Segments also wait, for up to two
 * more rounds, until a synced snapshot holds their producers.
 */
import type { Partition } from './partition.js'

/** Their files are deleted in one turn. That makes sync work, and so another round for the rest. */
const partitionsPerRound = 128

export class LogTrimmer {
  /** Partitions with segments below their log start. */
  private readonly waiting = new Set<Partition>()
  /** Log starts in the recovery point that is being published. */
  private readonly published = new Map<Partition, number>()

  /**
   * The log start may have moved. What is not settled yet is in no segment and goes at a later call. False: nothing is
   * to be deleted.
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

  /** The recovery point is on disk. Returns the partitions whose folders are to be synced. */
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

  /** The partition was deleted. */
  delete(partition: Partition): void {
    this.waiting.delete(partition)
    this.published.delete(partition)
  }
}
