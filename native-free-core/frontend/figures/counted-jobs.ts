/**
 * Adds to a queue's counts what its coordinator doesn't know. The coordinator takes each offset that it hasn't read for
 * a waiting job, and doesn't follow the dead letters that it has stored.
 * Runs on: front-end threads. Touches: the rings through proxies.
 */
import type { UnreadJobs } from '#core/coordinators/share/messages.js'
import type { QueueDescription, QueueSummary } from '#core/wire/protocol/queue-documents.js'
import type { BaseServices } from '../front-end-services.js'
import { standingsOf } from '../shards/standings.js'

/** If the shards take longer, the upper bound has to do. */
const patienceMs = 500

type CountedQueue = QueueSummary & Partial<Pick<QueueDescription, 'partitions'>>

export async function withCountedJobs<Queue extends CountedQueue>(
  services: BaseServices,
  queue: Queue & UnreadJobs,
): Promise<Queue> {
  const [counted, pendingLetters] = await Promise.all([withoutGaps(services, queue), pendingLettersOf(services, queue)])
  return pendingLetters === undefined ? counted : { ...counted, pendingLetters }
}

async function pendingLettersOf(services: BaseServices, queue: QueueSummary): Promise<number | undefined> {
  if (queue.deadLetterTopic === '') return undefined
  return queue.dead === 0 ? 0 : services.letterCounts.pendingOf(queue.group, queue.deadLetterTopic)
}

async function withoutGaps<Queue extends CountedQueue>(
  services: BaseServices,
  { unread = [], ...rest }: Queue & UnreadJobs,
): Promise<Queue> {
  // A coordinator of 0.26 lacks the two flags.
  const queue = { isExact: false, holdsRetention: false, ...(rest as object) } as Queue
  if (unread.length === 0) return queue
  let { waiting, isExact, partitions } = queue
  const patience = new Promise<[]>((resolve) => services.context.loop.after(patienceMs, () => resolve([])))
  const standings = await Promise.race([standingsOf(services, unread, { isPartial: true }), patience])
  const image = services.context.cluster.image()
  for (const [index, { partitionId, fromOffset, toOffset }] of unread.entries()) {
    const count = standings[index]
    isExact &&= count !== undefined && count.records >= 0 && count.isExact
    const gaps = count === undefined || count.records < 0 ? 0 : toOffset - fromOffset - count.records
    if (gaps === 0) continue
    waiting -= gaps
    const place = image.partitionById(partitionId)
    partitions = partitions?.map((one) => {
      const isHere = one.topic === place?.topic.name && one.partition === place.partition.partition
      return isHere ? { ...one, waiting: one.waiting - gaps } : one
    })
  }
  return { ...queue, waiting, isExact, ...(partitions && { partitions }) }
}
