/**
 * Leaves out of a queue's description what a caller may not know about its topics.
 * Runs on: front-end threads. Touches: nothing.
 */
import type { QueueSummary } from '#core/wire/protocol/queue-documents.js'

export type MayUseTopic = (operation: 'describe' | 'read', topic: string) => boolean

export const letterTopicSetting = 'errors.deadletterqueue.topic.name'

/** A problem may name any of the queue's topics, and the refusal of a dead letter may quote its job. */
export function withVisibleProblem<Queue extends Pick<QueueSummary, 'topics' | 'deadLetterTopic' | 'problem'>>(
  queue: Queue,
  may: MayUseTopic,
): Queue {
  const { topics, deadLetterTopic, problem } = queue
  if (problem === '') return queue
  const isShown =
    topics.every((one) => may('read', one)) && (deadLetterTopic === '' || may('describe', deadLetterTopic))
  return isShown ? queue : { ...queue, problem: "it can't read a topic or store its dead letters" }
}

/** The setting is left out, because an empty value would say that the queue drops its failed jobs. */
export function visibleSettings(
  settings: Readonly<Record<string, string>>,
  may: MayUseTopic,
): Readonly<Record<string, string>> {
  const { [letterTopicSetting]: topic = '', ...others } = settings
  return topic === '' || may('describe', topic) ? settings : others
}
