/**
 * Which topics are whole in a point that isn't whole itself, so that one partition doesn't hold back the others.
 * Runs on: the archive worker. Touches: nothing.
 *
 * The topics that are whole in one point can be restored together. A topic without transactions since the last whole
 * point can also be restored beside that point, because it can't have half of one.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { type Catalog, type CatalogTopic, groupsTopicName, isFinal, type PointHead, userTopicsOf } from './catalog.js'

/** What a round has learnt about a point that isn't whole. */
export interface RoundFacts {
  readonly number: number
  /** False if no topic can be whole: schemas may be missing, or a group may be ahead of its topic. */
  readonly isSound: boolean
  /** Each transaction has all of its markers in the complete topics, or none. */
  readonly isHeld: boolean
  /** Whether the round has cut and uploaded all that the topic had. */
  isComplete(topic: CatalogTopic): boolean
  /** Whether the round may have uploaded batches of transactions. */
  hasTransacted(topic: CatalogTopic): boolean
}

/** Reading a point takes up to 120 requests. */
const maxNewerPoints = 8

/** The newest point up to this one in which the topic is whole, or -1. */
export function lastWholeOf(head: PointHead, topic: CatalogTopic): number {
  return topic.lastWhole ?? head.wholeTopics ?? head.lastWhole
}

/** Whether a restore takes the topic from this point without `rough`. */
export function isRestorable(head: PointHead, topic: CatalogTopic): boolean {
  return lastWholeOf(head, topic) === head.number || isFinal(topic)
}

/** Returns the topics with their marks, and `wholeTopics` for the head. */
export function judgeTopics(
  parent: Catalog | undefined,
  topics: Catalog['topics'],
  round: RoundFacts,
): { readonly topics: Catalog['topics']; readonly wholeTopics: number } {
  const before = parent?.head
  // A standby, and an archivist of an earlier release, keep no account of transactions.
  const isUnknown = before !== undefined && !before.isWhole && before.wholeTopics === undefined
  const groups = [...topics.values()].find(({ name, isInternal }) => isInternal && name === groupsTopicName)
  // A transaction includes the offsets that it commits.
  const areTransactionsWhole = round.isHeld && (groups === undefined || round.isComplete(groups))
  const earlier = before?.wholeTopics ?? before?.lastWhole ?? -1
  const marked = (topic: CatalogTopic): CatalogTopic => {
    const stored = parent?.topics.get(topic.topicId)
    const isOpen = topic.partitions.some(({ stable, end }) => stable < end)
    const hasTransacted = isUnknown || isOpen || stored?.hasTransacted === true || round.hasTransacted(topic)
    const isWhole = round.isComplete(topic) && (areTransactionsWhole || !hasTransacted)
    const lastWhole = !round.isSound ? stored?.lastWhole : isWhole ? undefined : (stored?.lastWhole ?? earlier)
    return { ...topic, ...(lastWhole !== undefined && { lastWhole }), ...(hasTransacted && { hasTransacted }) }
  }
  return {
    topics: new Map(Array.from(topics, ([topicId, topic]) => [topicId, marked(topic)])),
    wholeTopics: round.isSound ? round.number : earlier,
  }
}

/** Returns the topics that can join `whole`, the last whole point before `newest`, with their points' numbers. */
export function newerTopicsOf(whole: Catalog, newest: Catalog): Map<Uuid, number> {
  const { head } = newest
  if (head.clusterId !== whole.head.clusterId || head.region.term !== whole.head.region.term) return new Map()
  const names = new Set(Array.from(whole.topics.values(), ({ name }) => name))
  const newer = userTopicsOf(newest).flatMap((topic): [Uuid, number][] => {
    const known = whole.topics.get(topic.topicId)
    const fits = known === undefined ? !names.has(topic.name) : known.home === topic.home && known.state === 'open'
    const number = lastWholeOf(head, topic)
    const isNewer = topic.state === 'open' && topic.hasTransacted !== true && number > whole.head.number
    return fits && isNewer ? [[topic.topicId, number]] : []
  })
  const numbers = [...new Set(newer.map(([, number]) => number))].sort((one, other) => other - one)
  return new Map(newer.filter(([, number]) => number >= (numbers[maxNewerPoints - 1] ?? 0)))
}
