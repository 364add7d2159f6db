/**
 * How many groups and queues read each topic. The broker answers for one group at a time, and leaves out the groups
 * and topics that the token may not see.
 * Runs on: browsers. Touches: the broker.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Client } from '#src/client/exports.js'
import { partialGroupLag } from '../groups/partial-lag.js'
import { listGroups, listQueues } from '../store/broker.js'
import { exactText, none } from '../words.js'

export interface GroupCounts {
  readonly byTopic: ReadonlyMap<string, number>
  /** False if some groups were not counted. */
  readonly isWhole: boolean
}

const maxGroups = 200
/** The broker's work grows with the partitions that the groups read, so counting stops after this many. */
const maxPartitions = 10_000
const groupsAtOnce = 4

export async function countGroups(
  client: Client,
  signal: AbortSignal,
  { withQueues = false } = {},
): Promise<GroupCounts> {
  const page = { prefix: '', after: '', limit: maxGroups }
  const [{ groups, next }, { queues, next: nextQueue }] = await Promise.all([
    listGroups(client, page, signal),
    withQueues ? listQueues(client, page, signal) : { queues: [], next: '' },
  ])
  const byTopic = new Map<string, number>()
  const count = (topic: string) => byTopic.set(topic, (byTopic.get(topic) ?? 0) + 1)
  for (const topic of queues.flatMap(({ topics }) => topics)) count(topic)
  let partitionCount = 0
  for (let start = 0; start < groups.length; start += groupsAtOnce) {
    if (partitionCount >= maxPartitions) return { byTopic, isWhole: false }
    const asked = groups.slice(start, start + groupsAtOnce).map(({ group }) => partitionsOf(client, group, signal))
    for (const partitions of await Promise.all(asked)) {
      partitionCount += partitions.length
      for (const topic of new Set(partitions.map((one) => one.topic))) count(topic)
    }
  }
  return { byTopic, isWhole: next === '' && nextQueue === '' }
}

async function partitionsOf(client: Client, group: string, signal: AbortSignal) {
  try {
    return await partialGroupLag(client, group, signal)
  } catch (error) {
    // It was deleted after it was listed.
    if (StreamBusError.from(error).name === 'GROUP_ID_NOT_FOUND') return []
    throw error
  }
}

/** "3" or a dash if all groups were counted; otherwise "3+" or "?". */
export function groupCountText({ byTopic, isWhole }: GroupCounts, topic: string): string {
  const count = byTopic.get(topic)
  if (count === undefined) return isWhole ? none : '?'
  return exactText(count) + (isWhole ? '' : '+')
}
