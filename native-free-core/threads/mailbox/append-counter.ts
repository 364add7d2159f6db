/**
 * Counts how much all shards of a broker have appended, with one counter in shared memory. A flag beside it is set when
 * a shard can no longer append.
 * Runs on: main (makes the memory), shards. Touches: that memory.
 */

/**
 * The counter's unit, to which each append is rounded up. It keeps the 32 bits from wrapping (at 256 GiB) between two
 * samples.
 */
const unitBytes = 64

export function createAppendCounter(): SharedArrayBuffer {
  return new SharedArrayBuffer(8)
}

export class AppendCounter {
  private readonly words: Int32Array

  constructor(memory: SharedArrayBuffer) {
    this.words = new Int32Array(memory)
  }

  add(lengthBytes: number): void {
    Atomics.add(this.words, 0, Math.ceil(lengthBytes / unitBytes))
  }

  noteOfflineShard(): void {
    Atomics.store(this.words, 1, 1)
  }

  get hasOfflineShard(): boolean {
    return Atomics.load(this.words, 1) === 1
  }

  /** The current count, to pass to `bytesSince`. */
  get mark(): number {
    return Atomics.load(this.words, 0)
  }

  bytesSince(mark: number): number {
    return ((this.mark - mark) >>> 0) * unitBytes
  }
}
