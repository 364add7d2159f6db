/**
 * One rate for all of a broker's background work. It shrinks whenever producers wait, and otherwise grows back.
 * Runs on: main, shards, the archive worker, job workers. Touches: shared memory, without locks: a lost update only
 * makes one pause inexact.
 */

const MiB = 1 << 20

/** The least rate limits each pause. A job stops giving way once that has delayed it by `maxDelayMs`. */
export const backgroundWork = {
  backup: { index: 0, leastBytesPerSecond: 16 * MiB, maxDelayMs: 300_000 },
  compaction: { index: 1, leastBytesPerSecond: 8 * MiB, maxDelayMs: 60_000 },
  'catch-up': { index: 2, leastBytesPerSecond: 32 * MiB, maxDelayMs: 5000 },
} as const

export type BackgroundWork = keyof typeof backgroundWork

/** A job has ended when its kind of work has been idle for this long. */
const idleMs = 10_000
const [leastBytesPerSecond, firstBytesPerSecond] = [8 * MiB, 128 * MiB]
const shrinkFactor = 0.7
/** Many shards may report the same stall. */
const shrinkIntervalMs = 50
const doublingMs = 1000
/** Work at its least rate may exceed the budget. It owes at most this much afterwards. */
const maxDebtMs = 250

const [rateAt, shrunkMsAt, paidUntilMsAt, jobsAt] = [0, 1, 2, 3]
const [resumeMsAt, jobDelayMsAt, totalDelayMsAt, jobFields] = [0, 1, 2, 3]
const fieldCount = jobsAt + jobFields * Object.keys(backgroundWork).length

export class BackgroundBudget {
  readonly memory: SharedArrayBuffer
  private readonly fields: Float64Array
  private readonly nowMs: () => number

  /** `nowMs` must be the same steady clock in all threads. */
  constructor(nowMs: () => number, memory = new SharedArrayBuffer(8 * fieldCount)) {
    this.nowMs = nowMs
    this.memory = memory
    this.fields = new Float64Array(memory)
  }

  /** Whether any background work has run in the last second. */
  get isInUse(): boolean {
    return this.nowMs() < this.fields[paidUntilMsAt]! + 1000
  }

  shrink(): void {
    const nowMs = this.nowMs()
    if (nowMs < this.fields[shrunkMsAt]! + shrinkIntervalMs) return
    const rate = shrinkFactor * Math.min(firstBytesPerSecond, this.bytesPerSecond(nowMs))
    this.fields[rateAt] = Math.max(leastBytesPerSecond, rate)
    this.fields[shrunkMsAt] = nowMs
  }

  /** Returns how many ms the work must pause. That is at least `ownPauseMs`, which its own setting asks for. */
  spend(work: BackgroundWork, sizeBytes: number, ownPauseMs = 0): number {
    const { fields } = this
    const [nowMs, at] = [this.nowMs(), jobAt(work)]
    if (nowMs > fields[at + resumeMsAt]! + idleMs) fields[at + jobDelayMsAt] = 0
    const owedUntilMs = Math.min(nowMs + maxDebtMs, Math.max(nowMs, fields[paidUntilMsAt]!))
    fields[paidUntilMsAt] = owedUntilMs + (1000 * sizeBytes) / this.bytesPerSecond(nowMs)
    // Several tasks of one job may be pausing at once, and their delay counts once.
    const busyUntilMs = Math.max(nowMs, fields[at + resumeMsAt]!)
    const latestMs = busyUntilMs + (1000 * sizeBytes) / backgroundWork[work].leastBytesPerSecond
    const ownMs = nowMs + Math.max(0, ownPauseMs)
    const resumeMs = this.isOverdue(work) ? nowMs : Math.min(latestMs, fields[paidUntilMsAt])
    const delayMs = Math.max(0, resumeMs - Math.max(ownMs, busyUntilMs))
    fields[at + resumeMsAt] = Math.max(busyUntilMs, resumeMs)
    fields[at + jobDelayMsAt]! += delayMs
    fields[at + totalDelayMsAt]! += delayMs
    return Math.max(ownMs, resumeMs) - nowMs
  }

  /** Whether a job is running that no longer gives way. */
  isOverdue(work: BackgroundWork): boolean {
    const at = jobAt(work)
    const isRunning = this.nowMs() <= this.fields[at + resumeMsAt]! + idleMs
    return isRunning && this.fields[at + jobDelayMsAt]! >= backgroundWork[work].maxDelayMs
  }

  totalDelayMs(work: BackgroundWork): number {
    return this.fields[jobAt(work) + totalDelayMsAt]!
  }

  private bytesPerSecond(nowMs: number): number {
    const rate = this.fields[rateAt]!
    return rate === 0 ? Infinity : rate * 2 ** ((nowMs - this.fields[shrunkMsAt]!) / doublingMs)
  }
}

function jobAt(work: BackgroundWork): number {
  return jobsAt + jobFields * backgroundWork[work].index
}
