/**
 * Picks a record's partition. A key is hashed with murmur2, as in Kafka's clients. Records without a key fill a batch
 * for one partition and then move to the next, because a few full batches cost less than many small ones.
 * Runs on: clients, browsers. Touches: nothing.
 */
import { partitionForKey } from '#core/storage/log/murmur2.js'

export class StickyPartitioner {
  private current: number
  private readonly partitionCount: number

  /** `first` can be any whole number. Different clients should use different values. */
  constructor(partitionCount: number, first = 0) {
    this.partitionCount = partitionCount
    this.current = first % partitionCount
  }

  partitionOf(key: Uint8Array | null): number {
    return key === null ? this.current : partitionForKey(key, this.partitionCount)
  }

  /** Call this when a batch for `partition` is full or due. Records without a key then go to another partition. */
  batchSealed(partition: number): void {
    if (partition === this.current) this.current = (this.current + 1) % this.partitionCount
  }
}
