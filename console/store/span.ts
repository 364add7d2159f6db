/**
 * How much time the tape and the charts cover: five minutes at first, then all that the history has, up to an hour.
 * Runs on: browsers. Touches: nothing.
 */
import { signal } from '@preact/signals'

export const hourMs = 3_600_000
const minSpanMs = 300_000

/** The start of the history, or Infinity while it is unknown. */
export const historyFromMs = signal(Infinity)

export function spanAt(nowMs: number): number {
  return Math.min(hourMs, Math.max(minSpanMs, nowMs - historyFromMs.value))
}
