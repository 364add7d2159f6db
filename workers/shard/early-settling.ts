/**
 * Decides when to settle even though the journal has space. Recovery opens every log that has any records in the
 * journal, so one small record in each of very many partitions would make it slow.
 * Runs on: shard worker. Touches: its partitions (reads).
 *
 * Writes that keep coming to all partitions would keep the settler busy for ever. So a log is settled early only once
 * in `refillMs`, on average.
 */
import type { Journal } from '../shared/journal.js'
import type { Partition } from './partition.js'

/** Recovery takes one or two seconds for this many logs. */
const manyLogs = 4096
/** The oldest go first, in small rounds: only a finished round spares recovery any work. */
const logsPerRound = 2048
const countIntervalMs = 250
const refillMs = 120_000

export interface EarlyRound {
  readonly endPosition: number
  /** True if logs become unsettled faster than they are settled. */
  readonly isFarBehind: boolean
}

type Logs = ReadonlyMap<number, Pick<Partition, 'isSettled' | 'extents'>>

export class EarlySettling {
  private readonly partitions: Logs
  private readonly journal: Pick<Journal, 'committedPosition'>
  private nextCountMs = Number.NEGATIVE_INFINITY
  /** Where the journal ended when few logs were unsettled, so that an idle shard doesn't count again. */
  private calmPosition = -1
  /** Earlier rounds have used up the allowance until this time. */
  private paidUntilMs = Number.NEGATIVE_INFINITY

  constructor(partitions: Logs, journal: Pick<Journal, 'committedPosition'>) {
    this.partitions = partitions
    this.journal = journal
  }

  /** Call it between rounds, with a monotonic clock. Returns undefined if no round is due. */
  nextRound(nowMs: number): EarlyRound | undefined {
    const { partitions, journal } = this
    if (partitions.size < manyLogs || journal.committedPosition === this.calmPosition) return undefined
    if (nowMs < this.nextCountMs || nowMs < this.paidUntilMs) return undefined
    const positions: number[] = []
    for (const { isSettled, extents } of partitions.values()) {
      if (!isSettled) positions.push(extents.positionAt(extents.settledCount))
    }
    if (positions.length < manyLogs) {
      this.calmPosition = journal.committedPosition
      this.nextCountMs = nowMs + countIntervalMs
      return undefined
    }
    this.paidUntilMs = Math.max(this.paidUntilMs, nowMs - refillMs) + (refillMs * logsPerRound) / partitions.size
    const endPosition = Float64Array.from(positions).sort()[logsPerRound]!
    return { endPosition, isFarBehind: positions.length > manyLogs + logsPerRound }
  }
}
