/**
 * Resolves a start position in a topic to an offset in each partition.
 * Runs on: browsers. Touches: the broker.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Client, TopicPartition } from '#src/client/exports.js'
import { exactText } from '../words.js'
import type { RecordPlace, StartPlace } from './place.js'
import { readRecord } from './read-spans.js'
import { lengthOf, placeKey, type ShownRecord, type Span } from './records.js'

export interface WholeTopics {
  /** The current offset range of each partition that can be read. */
  readonly whole: Span[]
  readonly missing: TopicPartition[]
  /** It changes when a topic is created again. */
  readonly ids: string
}

export function isMissingTopic(error: StreamBusError | undefined): boolean {
  return error?.name === 'UNKNOWN_TOPIC_OR_PARTITION' || error?.name === 'UNKNOWN_TOPIC_ID'
}

/** Rejects if a topic does not exist or the user may not see it. */
export async function wholeTopics(
  client: Client,
  topics: readonly string[],
  signal: AbortSignal,
): Promise<WholeTopics> {
  const options = { signal, partial: true }
  const described = await Promise.all(topics.map((topic) => client.admin().describeTopic(topic, options)))
  const found: WholeTopics = { whole: [], missing: [], ids: described.map(({ topicId }) => topicId).join() }
  for (const { name: topic, partitions } of described) {
    for (const { partition, leader, logStartOffset, highWatermark } of partitions) {
      // A read up to the end would wait for a leader, even if a copy can be reached.
      if (highWatermark < 0 || leader < 0) found.missing.push({ topic, partition })
      else found.whole.push({ topic, partition, startOffset: logStartOffset, endOffset: highWatermark })
    }
  }
  return found
}

/** Returns the offset at which each span of `whole` starts for `place`, keyed by `placeKey`. */
export async function startOffsetsOf(
  client: Client,
  whole: readonly Span[],
  place: StartPlace,
  signal: AbortSignal,
): Promise<Map<string, number>> {
  const ends = new Map(whole.map((span) => [placeKey(span), span.endOffset]))
  if (place.kind === 'latest') return ends
  if (place.kind === 'earliest') return new Map(whole.map((span) => [placeKey(span), span.startOffset]))
  if (place.kind === 'record') {
    const record = await recordAt(client, whole, place, { signal })
    const offsets = await startOffsetsOf(client, whole, { kind: 'time', timestampMs: record.timestampMs }, signal)
    return offsets.set(placeKey(record), place.offset)
  }
  const { timestampMs } = place
  const found = await Promise.all(
    [...new Set(whole.map(({ topic }) => topic))].map(async (topic) => {
      const partitions = whole.filter((span) => span.topic === topic).map(({ partition }) => partition)
      const answers = await client.admin().listOffsets(topic, { timestampMs }, { partitions, signal })
      return answers.map(({ partition, offset }): [string, number] => {
        const key = placeKey({ topic, partition })
        const end = ends.get(key) ?? 0
        // A negative offset means that no record is that new.
        return [key, offset < 0 ? end : Math.min(offset, end)]
      })
    }),
  )
  return new Map(found.flat())
}

/** Throws USAGE if there is no such record. */
export async function recordAt(
  client: Client,
  whole: readonly Span[],
  { partition, offset, topic }: RecordPlace,
  options: Parameters<typeof readRecord>[2],
): Promise<ShownRecord> {
  const span = whole.find((one) => one.partition === partition && one.topic === (topic ?? one.topic))
  if (span === undefined) throw new StreamBusError('USAGE', `there is no partition ${partition}`, { remedy: '' })
  const { startOffset, endOffset } = span
  const isThere = offset >= startOffset && offset < endOffset
  if (!isThere) {
    const there =
      lengthOf([span]) === 0 ? 'It is empty.' : `It has ${exactText(startOffset)} to ${exactText(endOffset - 1)}.`
    const message = `partition ${partition} has no record ${exactText(offset)}`
    throw new StreamBusError('USAGE', message, { remedy: there })
  }
  const record = await readRecord(client, { ...span, offset }, options)
  if (record !== undefined) return record
  const message = `partition ${partition} has no record ${exactText(offset)}`
  throw new StreamBusError('USAGE', message, {
    remedy: 'Compaction has removed it, it marks the end of a transaction, or it can’t be read.',
  })
}
