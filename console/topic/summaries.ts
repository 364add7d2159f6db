/**
 * Looks up the figures of specific topics in the broker's list of all topics.
 * Runs on: browsers. Touches: the broker.
 */
import type { TopicSummary } from '#core/wire/protocol/codecs.generated.js'
import type { Client } from '#src/client/exports.js'
import { listTopics } from '../store/broker.js'

const pageLength = 100
/** If more pages of topic names contain this name, the page goes without the topic's figures. */
const maxPages = 5

/** The list position at which each topic was last found. The names before it rarely change. */
const places = new Map<string, number>()

export async function summariesOf(
  client: Client,
  topics: readonly string[],
  signal: AbortSignal,
): Promise<readonly TopicSummary[]> {
  const found = await Promise.all(topics.map((topic) => summaryOf(client, topic, signal)))
  return found.filter((summary) => summary !== undefined)
}

async function summaryOf(client: Client, topic: string, signal: AbortSignal): Promise<TopicSummary | undefined> {
  const known = places.get(topic)
  const query = { query: topic, sort: 'name' } as const
  if (known !== undefined) {
    const { items } = await listTopics(client, { ...query, skip: known, limit: 1 }, signal)
    if (items[0]?.name === topic) return items[0]
    places.delete(topic)
  }
  for (let page = 0; page < maxPages; page++) {
    const skip = page * pageLength
    const { total, items } = await listTopics(client, { ...query, skip, limit: pageLength }, signal)
    const index = items.findIndex(({ name }) => name === topic)
    if (index >= 0) {
      places.set(topic, skip + index)
      return items[index]
    }
    if (total <= skip + pageLength) break
  }
  return undefined
}
