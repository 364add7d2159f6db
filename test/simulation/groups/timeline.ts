/**
 * Virtual time: actions run in the order of their times, and time passes only between them.
 * Runs on: the process that simulates. Touches: itself.
 */
import TinyQueue from 'tinyqueue'

interface Planned {
  readonly atMs: number
  readonly number: number
  readonly action: () => void
}

export class Timeline {
  nowMs = 0
  private readonly heap = new TinyQueue<Planned>([], (one, other) => one.atMs - other.atMs || one.number - other.number)
  private planned = 0

  after(delayMs: number, action: () => void): void {
    this.heap.push({ atMs: this.nowMs + delayMs, number: this.planned++, action })
  }

  runUntil(endMs: number): void {
    while (this.runNext(endMs));
  }

  /** Runs one action. Returns false, with the time at `endMs`, if none is left until then. */
  runNext(endMs: number): boolean {
    const next = this.heap.length > 0 && this.heap.peek()!.atMs <= endMs ? this.heap.pop() : undefined
    this.nowMs = next?.atMs ?? endMs
    next?.action()
    return next !== undefined
  }
}
