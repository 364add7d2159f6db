/**
 * Checks that reads by key would find every stored record of a topic, before it gets a key index. A large topic takes
 * several requests, and each continues where the last one stopped.
 * Runs on: main. Touches: the partitions (reads).
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { howToCopyTable } from '#core/cluster/metadata/topic-growth.js'
import { brokerAccount } from '#core/frontend/fair/account.js'
import type { BaseServices } from '#core/frontend/front-end-services.js'
import { brokerSender } from '#core/frontend/shards/sender.js'
import { isMisplaced, keyRulesOf } from '#core/storage/log/key-rules.js'

interface Bounds {
  readonly logStartOffset: number
  readonly lastStableOffset: number
  readonly highWatermark: number
}

/** One request checks for this long, which is well within the timeouts of clients. */
export const keyPlaceLimits = { requestMs: 5000 }

const readOptions = { maxBytes: 256 * 1024, waitMs: 1000, sender: brokerSender }
/** For each unfinished check, the offset up to which each partition is done. */
const progressByTopic = new Map<Uuid, number[]>()

/** Rejects with INVALID_CONFIG for a misplaced key, and with KEY_INDEX_BUILDING if it needs another request. */
export async function checkKeyPlaces(services: BaseServices, topic: TopicImage): Promise<void> {
  if (keyRulesOf(topic, 0).partitionCount <= 1) return
  const { cluster, loop } = services.context
  const bounds: Bounds[] = []
  for (const { partitionId } of topic.partitions) bounds.push(await services.questions.describe(partitionId))
  const known = progressByTopic.get(topic.topicId)
  // More partitions give the keys other places.
  const earlier = known?.length === bounds.length ? known : []
  const offsets = bounds.map(({ logStartOffset }, partition) => Math.max(logStartOffset, earlier[partition] ?? 0))
  for (const other of progressByTopic.keys()) if (!cluster.image().topicById(other)) progressByTopic.delete(other)
  progressByTopic.set(topic.topicId, offsets)
  const endMs = loop.nowMs() + keyPlaceLimits.requestMs
  for (const [partition, { lastStableOffset, highWatermark }] of bounds.entries()) {
    while (offsets[partition]! < highWatermark) {
      const from = offsets[partition]!
      // Aborted records don't count, but those of an open transaction may.
      offsets[partition] = await checkPiece(services, topic, { partition, from, isCommitted: from < lastStableOffset })
      if (loop.nowMs() >= endMs) throw unfinished(topic, bounds, offsets)
    }
  }
  progressByTopic.delete(topic.topicId)
}

function unfinished({ name }: TopicImage, bounds: readonly Bounds[], offsets: readonly number[]): StreamBusError {
  const done = bounds.reduce((sum, { logStartOffset }, partition) => sum + offsets[partition]! - logStartOffset, 0)
  const total = bounds.reduce((sum, { logStartOffset, highWatermark }) => sum + highWatermark - logStartOffset, 0)
  const percent = Math.min(99, Math.floor((100 * done) / total))
  return new StreamBusError('KEY_INDEX_BUILDING', `the broker has checked ${percent} % of the keys of topic ${name}`, {
    remedy: 'Repeat the change, and it continues there.',
  })
}

/** Returns the offset that is next. */
async function checkPiece(
  services: BaseServices,
  topic: TopicImage,
  {
    partition,
    from,
    isCommitted,
  }: { readonly partition: number; readonly from: number; readonly isCommitted: boolean },
): Promise<number> {
  const { cache } = services.queues
  const rules = keyRulesOf(topic, partition)
  const piece = await cache.read(topic.partitions[partition]!.partitionId, from, { ...readOptions, isCommitted })
  for (const batch of piece.batches) {
    if (batch.view.isControl || batch.view.recordCount === 0) continue
    await services.context.router.turns.turn(brokerAccount, 'records')
    const record = (await cache.open(piece, batch, brokerAccount)).readerFrom(from)
    while (record.next()) {
      if (record.keyStart < 0 || !isMisplaced(rules, record.bytes, record.keyStart, record.keyEnd)) continue
      const what = `reads would look for the key of record ${partition}:${record.offset} in another partition`
      const advice = `Copy it to a new topic that has the index; ${howToCopyTable}`
      throw new StreamBusError('INVALID_CONFIG', `topic ${topic.name} can't get a key index: ${what}. ${advice}`)
    }
  }
  return Math.max(piece.nextOffset, piece.logStartOffset)
}
