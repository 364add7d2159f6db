/**
 * Counts how often compaction has replaced a partition's files, which keep their names. The shard increments the count
 * before it touches a file. A read is valid only if the count afterwards is the same as when the shard named the file.
 * Runs on: shards, the read worker. Touches: memory that they share.
 */

/** Partitions share these. That costs a repeated read now and then. */
const slotCount = 1024

export function createRewriteCounter(): SharedArrayBuffer {
  return new SharedArrayBuffer(slotCount * Uint32Array.BYTES_PER_ELEMENT)
}

export class RewriteCounter {
  private readonly slots: Uint32Array

  constructor(memory = createRewriteCounter()) {
    this.slots = new Uint32Array(memory)
  }

  of(partitionId: number): number {
    return Atomics.load(this.slots, partitionId % slotCount)
  }

  add(partitionId: number): void {
    Atomics.add(this.slots, partitionId % slotCount, 1)
  }
}
