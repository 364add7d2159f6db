/**
 * Counts what readers were sent, by partition, until somebody takes the counts.
 * Runs on: front-end threads. Touches: nothing.
 */
export interface ReadCount {
  records: number
  bytes: number
}

export class ReadCounters {
  private tallies = new Map<number, ReadCount>()
  /** Caches the last partition, because a fan-out sends the same one to many readers: 2 ns instead of 20. */
  private lastId = -1
  private last: ReadCount = { records: 0, bytes: 0 }

  add(partitionId: number, records: number, bytes: number): void {
    if (partitionId !== this.lastId) this.find(partitionId)
    this.last.records += records
    this.last.bytes += bytes
  }

  private find(partitionId: number): void {
    this.lastId = partitionId
    const known = this.tallies.get(partitionId)
    if (known === undefined) this.tallies.set(partitionId, (this.last = { records: 0, bytes: 0 }))
    else this.last = known
  }

  /** What was sent since the last call. */
  take(): ReadonlyMap<number, ReadCount> {
    const { tallies } = this
    this.tallies = new Map()
    this.lastId = -1
    return tallies
  }
}
