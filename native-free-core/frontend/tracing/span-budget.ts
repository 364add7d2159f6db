/**
 * Holds all front ends of a broker to `tracingSpansPerSecond`, and counts the spans beyond it.
 * Runs on: front-end threads, each with its own object; main refills it. Touches: its shared memory.
 */
const leftAt = 0
const secondAt = 1
const droppedAt = 2
/** A principal gets this part of what the others leave, so one that samples everything can't crowd them out. */
const maxShare = 0.9

export class SpanBudget {
  readonly memory: SharedArrayBuffer
  private readonly cells: Int32Array
  /** What each principal has taken on this thread in `second`. */
  private readonly taken = new Map<string, number>()
  private second = 0

  constructor(memory = new SharedArrayBuffer(3 * Int32Array.BYTES_PER_ELEMENT)) {
    this.memory = memory
    this.cells = new Int32Array(memory)
  }

  /** Starts the next second. */
  refill(spanCount: number): void {
    Atomics.store(this.cells, leftAt, spanCount)
    Atomics.add(this.cells, secondAt, 1)
  }

  leftFor(principal: string): number {
    const second = Atomics.load(this.cells, secondAt)
    if (second !== this.second) this.taken.clear()
    this.second = second
    const own = this.taken.get(principal) ?? 0
    return Math.max(0, Math.ceil(maxShare * (Atomics.load(this.cells, leftAt) + own)) - own)
  }

  /** Returns how many of the wanted spans may be made. The others count as dropped, and so do the skipped ones. */
  take(principal: string, wantedCount: number, skippedCount: number): number {
    const count = Math.min(wantedCount, this.leftFor(principal))
    Atomics.sub(this.cells, leftAt, count)
    Atomics.add(this.cells, droppedAt, wantedCount - count + skippedCount)
    if (count > 0) this.taken.set(principal, (this.taken.get(principal) ?? 0) + count)
    return count
  }

  /** Returns how many spans were dropped since the last call. */
  takeDroppedCount(): number {
    return Atomics.exchange(this.cells, droppedAt, 0)
  }
}
