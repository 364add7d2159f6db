/**
 * Measures how late the main thread's timers fire: 50 times a second, or twice a second when it is nearly idle. Node's
 * own monitor can't slow down, and would be most of an idle broker's work.
 * Runs on: main. Touches: one timer, while a histogram is being filled.
 */
import { createHistogram, performance, type RecordableHistogram } from 'node:perf_hooks'

const busyIntervalMs = 20
const idleIntervalMs = 500
/** Main is idle while it works for less than this share of `idleIntervalMs`. */
const idleShare = 0.03

const histograms = new Set<RecordableHistogram>()
let timer: NodeJS.Timeout | undefined
let intervalMs = busyIntervalMs
let sampledMs = 0
let windowStart = { atMs: 0, activeMs: 0 }

function sample(): void {
  const nowMs = performance.now()
  const lateMicroseconds = Math.max(1, Math.round((nowMs - sampledMs - intervalMs) * 1000))
  for (const histogram of histograms) histogram.record(lateMicroseconds)
  sampledMs = nowMs
  if (nowMs - windowStart.atMs < idleIntervalMs - busyIntervalMs) return
  const { active: activeMs } = performance.eventLoopUtilization()
  const isIdle = activeMs - windowStart.activeMs < idleShare * (nowMs - windowStart.atMs)
  windowStart = { atMs: nowMs, activeMs }
  if (isIdle !== (intervalMs === idleIntervalMs)) restart(isIdle ? idleIntervalMs : busyIntervalMs)
}

function restart(everyMs: number): void {
  clearInterval(timer)
  intervalMs = everyMs
  sampledMs = performance.now()
  timer = setInterval(sample, everyMs).unref()
}

/** The delays since its last reset. */
export class LoopDelay {
  private readonly histogram = createHistogram()

  enable(): void {
    if (histograms.size === 0) restart(busyIntervalMs)
    histograms.add(this.histogram)
  }

  disable(): void {
    histograms.delete(this.histogram)
    if (histograms.size === 0) clearInterval(timer)
  }

  percentileMs(percentile: number): number {
    return this.histogram.percentile(percentile) / 1000
  }

  reset(): void {
    this.histogram.reset()
  }
}
