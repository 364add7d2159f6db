/**
 * Which partitions a request means, where they start and end, and the offsets of a start such as `-15m` or a token.
 * Runs on: front-end threads. Touches: the shards through FrontEndServices.
 */
import { lastOffsets, specialTimestamps } from '#core/client/last-offsets.js'
import { compactedOfToken, isResumeToken, type Offsets, offsetsOfToken } from '#core/client/resume-token.js'
import { startOfText, startsInWords, type WrittenStart } from '#core/client/start-text.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isCompacted } from '#core/base/config/topic-config.js'
import { ReaderHistory } from '#core/client/subscription.js'
import { checkDeletions } from '../../reads/missed-deletions.js'
import { offsetForTime } from '../../reads/offset-for-time.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Call } from '../call.js'
import { invalid, shown } from '../../validation/problem.js'
import { requestEnded } from '../request-body.js'

export interface Bounds {
  readonly partition: number
  readonly startOffset: number
  readonly endOffset: number
}

export interface Place extends Bounds {
  readonly offset: number
}

const questionsAtOnce = 256

/** `text` is a list such as `0,4-7`; undefined means all. */
export function partitionsOf(call: Call, topic: TopicImage, text: string | undefined): number[] {
  const all = topic.partitions.map(({ partition }) => partition)
  if (text === undefined) return all
  const isChosen = new Uint8Array(all.length)
  for (const range of text.split(',')) {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? []
    if (!(Number(first) <= Number(last))) throw invalid(`partition is ${shown(text)}; expected a list such as 0,4-7`)
    call.services.partitionNamed(call, topic.name, Number(last))
    isChosen.fill(1, Number(first), Number(last) + 1)
  }
  return all.filter((partition) => isChosen[partition] === 1)
}

/** `name` is the field that the text came in. A time without a zone is in UTC. */
export function readStart(call: Call, topic: TopicImage, name: string, text: string): WrittenStart {
  if (isResumeToken(text)) return startOfToken(topic, text)
  const zoned = text.replace(/^\d{4}-\d\d-\d\d$/, '$&T00:00').replace(/^\d{4}-\d\d-\d\d[T ][\d:.]+$/, '$&Z')
  const start = startOfText(zoned, call.services.context.loop.timeMs())
  if (start !== undefined) return start
  throw invalid(`${name} is ${shown(text)}; expected a resume token, ${startsInWords}`)
}

export function startOfToken({ topicId }: TopicImage, token: string): { offsets: Offsets; compacted: Offsets } {
  return { offsets: offsetsOfToken(token, topicId), compacted: compactedOfToken(token) }
}

/**
 * Returns the compacted offsets that a reader at `places` must keep. Throws OFFSET_OUT_OF_RANGE if `start` continues
 * an earlier read, and has missed deletions.
 */
export async function compactedOffsetsOf(
  call: Call,
  topic: TopicImage,
  places: readonly Place[],
  start?: WrittenStart,
): Promise<Offsets> {
  if (!isCompacted(topic.configs)) return {}
  const known = typeof start === 'object' && 'offsets' in start ? start.compacted : undefined
  const entries = await eachOf(places, async ({ partition, offset }) => {
    const state = await call.services.questions.of(call).describe(topic.partitions[partition]!.partitionId)
    const compactedOffset = known === undefined ? ReaderHistory.none : (known[partition] ?? 0)
    return [partition, checkDeletions(topic, state, { partition, offset, compactedOffset })] as const
  })
  return Object.fromEntries(entries)
}

/** Throws OFFSET_OUT_OF_RANGE beyond the end. An offset that was given may lie before the start. */
export async function placesOf(
  call: Call,
  topic: TopicImage,
  partitions: readonly number[],
  start: WrittenStart,
): Promise<Place[]> {
  const lookUp = async (partition: number, timestampMs: number) => {
    if (call.isClosed) throw requestEnded()
    const { questions } = call.services
    const { partitionId } = topic.partitions[partition]!
    if (timestampMs !== specialTimestamps.latest) return offsetForTime(call.services, call, partitionId, timestampMs)
    return { offset: await questions.of(call).stableEnd(partitionId), timestampMs: -1 }
  }
  const last =
    typeof start === 'object' && 'last' in start ? await lastOffsets(start.last, partitions, lookUp) : undefined
  const offsetOf = async ({ partition, startOffset, endOffset }: Bounds): Promise<number> => {
    if (typeof start === 'number') return start
    if (typeof start === 'string') return start === 'latest' ? endOffset : startOffset
    if ('offsets' in start) return start.offsets[partition] ?? startOffset
    if ('last' in start) return Math.max(startOffset, last!.get(partition)!)
    const { offset } = await lookUp(partition, start.timestampMs)
    return offset < 0 ? endOffset : Math.min(offset, endOffset)
  }
  return eachOf(partitions, async (partition) => {
    // The leader answers for the end, so you read your own writes through any broker.
    const [earliest, latest] = await Promise.all([
      lookUp(partition, specialTimestamps.earliest),
      lookUp(partition, specialTimestamps.latest),
    ])
    const bounds = { partition, startOffset: earliest.offset, endOffset: latest.offset }
    const offset = await offsetOf(bounds)
    if (offset > bounds.endOffset) throw outOfRange(topic, { ...bounds, offset })
    return { ...bounds, offset }
  })
}

export function outOfRange({ name }: TopicImage, { partition, offset, startOffset, endOffset }: Place): StreamBusError {
  const what = `the offset is ${offset} for partition ${partition} of ${name}; expected ${startOffset} to ${endOffset}`
  return new StreamBusError('OFFSET_OUT_OF_RANGE', what)
}

export function offsetsOf(places: readonly Place[]): Record<number, number> {
  return Object.fromEntries(places.map(({ partition, offset }) => [partition, offset]))
}

/** Handles a limited number at a time, so that a topic with thousands of partitions doesn't fill the rings. */
export async function eachOf<Item, Result>(
  items: readonly Item[],
  ask: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = []
  for (let at = 0; at < items.length; at += questionsAtOnce) {
    results.push(...(await Promise.all(items.slice(at, at + questionsAtOnce).map(ask))))
  }
  return results
}
