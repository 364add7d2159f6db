/**
 * This broker's writers of the last hour: their rates and their refusals, by topic, user and client.
 * Runs on: main. Touches: the thread's write counters.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { hourMs } from '../figures/history.js'
import type { WriteCount, WriteCounters } from '../figures/write-counters.js'

export interface WriterRow extends Omit<WriteCount, 'records' | 'error'> {
  readonly perS: number
  readonly error: string
  /** -1 without refusals. */
  readonly refusedAgeMs: number
}

interface Entry {
  readonly row: Omit<WriterRow, 'perS' | 'refusedAgeMs'>
  /** Those of the last few spans. */
  rates: readonly number[]
  readonly activeMs: number
  readonly refusedMs: number
}

const minSpanMs = 1900
/** Many writers send in bursts, so a rate covers about 20 seconds. */
const maxSpans = 10

export class Writers {
  private readonly counters: WriteCounters
  /** The writer that has been quiet for longest comes first. */
  private readonly entries = new Map<string, Entry>()
  private lookedMs: number

  constructor(counters: WriteCounters, nowMs: number) {
    this.counters = counters
    this.lookedMs = nowMs
  }

  /** Call it about once a second. */
  look(nowMs: number): void {
    const spanMs = nowMs - this.lookedMs
    if (spanMs < minSpanMs) return
    this.lookedMs = nowMs
    for (const count of this.counters.take()) this.add(count, spanMs, nowMs)
    for (const [key, entry] of this.entries) {
      if (entry.activeMs === nowMs) break
      if (nowMs - entry.activeMs > hourMs || this.entries.size > fixedLimits.pipelineWriters) this.entries.delete(key)
      else if (entry.rates.some((rate) => rate > 0)) entry.rates = [...entry.rates, 0].slice(-maxSpans)
    }
  }

  /** The most recent writers come first. */
  rows(nowMs: number): WriterRow[] {
    return Array.from(this.entries.values(), ({ row, rates, refusedMs }) => {
      const perS = rates.reduce((sum, rate) => sum + rate, 0) / rates.length
      return nowMs - refusedMs > hourMs
        ? { ...row, perS, refused: 0, error: '', message: '', refusedAgeMs: -1 }
        : { ...row, perS, refusedAgeMs: nowMs - refusedMs }
    }).reverse()
  }

  private add({ records, ...count }: WriteCount, spanMs: number, nowMs: number): void {
    const key = JSON.stringify([count.topic, count.user, count.client])
    const known = this.entries.get(key)
    const refusedMs = known?.refusedMs ?? Number.NEGATIVE_INFINITY
    const refused = count.refused + (nowMs - refusedMs > hourMs ? 0 : known!.row.refused)
    const row = { ...(count.refused > 0 ? count : (known?.row ?? count)), refused }
    const rates = [...(known?.rates ?? []), (1000 * records) / spanMs].slice(-maxSpans)
    this.entries.delete(key)
    this.entries.set(key, { row, rates, activeMs: nowMs, refusedMs: count.refused > 0 ? nowMs : refusedMs })
  }
}
