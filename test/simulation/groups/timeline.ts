/**
 * Virtual time: actions run in the order of their times, and time passes only between them.
 * Runs on: the process that simulates. Touches: itself.
 */

interface Planned {
  readonly atMs: number
  readonly number: number
  readonly action: () => void
}

export class Timeline {
  nowMs = 0
  private readonly heap: Planned[] = []
  private planned = 0

  after(delayMs: number, action: () => void): void {
    const { heap } = this
    const entry = { atMs: this.nowMs + delayMs, number: this.planned++, action }
    let at = heap.push(entry) - 1
    while (at > 0) {
      const parent = (at - 1) >> 1
      if (isBefore(heap[parent]!, entry)) break
      heap[at] = heap[parent]!
      at = parent
    }
    heap[at] = entry
  }

  runUntil(endMs: number): void {
    while (this.runNext(endMs));
  }

  /** Runs one action. Returns false, with the time at `endMs`, if none is left until then. */
  runNext(endMs: number): boolean {
    const next = this.heap.length > 0 && this.heap[0]!.atMs <= endMs ? this.take() : undefined
    this.nowMs = next?.atMs ?? endMs
    next?.action()
    return next !== undefined
  }

  private take(): Planned {
    const { heap } = this
    const first = heap[0]!
    const last = heap.pop()!
    if (heap.length === 0) return first
    let at = 0
    for (;;) {
      let child = 2 * at + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++
      if (isBefore(last, heap[child]!)) break
      heap[at] = heap[child]!
      at = child
    }
    heap[at] = last
    return first
  }
}

function isBefore(one: Planned, other: Planned): boolean {
  return one.atMs < other.atMs || (one.atMs === other.atMs && one.number < other.number)
}
