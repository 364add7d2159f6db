/**
 * A topic's rates at the time that the page shows.
 * Runs on: browsers. Touches: nothing.
 */
import type { TopicSummary } from '#core/wire/protocol/codecs.generated.js'
import { cursorMs, nowMs, spanMs } from '../frame/clock.js'

/** Returns the write rate now, or at the time under the pointer. */
export function writtenShown({ writtenPoints, writtenPerS }: TopicSummary): number {
  if (cursorMs.value === 0 || writtenPoints.length === 0) return writtenPerS
  const share = 1 - (nowMs.value - cursorMs.value) / spanMs.value
  return writtenPoints[Math.min(writtenPoints.length - 1, Math.floor(share * writtenPoints.length))] ?? -1
}
