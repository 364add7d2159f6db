/**
 * The clock by which the time limits of handlers run out.
 * Runs on: main thread of clients, browsers. Touches: a timer, while a call has a limit.
 *
 * A call must not fail because its neighbours block the thread. Nobody can tell which call has blocked it, so that time
 * is shared among the calls: twelve that compute for a second each have used about a second each.
 */
export interface TimedCall {
  /** By this clock. `startLimit` sets it. */
  deadlineMs: number
  timedOut(): void
}

const tickMs = 25
const signOfLifeMs = 500

/** They are called twice a second, while calls have limits and the thread doesn't hang. */
export const lifeListeners = new Set<() => void>()

const calls = new Set<TimedCall>()
let timer: ReturnType<typeof setInterval> | undefined
let clockMs = 0
let [advancedMs, tickedMs, signedMs] = [0, 0, 0]
let peakCount = 0

export function startLimit(call: TimedCall, limitMs: number): void {
  if (calls.size === 0) {
    advancedMs = tickedMs = performance.now()
    peakCount = 0
    timer = setInterval(tick, tickMs)
  }
  advance(calls.size || 1)
  call.deadlineMs = clockMs + limitMs
  peakCount = Math.max(peakCount, calls.add(call).size)
}

export function endLimit(call: TimedCall): void {
  if (!calls.delete(call)) return
  // This call has probably been the one that blocked, so the last few don't get a larger share than the first.
  advance(peakCount)
  if (calls.size === 0) clearInterval(timer)
}

function advance(sharerCount: number): void {
  const nowMs = performance.now()
  clockMs += (nowMs - advancedMs) / (nowMs - tickedMs > 2 * tickMs ? sharerCount : 1)
  advancedMs = nowMs
  noteLife(nowMs)
}

export function noteLife(nowMs: number): void {
  if (Math.abs(nowMs - signedMs) < signOfLifeMs) return
  signedMs = nowMs
  for (const listener of lifeListeners) listener()
}

function tick(): void {
  advance(calls.size)
  tickedMs = advancedMs
  for (const call of calls) {
    if (call.deadlineMs > clockMs) continue
    endLimit(call)
    call.timedOut()
  }
}
