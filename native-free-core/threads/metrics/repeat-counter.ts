/**
 * Counts repeats, so that only the 1st, 2nd, 4th, 8th and so on are logged. A flood must not fill the log.
 * Runs on: every thread. Touches: nothing. The number of keys is bounded; the one silent for longest is dropped.
 */
interface Seen {
  count: number
  lastMs: number
}

export class RepeatCounter {
  private readonly maxKeys: number
  private readonly resetAfterMs: number
  /** Ordered by when each key was last seen. */
  private readonly seen = new Map<string, Seen>()

  constructor(maxKeys: number, resetAfterMs: number) {
    this.maxKeys = maxKeys
    this.resetAfterMs = resetAfterMs
  }

  /** Returns how often the key has been seen since its last long silence, including this time. */
  add(key: string, nowMs: number): number {
    const before = this.seen.get(key)
    const count = before === undefined || nowMs - before.lastMs > this.resetAfterMs ? 1 : before.count + 1
    this.seen.delete(key)
    this.seen.set(key, { count, lastMs: nowMs })
    if (this.seen.size > this.maxKeys) this.seen.delete(this.seen.keys().next().value!)
    return count
  }

  get keyCount(): number {
    return this.seen.size
  }
}

export function isPowerOfTwo(count: number): boolean {
  return (count & (count - 1)) === 0
}
