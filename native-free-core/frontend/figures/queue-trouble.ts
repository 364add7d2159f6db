/**
 * Decides whether a queue needs a look, for the console, the pipeline's map and the choice of queues in the metrics.
 * Runs on: main, and browsers. Touches: nothing.
 */
import { countText } from '#core/base/text/quantities.js'
import type { QueueSummary } from '#core/wire/protocol/queue-documents.js'

/** Longer than a worker takes to restart. */
const unservedMs = 30_000
/** The same as in the alert StreamBusJobsWait. */
const lateMs = 300_000

/** Each completes the sentence "The queue …". */
export type QueueTrouble = 'is held up' | 'has no worker' | 'is behind' | ''

export function troubleOf({
  problem,
  workers,
  oldest,
}: Pick<QueueSummary, 'problem' | 'workers' | 'oldest'>): QueueTrouble {
  const waitedMs = oldest?.waitedMs ?? 0
  if (problem !== '') return 'is held up'
  if (workers === 0 && waitedMs > unservedMs) return 'has no worker'
  return waitedMs > lateMs ? 'is behind' : ''
}

/** Completes the sentence "The queue …". It is empty if no letter is pending, or the caller may not see their topic. */
export function letterTroubleOf({
  dead = 0,
  deadLetterTopic,
  pendingLetters: count,
}: Partial<Pick<QueueSummary, 'dead' | 'deadLetterTopic' | 'pendingLetters'>>): string {
  if (dead === 0 || deadLetterTopic === '' || count === 0) return ''
  return count === undefined ? 'may have dead letters' : `has ${countText(count)} dead letter${count === 1 ? '' : 's'}`
}
