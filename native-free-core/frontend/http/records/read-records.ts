/**
 * Answers a read of a topic: with a page, after a long poll, or live.
 * Runs on: front-end threads. Touches: the call's answer.
 */
import { type Offsets, resumeTokenOf } from '#core/client/resume-token.js'
import type { WrittenStart } from '#core/client/start-text.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { ReadEncoding } from '../../requests/json-rules.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Call } from '../call.js'
import { invalid } from '../../validation/problem.js'
import type { RecordText } from '../record-formats.js'
import { arrayOf, sendLive } from './live-answer.js'
import {
  compactedOffsetsOf,
  offsetsOf,
  outOfRange,
  partitionsOf,
  type Place,
  placesOf,
  readStart,
  startOfToken,
} from './partition-ranges.js'
import { type PageRequest, readPage } from './record-page.js'
import { TopicTail } from './topic-tail.js'

export interface ReadFields {
  readonly from?: string
  readonly after?: string
  readonly before?: string
  readonly partition?: string
  readonly filter?: string
  readonly decode?: boolean
  readonly live?: 'long-poll' | 'sse' | 'body'
  readonly limit?: number
  readonly waitMs?: number
  readonly encoding?: ReadEncoding
}

export const readDefaults = { limit: 100, waitMs: 20_000, encoding: 'auto' } as const

interface Found {
  readonly records: readonly RecordText[]
  readonly previous: Offsets
  readonly next: Offsets
  readonly isUpToDate: boolean
}

export async function readRecords(call: Call, fields: ReadFields): Promise<void> {
  const { live, filter, decode, limit, waitMs, encoding } = { ...readDefaults, ...fields }
  const topic = call.services.topicNamed(call, call.params['topic']!)
  const direction = fields.before === undefined ? 'forward' : 'backward'
  const request = { topic, direction, limit, filter: filter || (decode ? '' : undefined), decode, encoding } as const
  const partitions = partitionsOf(call, topic, fields.partition)
  const start = startOf(call, topic, fields)
  const places = await placesOf(call, topic, partitions, start)
  // Records have expired that this reader hasn't seen, and it must know.
  const overtaken = places.find(({ offset, startOffset }) => offset < startOffset)
  if (overtaken !== undefined && direction === 'forward') throw outOfRange(topic, overtaken)
  const compacted = await compactedOffsetsOf(call, topic, places, direction === 'forward' ? start : undefined)
  if (live === 'sse' || live === 'body') {
    const tail = await new TopicTail(call, topic, request).open(offsetsOf(places), compacted)
    return sendLive(call, tail, live, fields.partition)
  }
  const found = await find(call, request, places)
  const mustWait = live === 'long-poll' && found.isUpToDate && found.records.length === 0
  sendPage(call, request, places, mustWait ? await waitForMore(call, request, found, waitMs) : found, compacted)
}

function startOf(call: Call, topic: TopicImage, { from, after, before, live }: ReadFields): WrittenStart {
  if (before !== undefined) {
    if ((from ?? after ?? live) !== undefined) throw invalid("before can't be combined with from, after or live")
    return readStart(call, topic, 'before', before)
  }
  // EventSource reconnects with the same address, and adds the header.
  const token = call.header('last-event-id') || after
  if (token) return startOfToken(topic, token)
  return readStart(call, topic, 'from', from ?? 'earliest')
}

async function find(call: Call, request: PageRequest, places: readonly Place[]): Promise<Found> {
  const { records, reached } = await readPage(call, request, places)
  const [previous, next] = request.direction === 'forward' ? [offsetsOf(places), reached] : [reached, offsetsOf(places)]
  return {
    records,
    previous,
    next,
    isUpToDate: places.every(({ partition, endOffset }) => next[partition]! >= endOffset),
  }
}

async function waitForMore(
  call: Call,
  request: PageRequest,
  { previous, next }: Found,
  waitMs: number,
): Promise<Found> {
  const tail = new TopicTail(call, request.topic, request)
  const { loop } = call.services.context
  const untilMs = loop.nowMs() + waitMs
  try {
    await tail.open(next)
    let records: RecordText[] = []
    while (records.length === 0 && loop.nowMs() < untilMs) records = await tail.next(request.limit, untilMs)
    return { records, previous, next: tail.offsets, isUpToDate: tail.isUpToDate }
  } finally {
    tail.close()
  }
}

function sendPage(
  call: Call,
  { topic, filter }: PageRequest,
  places: readonly Place[],
  found: Found,
  compacted: Offsets,
): void {
  const next = resumeTokenOf(topic.topicId, found.next, compacted)
  const hasOlder = places.some(({ partition, startOffset }) => found.previous[partition]! > startOffset)
  const scanned = places.reduce((sum, { partition }) => sum + found.next[partition]! - found.previous[partition]!, 0)
  const rest = JSON.stringify({
    next,
    previous: hasOlder ? resumeTokenOf(topic.topicId, found.previous, compacted) : null,
    upToDate: found.isUpToDate,
    scanned: filter === undefined ? undefined : scanned,
  })
  const headers = {
    'content-type': 'application/json',
    ...(next.length <= fixedLimits.httpHeaderTokenCharacters ? { 'stream-next-offset': next } : {}),
    ...(found.isUpToDate ? { 'stream-up-to-date': 'true' } : {}),
  }
  call.answer(200, headers, `{"items":${arrayOf(found.records)},${rest.slice(1)}\n`)
}
