/**
 * Estimates how many bytes a thread has allocated by sampling its heap usage. Between two collections the heap grows by
 * exactly what was allocated. Allocations between a collection and the last sample before it are missed. With samples
 * 10 ms apart that is a few percent, because collections happen a few times a second.
 * Runs on: every thread that counts itself. Touches: nothing.
 *
 * V8's v8.GCProfiler would be exact, but is not used. Once stopped, it keeps recording each collection until a full one
 * removes it (seen in Node.js 20). With 100 profilers, at one per second per shard, a pause takes 6 ms rather than 0.1.
 * Memory grows as well, which test/unit/metrics/collections.test.ts checks.
 */

/** A sample costs 0.8 µs and 400 bytes of heap. */
export const heapSampleIntervalMs = 10

export class HeapAllocationTracker {
  private usedBytes: number

  /** `usedBytes` is the current heap usage. */
  constructor(usedBytes: number) {
    this.usedBytes = usedBytes
  }

  /** Returns the bytes allocated since the last sample, or 0 if more than that was collected meanwhile. */
  look(usedBytes: number): number {
    const grownBytes = usedBytes - this.usedBytes
    this.usedBytes = usedBytes
    return Math.max(0, grownBytes)
  }
}
