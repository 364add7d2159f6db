/**
 * Lets days pass in a moment. The wall clock, the monotonic clocks and the times of files leap together, so a broker
 * takes it for time in which it ran. The file in STREAMBUS_TEST_LEAPS lists the leaps. Timers keep their real length.
 * Runs on: every thread of a program under test, preloaded by `node --import`. Touches: the clocks, that file (reads).
 */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

export interface Leap {
  /** By the real clock. Announce a leap well before, so that all threads take it at once. */
  readonly atMs: number
  /** The sum of this leap and all earlier ones. */
  readonly aheadMs: number
}

const lookMs = 20
const { now: realNow } = Date
const realSteadyNow = performance.now.bind(performance)
const realNanos = process.hrtime.bigint
const { statSync: realStat } = fs
let leaps: readonly Leap[] = []
let nextLookMs = 0

function aheadMs(realMs = realNow()): number {
  if (realNow() >= nextLookMs) {
    nextLookMs = realNow() + lookMs
    leaps = JSON.parse(fs.readFileSync(process.env['STREAMBUS_TEST_LEAPS']!, 'utf8'))
  }
  return leaps.findLast(({ atMs }) => atMs <= realMs)?.aheadMs ?? 0
}

/** The kernel stamps files by the real clock. A time in the real future comes from the program. */
function fileTimeOf(timeMs: number): number {
  return timeMs > realNow() + 60_000 ? timeMs : timeMs + aheadMs(timeMs)
}

function nanos(): bigint {
  return realNanos() + BigInt(aheadMs()) * 1_000_000n
}

function hrtime([sinceSeconds, sinceNanos] = [0, 0]): [number, number] {
  const elapsed = nanos() - BigInt(sinceSeconds) * 1_000_000_000n - BigInt(sinceNanos)
  return [Number(elapsed / 1_000_000_000n), Number(elapsed % 1_000_000_000n)]
}

function statSync(...args: Parameters<typeof realStat>) {
  const stats = realStat(...args)
  if (typeof stats?.mtimeMs !== 'number') return stats
  return Object.assign(stats, {
    mtimeMs: fileTimeOf(stats.mtimeMs),
    birthtimeMs: fileTimeOf(Number(stats.birthtimeMs)),
  })
}

Date.now = () => realNow() + aheadMs()
performance.now = () => realSteadyNow() + aheadMs()
process.hrtime = Object.assign(hrtime, { bigint: nanos })
Object.assign(fs, { statSync })
syncBuiltinESMExports()
