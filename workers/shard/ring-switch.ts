/**
 * Moves partitions between the journal and the volatile ring when `flush` of their topic was altered, or when
 * JournalBypass asks for it. Meanwhile nothing is appended to them, so that no record is acknowledged as synced on top
 * of one that is not.
 * Runs on: shard worker. Touches: nothing.
 */
import type { Journal } from '../shared/journal.js'
import type { Partition } from './partition.js'

export class RingSwitch {
  private readonly rings = new Map<Partition, Journal>()

  get isEmpty(): boolean {
    return this.rings.size === 0
  }

  /** The partition continues in `ring` once all its records are on disk. */
  begin(partition: Partition, ring: Journal): void {
    partition.beginSwitch()
    this.rings.set(partition, ring)
  }

  finish(isSynced: (partition: Partition) => boolean): void {
    for (const [partition, ring] of this.rings) {
      if (!partition.isSettled || !isSynced(partition) || isInJournal(partition)) continue
      this.rings.delete(partition)
      partition.finishSwitch(ring)
    }
  }

  /** Drops a partition that was deleted. */
  delete(partition: Partition): void {
    this.rings.delete(partition)
  }
}

/** A round may end inside a commit. Recovery would find its records, and warn that the segments are newer. */
function isInJournal({ extents, ring }: Partition): boolean {
  return extents.count > 0 && extents.positionAt(extents.count - 1) >= ring.headPosition
}
