/**
 * The due times of unacknowledged records, grouped, oldest first.
 * Runs on: load threads. Touches: nothing.
 *
 * The queue reuses its memory and holds no objects, because garbage from a load thread is collected during the
 * measurement.
 */
const firstGroups = 64

export class DueQueue {
  private dues = new Float64Array(firstGroups)
  private counts = new Uint32Array(firstGroups)
  private start = 0
  private end = 0

  push(dueMs: number): void {
    const last = this.end - 1
    if (last >= this.start && this.dues[last] === dueMs) {
      this.counts[last]!++
      return
    }
    if (this.end === this.dues.length) this.grow()
    this.dues[this.end] = dueMs
    this.counts[this.end++] = 1
  }

  /** Removes the oldest `count` records. */
  take(count: number, onGroup: (dueMs: number, count: number) => void): void {
    let left = count
    while (left > 0 && this.start < this.end) {
      const taken = Math.min(left, this.counts[this.start]!)
      onGroup(this.dues[this.start]!, taken)
      this.counts[this.start]! -= taken
      left -= taken
      if (this.counts[this.start] === 0) this.start++
    }
    if (this.start === this.end) this.start = this.end = 0
  }

  /** Moves the remaining groups to the front, doubling the arrays if they are more than half full. */
  private grow(): void {
    const { start, end } = this
    const isCrowded = (end - start) * 2 > this.dues.length
    const dues = isCrowded ? new Float64Array(this.dues.length * 2) : this.dues
    const counts = isCrowded ? new Uint32Array(dues.length) : this.counts
    dues.set(this.dues.subarray(start, end))
    counts.set(this.counts.subarray(start, end))
    this.dues = dues
    this.counts = counts
    this.start = 0
    this.end = end - start
  }
}
