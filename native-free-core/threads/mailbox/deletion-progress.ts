/**
 * The metadata version up to which each shard has closed deleted partitions and moved their folders away.
 * Runs on: main (makes the memory), shards. Touches: that memory.
 */

export function createDeletionProgress(shardCount: number): SharedArrayBuffer {
  return new SharedArrayBuffer(shardCount * BigInt64Array.BYTES_PER_ELEMENT)
}

export class DeletionProgress {
  private readonly versions: BigInt64Array

  constructor(memory: SharedArrayBuffer) {
    this.versions = new BigInt64Array(memory)
  }

  note(shard: number, version: number): void {
    Atomics.store(this.versions, shard, BigInt(version))
  }

  haveAllReached(version: number): boolean {
    return this.versions.every((_, shard) => Atomics.load(this.versions, shard) >= version)
  }
}
