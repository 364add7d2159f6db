/**
 * When a client last got something done in each of its lanes, such as partitions, and its longest gap.
 * Runs on: the clients' host.
 */
export class Progress {
  /** By lane. */
  private readonly doneAtMs: number[]
  /** By lane: when the latest work that is done was begun. Older work may have been on its way before a fault. */
  private readonly begunAtMs: number[]
  private longestMs = 0

  constructor(laneCount = 1) {
    this.doneAtMs = Array<number>(laneCount).fill(performance.now())
    this.begunAtMs = Array<number>(laneCount).fill(0)
  }

  note(begunAtMs: number, lane = 0): void {
    const nowMs = performance.now()
    this.longestMs = Math.max(this.longestMs, nowMs - this.doneAtMs[lane]!)
    this.doneAtMs[lane] = nowMs
    this.begunAtMs[lane] = Math.max(this.begunAtMs[lane]!, begunAtMs)
  }

  /** Whether every lane has finished work that was begun after this time. */
  isPast(timeMs: number): boolean {
    return this.begunAtMs.every((begunAtMs) => begunAtMs > timeMs)
  }

  /** Returns the longest gap that has ended since the last call. */
  takeGapMs(): number {
    const { longestMs } = this
    this.longestMs = 0
    return longestMs
  }
}
