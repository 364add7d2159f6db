/**
 * Subscribe: reads a topic without a group.
 * Runs on: main. Touches: the call's subscriptions.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Offsets } from '#core/client/resume-token.js'
import type { WrittenStart } from '#core/client/start-text.js'
import { earliestOffset } from '#core/client/subscription.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { compactedOffsetsOf, eachOf, placesOf, readStart } from '#core/frontend/http/records/partition-ranges.js'
import {
  RecordService,
  type Start,
  SubscribeRequestSchema,
  SubscribeResponseSchema,
} from '../generated/streambus.generated.js'
import type { GrpcCall } from '../grpc-call.js'
import { method, numberOf, requireCurrent } from '../method.js'
import { decode } from '../records/decode.js'
import { Deliveries, type Feed } from '../records/deliveries.js'
import { asTemporary } from '../status.js'

const growthIntervalMs = 1000
const readFewer = 'Name some in `partitions`'
const noEnd = Number.POSITIVE_INFINITY

export const subscribe = method(RecordService.method.subscribe, async (call) => {
  const request = decode(SubscribeRequestSchema, await call.readFirst())
  const { filter, untilEnd, ends } = request
  call.require('Subscribe', request.topic)
  let topic = call.services.topicNamed(call, request.topic)
  const named = [...new Set(request.partitions)].map((one) => call.services.partitionNamed(call, topic.name, one))
  const partitions = (named.length > 0 ? named : topic.partitions).map(({ partition }) => partition)
  const deliveries = new Deliveries(call)
  deliveries.requireSpace(partitions.length, readFewer)
  const hasEnds = Object.keys(ends).length > 0
  const start = startOf(call, topic, request.start)
  const places = (await placesOf(call, topic, partitions, start)).map((place) => {
    return { ...place, endOffset: hasEnds ? numberOf('an end', ends[place.partition] ?? 0) : place.endOffset }
  })
  const compacted = await compactedOffsetsOf(call, topic, places, start)
  call.send(SubscribeResponseSchema, {
    kind: {
      case: 'started',
      value: {
        topicId: topic.topicId,
        next: byPartition(places, 'offset'),
        compacted: Object.fromEntries(Object.entries(compacted).map(([one, offset]) => [one, BigInt(offset)])),
      },
    },
    ends: untilEnd ? byPartition(places, 'endOffset') : {},
  })

  // One more, so that the call stays open until every partition has accepted its offset and the filter.
  let unfinishedCount = places.length + 1
  const finishOne = (): void => void (--unfinishedCount === 0 && call.end())
  const follow = async (partition: number, nextOffset: number, untilOffset: number): Promise<void> => {
    const sent = (): void => {
      if (feed.nextOffset < untilOffset || !deliveries.has(feed)) return
      deliveries.remove(feed)
      finishOne()
    }
    const failed = (error: StreamBusError): void => call.fail(asTemporary(error))
    const feed: Feed = {
      topic,
      partition,
      filter,
      lease: 0,
      nextOffset,
      compactedOffset: compacted[partition],
      untilOffset,
      windowBytes: () => noEnd,
      sent,
      failed,
    }
    await deliveries.add(feed)
    sent()
  }
  await eachOf(places, ({ partition, offset, endOffset }) => follow(partition, offset, untilEnd ? endOffset : noEnd))
  finishOne()
  if (untilEnd || named.length > 0) return
  call.every(growthIntervalMs, () => {
    const knownCount = topic.partitions.length
    topic = call.services.context.cluster.image().topicById(topic.topicId) ?? topic
    deliveries.requireSpace(topic.partitions.length, readFewer)
    for (const { partition } of topic.partitions.slice(knownCount))
      call.attempt(() => follow(partition, earliestOffset, noEnd))
  })
})

export function startOf(call: GrpcCall, topic: TopicImage, start: Start | undefined): WrittenStart {
  if (start?.kind.case !== 'offsets') return readStart(call, topic, 'from', start?.kind.value || 'earliest')
  const { topicId, next, compacted } = start.kind.value
  if (topicId !== '' && topicId !== topic.topicId) {
    const remedy = 'The topic was deleted and created again. Start without these offsets.'
    throw new StreamBusError('UNKNOWN_TOPIC_ID', `the offsets belong to another topic called ${topic.name}`, { remedy })
  }
  for (const partition of Object.keys(next).map(Number)) {
    if (topicId !== '') requireCurrent(call, topic, partition + 1)
    call.services.partitionNamed(call, topic.name, partition)
  }
  const offsets = offsetsIn(next)
  return Object.keys(compacted).length === 0 ? { offsets } : { offsets, compacted: offsetsIn(compacted) }
}

function offsetsIn(map: Record<number, bigint>): Offsets {
  return Object.fromEntries(Object.entries(map).map(([one, offset]) => [one, numberOf('an offset', offset)]))
}

export function byPartition<Key extends string>(
  places: readonly Record<Key | 'partition', number>[],
  key: Key,
): Record<number, bigint> {
  return Object.fromEntries(places.map((place) => [place.partition, BigInt(place[key])]))
}
