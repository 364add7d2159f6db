/**
 * Queues as the pipeline shows them: what a broker sends to another, and what a caller may see of it.
 * Runs on: main. Touches: nothing.
 */
import { isCount, isNumber, listOf, objectOf } from '#core/base/text/json-shape.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import { roundedSpanText } from '#core/base/text/quantities.js'
import type { TroubledQueue } from '#core/wire/protocol/pipeline-documents.js'
import type { QueueSample } from '../figures/queue-sampler.js'
import { troubleOf } from '../figures/queue-trouble.js'
import { type MayUseTopic, withVisibleProblem } from '../figures/visible-queue.js'
import { isString } from './flow-reports.js'

export type QueueRow = Pick<
  QueueSample,
  'group' | 'topics' | 'deadLetterTopic' | 'workers' | 'oldest' | 'problem' | 'donePerS' | 'deadPerS'
>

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
})

/** Without a topic, it returns only the queues that need a look. With one, that topic's queues come first. */
export function queueRowsOf(samples: readonly QueueSample[], topic: string | null, maxRows: number): QueueRow[] {
  const rankOf = (one: QueueRow): number =>
    topic && (one.topics.includes(topic) || one.deadLetterTopic === topic) ? 2 : Number(troubleOf(one) !== '')
  return samples
    .filter((one) => topic !== null || rankOf(one) > 0)
    .sort((one, other) => rankOf(other) - rankOf(one))
    .slice(0, maxRows)
    .map(({ group, topics, deadLetterTopic, workers, oldest, problem, donePerS, deadPerS }) => {
      return { group, topics, deadLetterTopic, workers, oldest, problem, donePerS, deadPerS }
    })
}

export function visiblePartOf(queue: QueueRow, may: MayUseTopic): QueueRow {
  const { oldest } = queue
  return { ...withVisibleProblem(queue, may), oldest: oldest !== null && may('describe', oldest.topic) ? oldest : null }
}

export function troubledOf(queue: QueueRow): TroubledQueue[] {
  const problem = troubleOf(queue)
  if (problem === '') return []
  const reason = queue.problem || `its oldest job has waited for ${roundedSpanText(queue.oldest!.waitedMs)}`
  return [{ name: aliasOf(queue.group), problem, reason }]
}
