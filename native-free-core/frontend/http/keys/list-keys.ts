/**
 * Answers a GET of a topic's keys: with a page, or with a snapshot that continues as a tail.
 * Runs on: main. Touches: the call's answer and subscriptions.
 */
import { encodeUtf8, textOfUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Offsets } from '#core/client/resume-token.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { ReadEncoding } from '../../requests/json-rules.js'
import { withKeys } from '../../operations/keys.js'
import { offsetOf, shownState } from '../../streams/stream-offset.js'
import type { KeyPage, ListOptions } from '../../keys/key-index.js'
import { noBytes } from '../../keys/key-query.js'
import { liveStreamOf } from '../../keys/listed-stream.js'
import { type ListedKey, type ListPartition, type ListPlace, listTopicKeys } from '../../keys/topic-keys.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Call } from '../call.js'
import { invalid, shown } from '../../validation/problem.js'
import {
  compactedOffsetsOf,
  offsetsOf,
  partitionsOf,
  type Place,
  placesOf,
  startOfToken,
} from '../records/partition-ranges.js'
import { readDefaults } from '../records/read-records.js'
import { TopicTail } from '../records/topic-tail.js'
import { requestEnded } from '../request-body.js'
import { bytesOfHex, hexOf, LiveAnswer, sendItems, textsOf } from './key-texts.js'

export interface ListFields {
  readonly prefix?: string
  readonly after?: string
  readonly limit?: number
  readonly partition?: string
  readonly live?: 'sse' | 'body'
  readonly decode?: boolean
  readonly encoding?: ReadEncoding
}

const start: ListPlace = { name: noBytes, partition: 0 }
/** Only numbers come before the key of a record. */
const withoutKey = /^\{(?:"\w+":-?\d+,)+"key":null/

export class KeyListing {
  private readonly call: Call
  private readonly fields: ListFields
  private readonly topic: TopicImage
  private readonly partitions: readonly number[]
  private readonly hasStreams: boolean
  /** For each partition, the offset up to which its last page was valid. */
  private readonly endOffsets = new Map<number, number>()

  constructor(call: Call, fields: ListFields) {
    this.call = call
    this.fields = fields
    this.topic = call.services.topicNamed(call, call.params['topic']!)
    this.partitions = partitionsOf(call, this.topic, fields.partition)
    this.hasStreams = this.topic.configs['kind'] === 'streams'
  }

  async send(): Promise<void> {
    const { after, live, limit = readDefaults.limit, encoding } = this.fields
    if (live !== undefined) return this.sendLive(live)
    const list: ListPartition = (partition, page) => this.list(partition, page)
    const { items, next } = await listTopicKeys(this.partitions, list, placeOf(after), limit)
    const texts = this.hasStreams ? this.streamTextsOf(items) : await textsOf(this.call, items, encoding)
    sendItems(this.call, texts, next === undefined ? null : tokenOf(next))
  }

  private async sendLive(form: 'sse' | 'body'): Promise<void> {
    const { call, topic } = this
    const { prefix, decode, encoding = readDefaults.encoding } = this.fields
    if (this.hasStreams) throw invalid(`a list of streams can't be live; follow /v1/topics/${topic.name}/records`)
    const ends = await placesOf(call, topic, this.partitions, 'latest')
    const resumed = await this.resumedStart(ends)
    for (const { partition, endOffset } of ends) this.endOffsets.set(partition, endOffset)
    const answer = resumed === undefined ? await this.sendSnapshot(form, offsetsOf(ends)) : new LiveAnswer(call, form)
    const filter = prefix ? `key.startsWith(${JSON.stringify(prefix)})` : decode ? '' : undefined
    const tail = new TopicTail(call, topic, { filter, decode, encoding })
    try {
      await this.sendChanges(answer, await tail.open(resumed?.offsets ?? offsetsOf(ends), resumed?.compacted ?? {}))
    } finally {
      tail.close()
    }
  }

  /** Returns undefined if the reader needs a snapshot, because it is new or has missed records or deletions. */
  private async resumedStart(ends: readonly Place[]): Promise<{ offsets: Offsets; compacted: Offsets } | undefined> {
    const token = this.call.header('last-event-id') || this.fields.after
    if (!token) return undefined
    const resumed = startOfToken(this.topic, token)
    const places = ends.map((place) => ({ ...place, offset: resumed.offsets[place.partition] ?? -1 }))
    const isInLog = places.every(({ offset, startOffset, endOffset }) => offset >= startOffset && offset <= endOffset)
    if (!isInLog) return undefined
    try {
      return { offsets: offsetsOf(places), compacted: await compactedOffsetsOf(this.call, this.topic, places, resumed) }
    } catch (error) {
      if (StreamBusError.is(error) && error.reason === 'DELETIONS_MISSED') return undefined
      throw error
    }
  }

  /** Omits the keys that have changed since `ends`, because the tail delivers them. */
  private async sendSnapshot(form: 'sse' | 'body', ends: Offsets): Promise<LiveAnswer> {
    const list: ListPartition = (partition, page) => this.list(partition, { ...page, belowOffset: ends[partition]! })
    const pageFrom = (place: ListPlace) => listTopicKeys(this.partitions, list, place, fixedLimits.keyPageRecords)
    let page = await pageFrom(start)
    const answer = new LiveAnswer(this.call, form)
    // The empty id makes a reader that loses its connection during the snapshot start over.
    await answer.signal('snapshot', '')
    for (; ; page = await pageFrom(page.next)) {
      if (page.items.length > 0) await answer.many(await textsOf(this.call, page.items, this.fields.encoding))
      if (page.next === undefined) return answer
    }
  }

  private async sendChanges(answer: LiveAnswer, tail: TopicTail): Promise<void> {
    const sendNext = async (): Promise<void> => {
      const records = await tail.next(fixedLimits.keyPageRecords)
      await answer.many(
        records.flatMap(({ text }) => (withoutKey.test(text) ? [] : text)),
        tail.token,
      )
    }
    for (const [partition, endOffset] of this.endOffsets) while (tail.offsets[partition]! < endOffset) await sendNext()
    await answer.signal('ready', tail.token)
    while (!this.call.isClosed) await sendNext()
  }

  private async list(partition: number, page: ListOptions): Promise<KeyPage> {
    const { call } = this
    const { partitionId } = this.topic.partitions[partition]!
    const prefix = encodeUtf8(this.fields.prefix ?? '')
    const options = { ...page, coverOffset: this.endOffsets.get(partition) ?? -1, omitsValues: this.hasStreams }
    if (call.isClosed) throw requestEnded()
    const list = () => call.services.keys.of(call).list(partitionId, prefix, options)
    const found = await withKeys(call.services, call, 'ListKeys', partitionId, list)
    this.endOffsets.set(partition, found.endOffset)
    return found
  }

  private streamTextsOf(items: readonly ListedKey[]): string[] {
    const nowMs = this.call.services.context.loop.timeMs()
    return items.flatMap(({ record }) => {
      const state = liveStreamOf(record, nowMs)
      if (state === undefined) return []
      const { contentType, position: length, isClosed: closed, writtenMs: timestamp } = state
      const key = textOfUtf8(record.key, 0, record.key.length)
      const nextOffset = offsetOf(shownState(state, this.topic))
      return JSON.stringify({ key, contentType, length, closed, nextOffset, timestamp })
    })
  }
}

export function tokenOf({ partition, name }: ListPlace): string {
  return `k${partition}.${hexOf(name)}`
}

export function placeOf(token: string | undefined): ListPlace {
  if (!token) return start
  const [, partition, hex] = /^k(\d{1,5})\.(.{0,2200})$/.exec(token) ?? []
  const name = hex === undefined ? undefined : bytesOfHex(hex)
  if (name === undefined) throw invalid(`after is ${shown(token)}; expected the "next" of an earlier page`)
  return { name, partition: Number(partition) }
}
