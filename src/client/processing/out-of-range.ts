/**
 * Handles a committed offset that is out of range: the group continues with the next available record and reports the
 * gap.
 * Runs on: main thread of clients, browsers. Touches: the feed.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ConsumerFeed, FeedPart } from '../consumer-feed.js'
import { specialTimestamps } from '../start-point.js'

const keepLonger = "Raise the topic's retention.ms or retention.bytes, or add consumers to the group."
const lostEnd = 'It continues with the next record. The broker has lost records: look in its log.'

/** Returns the warning. Rejects if the broker can't report the partition's offsets now. */
export async function continueInRange(feed: ConsumerFeed, part: FeedPart, group: string): Promise<StreamBusError> {
  const { topic, partition, partitionId, subscription } = part
  const at = subscription.nextOffset
  const [first, next] = await Promise.all([
    feed.lookUp(partitionId, specialTimestamps.earliest),
    feed.lookUp(partitionId, specialTimestamps.latest),
  ])
  const name = `${topic}-${partition}`
  const isBelow = at < first.offset
  const what = isBelow
    ? `${first.offset - at} records of ${name} were deleted before group "${group}" read them`
    : `${name} ends at offset ${next.offset}, and group "${group}" was at ${at}`
  feed.continueAt(part, isBelow ? first.offset : next.offset)
  return new StreamBusError('OFFSET_OUT_OF_RANGE', what, { remedy: isBelow ? keepLonger : lostEnd })
}
