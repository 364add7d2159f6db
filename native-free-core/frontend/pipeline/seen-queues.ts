/**
 * Queues as the pipeline shows them: what a broker sends to another, and what a caller may see of it.
 * Runs on: main. Touches: nothing.
 */
import { isCount, isNumber, listOf, maybe, objectOf } from '#core/base/text/json-shape.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import { roundedSpanText } from '#core/base/text/quantities.js'
import type { TroubledQueue } from '#core/wire/protocol/pipeline-documents.js'
import type { QueueSample } from '../figures/queue-sampler.js'
import { letterTroubleOf, troubleOf } from '../figures/queue-trouble.js'
import { type MayUseTopic, withVisibleProblem } from '../figures/visible-queue.js'
import { isString } from './flow-reports.js'

export type QueueRow = Pick<
  QueueSample,
  'group' | 'topics' | 'deadLetterTopic' | 'workers' | 'oldest' | 'problem' | 'donePerS' | 'deadPerS'
> &
  // A broker before 0.28 sends neither.
  Partial<Pick<QueueSample, 'dead' | 'pendingLetters'>>

const isOldest = objectOf({ topic: isString, id: isString, waitedMs: isNumber })

export const isQueueRow = objectOf({
  group: isString,
  topics: listOf(isString),
  deadLetterTopic: isString,
  workers: isCount,
  oldest: (value) => value === null || isOldest(value),
  problem: isString,
  donePerS: isNumber,
  deadPerS: isNumber,
  dead: maybe(isCount),
  pendingLetters: maybe(isCount),
})

/** Dead letters can wait, so they come after the troubles that hold up jobs. */
const urgencyOf = (queue: QueueRow): number => (troubleOf(queue) !== '' ? 2 : Number(letterTroubleOf(queue) !== ''))

/** Without a topic, it returns only the queues that need a look. With one, that topic's queues come first. */
export function queueRowsOf(samples: readonly QueueSample[], topic: string | null, maxRows: number): QueueRow[] {
  const rankOf = (one: QueueRow): number =>
    topic && (one.topics.includes(topic) || one.deadLetterTopic === topic) ? 3 : urgencyOf(one)
  return samples
    .filter((one) => topic !== null || rankOf(one) > 0)
    .sort((one, other) => rankOf(other) - rankOf(one))
    .slice(0, maxRows)
    .map(({ group, topics, deadLetterTopic, workers, oldest, problem, donePerS, deadPerS, dead, pendingLetters }) => {
      const letters = { deadLetterTopic, dead, ...(pendingLetters !== undefined && { pendingLetters }) }
      return { group, topics, workers, oldest, problem, donePerS, deadPerS, ...letters }
    })
}

export function visiblePartOf(queue: QueueRow, may: MayUseTopic): QueueRow {
  const { oldest, deadLetterTopic } = queue
  return {
    ...withVisibleProblem(queue, may),
    oldest: oldest !== null && may('describe', oldest.topic) ? oldest : null,
    deadLetterTopic: may('describe', deadLetterTopic) ? deadLetterTopic : '',
  }
}

/** Returns the queues that need a look, the most urgent first. */
export function troubledAmong(queues: readonly QueueRow[]): TroubledQueue[] {
  return [...queues].sort((one, other) => urgencyOf(other) - urgencyOf(one)).flatMap(troubledOf)
}

export function troubledOf(queue: QueueRow): TroubledQueue[] {
  const [name, problem, letters] = [aliasOf(queue.group), troubleOf(queue), letterTroubleOf(queue)]
  if (problem !== '') {
    const reason = queue.problem || `its oldest job has waited for ${roundedSpanText(queue.oldest!.waitedMs)}`
    return [{ name, problem, reason: letters === '' ? reason : `${reason}. It also ${letters}` }]
  }
  if (letters === '') return []
  const reason =
    queue.pendingLetters === undefined
      ? `the broker has not been able to read all of ${queue.deadLetterTopic} yet`
      : `fix the cause, and then send the dead letters in ${queue.deadLetterTopic} back`
  return [{ name, problem: letters, reason }]
}
