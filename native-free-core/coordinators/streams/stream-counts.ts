/**
 * What a partition's leader knows about all its streams, including cold ones: how many each principal has, and when a
 * sweep would find work. Sweeps supply the figures, and every write keeps them current.
 * Runs on: shard worker. Touches: nothing.
 */
import type { EndSweep } from './stream-commands.js'
import { expiryMs, type StreamState } from './stream-state.js'

class SweepTotals {
  readonly counts = new Map<number, number>()
  dueMs = Number.POSITIVE_INFINITY

  add(owner: number, streams: number, dueMs = this.dueMs): void {
    if (streams !== 0) this.counts.set(owner, (this.counts.get(owner) ?? 0) + streams)
    this.dueMs = Math.min(this.dueMs, dueMs)
  }
}

export class StreamCounts {
  /** No record below this offset belongs to a stream that exists. */
  deadBelow = 0
  private totals = new SweepTotals()
  /** The changes since the running sweep began. */
  private sweep: { readonly ticket: number; readonly changes: SweepTotals } | undefined

  constructor(endOffset: number) {
    if (endOffset > 0) this.totals.dueMs = 0
  }

  get dueMs(): number {
    return this.totals.dueMs
  }

  get total(): number {
    let total = 0
    for (const streams of this.totals.counts.values()) total += Math.max(0, streams)
    return total
  }

  /** Never too high. It is too low before the first sweep, and by streams that were deleted during the last one. */
  countOf(owner: number): number {
    return this.totals.counts.get(owner) ?? 0
  }

  written(state: StreamState, baseOffset: number): void {
    const streams = state.life === 'gone' ? -1 : Number(baseOffset === state.firstOffset)
    const dueMs = state.life === 'live' ? expiryMs(state) : 0
    this.totals.add(state.owner, streams, dueMs)
    this.sweep?.changes.add(state.owner, streams, dueMs)
  }

  begin(ticket: number): void {
    this.sweep = { ticket, changes: new SweepTotals() }
  }

  end({ ticket, counts, dueMs, deadBelow }: EndSweep): void {
    if (this.sweep?.ticket !== ticket) return
    this.totals = this.sweep.changes
    this.sweep = undefined
    for (const { owner, streams } of counts) this.totals.add(owner, streams)
    this.totals.add(0, 0, dueMs)
    this.deadBelow = deadBelow
  }
}
