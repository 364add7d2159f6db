/**
 * An open loop: sends each step's records when they are due, regardless of how the broker responds.
 * Runs on: load threads. Touches: the alarm that the pacer rings, the clock. Never: timers, which fire a millisecond
 * late and more.
 */
import { clockMs } from '../clock.js'

/** Which records this thread sends, and when. */
export interface Schedule {
  readonly startMs: number
  readonly seconds: number
  readonly stepMs: number
  /** Records a second, over all threads. */
  readonly rate: number
  readonly threadIndex: number
  readonly threadCount: number
}

/** The interval between steps that have records, which is the pacer's alarm interval. */
export function alarmIntervalMs(rate: number, stepMs: number): number {
  return Math.max(stepMs, 1000 / rate)
}

/** Returns how many records are due by `step`, over all threads. */
function dueCount({ rate, stepMs, seconds }: Schedule, step: number): number {
  const elapsedMs = Math.min((step + 1) * intervalOf(rate, stepMs), seconds * 1000)
  // The epsilon keeps a floating-point rounding error from dropping a record.
  return Math.floor((elapsedMs * rate) / 1000 + 1e-6)
}

const intervalOf = alarmIntervalMs

/** Returns this thread's share of `count` records. Record i belongs to thread i % threadCount. */
function shareOf({ threadIndex, threadCount }: Schedule, count: number): number {
  return Math.floor((count + threadCount - 1 - threadIndex) / threadCount)
}

export interface PacedWork {
  /** Sends records. If it returns a promise, wait for it before sending more. */
  send(count: number, dueMs: number): Promise<void> | undefined
  /** Reports how late a step was, not counting time spent waiting for a promise from `send`. */
  late(lateMs: number): void
  isStopped(): boolean
}

export async function paced(schedule: Schedule, alarm: Int32Array, work: PacedWork): Promise<void> {
  const intervalMs = intervalOf(schedule.rate, schedule.stepMs)
  const stepCount = Math.ceil((schedule.seconds * 1000) / intervalMs - 1e-9)
  let sentCount = 0
  let freeMs = schedule.startMs
  for (let step = 0; step < stepCount; step++) {
    const dueMs = schedule.startMs + step * intervalMs
    await untilDue(dueMs, alarm, work)
    if (work.isStopped()) return
    const count = shareOf(schedule, dueCount(schedule, step)) - sentCount
    if (count <= 0) continue
    work.late(Math.max(0, clockMs() - Math.max(dueMs, freeMs)))
    sentCount += count
    const held = work.send(count, dueMs)
    if (held === undefined) continue
    await held
    freeMs = clockMs()
  }
}

async function untilDue(dueMs: number, alarm: Int32Array, work: PacedWork): Promise<void> {
  while (!work.isStopped()) {
    const seen = Atomics.load(alarm, 0)
    if (clockMs() >= dueMs) return
    const rung = Atomics.waitAsync(alarm, 0, seen)
    if (rung.async) await rung.value
  }
}
