/**
 * Shrinks the extent indexes that a burst made large. Otherwise each partition would keep room for as many batches as
 * it ever had in the journal: megabytes, after its copy has caught up.
 * Runs on: shard worker. Touches: its partitions' extent indexes.
 */
import type { Shard } from './shard.js'

export class ExtentSweep {
  private readonly shard: Pick<Shard, 'journal' | 'volatileRing' | 'partitions'>
  private sweptPosition = 0

  constructor(shard: ExtentSweep['shard']) {
    this.shard = shard
  }

  /** Call it about once a second. It reads every partition, so it waits until a journal's worth is overwritten. */
  look(): void {
    const { journal, volatileRing, partitions } = this.shard
    const position = journal.floorPosition + volatileRing.floorPosition
    if (position - this.sweptPosition < journal.bytes.length) return
    this.sweptPosition = position
    for (const { extents, ring } of partitions.values()) extents.shrink(ring.floorPosition)
  }
}
