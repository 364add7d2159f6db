/**
 * Answers a GET of one key: with its value or its history, now or live.
 * Runs on: main. Touches: the call's answer.
 */
import { decodeUtf8, isUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ReadEncoding } from '../../requests/json-rules.js'
import { type KeyRange, type KeyRecord, keyRecordsIn } from '../../keys/key-index.js'
import type { Call } from '../call.js'
import { invalid, shown } from '../../validation/problem.js'
import { readDefaults } from '../records/read-records.js'
import { LiveAnswer, sendItems, textsOf, decoded } from './key-texts.js'
import { type KeyFields, offsetOfTag, OneKey } from './one-key.js'

export interface ReadKeyFields extends KeyFields {
  readonly format?: 'value' | 'record'
  readonly decode?: boolean
  readonly encoding?: ReadEncoding
  readonly live?: 'long-poll' | 'sse' | 'body'
  readonly waitMs?: number
  readonly history?: 'oldest' | 'newest'
  readonly after?: number
  readonly limit?: number
}

/** Larger values aren't inspected to choose their content type. */
const maxSniffedBytes = 64 * 1024

export async function readKey(call: Call, fields: ReadKeyFields): Promise<void> {
  const { live, history } = fields
  const key = new OneKey(call, fields)
  if (history === undefined) {
    if (fields.after !== undefined) throw invalid('after needs history=oldest or history=newest')
    return live === 'sse' || live === 'body' ? followValue(key, fields, live) : sendValue(key, fields)
  }
  if (live === undefined) return sendHistory(key, fields)
  if (history === 'oldest' && live !== 'long-poll') return followHistory(key, fields, live)
  throw invalid('a live history needs history=oldest, and live=sse or live=body')
}

async function sendValue(key: OneKey, fields: ReadKeyFields): Promise<void> {
  const { call, partition } = key
  const tags = call.header('if-none-match')?.split(',')
  const isKnown = (record: KeyRecord | undefined): boolean =>
    record === undefined
      ? tags === undefined
      : (tags ?? []).some((tag) => tag === '*' || offsetOfTag(tag) === record.offset)
  const record = fields.live === undefined ? (await key.value()).record : await nextValue(key, isKnown, fields.waitMs)
  if (record === undefined) {
    const where = `partition ${partition} of ${key.topic.name}`
    throw new StreamBusError('KEY_NOT_FOUND', `the key ${shown(call.params['key'])} has no value in ${where}`)
  }
  const etag = `"${record.offset}"`
  if (isKnown(record)) return call.answer(304, { etag })
  if (fields.format !== 'record') {
    const { value } = fields.decode === true ? await decoded(call, record) : record
    return call.answer(200, { etag, 'content-type': typeOf(value!) }, value!)
  }
  call.answer(200, { etag, 'content-type': 'application/json' }, `${await textOf(key, record, fields)}\n`)
}

async function nextValue(
  key: OneKey,
  isKnown: (record: KeyRecord | undefined) => boolean,
  waitMs: number = readDefaults.waitMs,
): Promise<KeyRecord | undefined> {
  const { loop } = key.call.services.context
  const untilMs = loop.nowMs() + waitMs
  for (let latest = await key.value(); ; latest = await key.value(latest.endOffset)) {
    if (loop.nowMs() >= untilMs || !isKnown(latest.record)) return latest.record
    await key.change(latest.endOffset, untilMs)
  }
}

/** A reader that is slower than the writers skips values, and always ends at the latest. */
async function followValue(key: OneKey, fields: ReadKeyFields, form: 'sse' | 'body'): Promise<void> {
  let latest = await key.value()
  const answer = new LiveAnswer(key.call, form)
  for (let sentOffset: number | undefined = -1; ; latest = await key.value(latest.endOffset)) {
    const { record, endOffset } = latest
    if (record?.offset !== sentOffset) await answer.one(record ? await textOf(key, record, fields) : 'null')
    sentOffset = record?.offset
    await key.change(endOffset)
  }
}

async function sendHistory(key: OneKey, { history, after, limit, encoding }: ReadKeyFields): Promise<void> {
  const isBackward = history === 'newest'
  const range = after === undefined ? {} : isBackward ? { belowOffset: after } : { fromOffset: after + 1 }
  const { batches, nextOffset } = await key.records({ ...range, isBackward, limit: limit ?? readDefaults.limit })
  const records = keyRecordsIn(batches).map((record) => ({ partition: key.partition, record }))
  const next = nextOffset < 0 ? null : isBackward ? nextOffset : nextOffset - 1
  sendItems(key.call, await textsOf(key.call, records, encoding), next)
}

async function followHistory(key: OneKey, fields: ReadKeyFields, form: 'sse' | 'body'): Promise<void> {
  let fromOffset = (offsetOfTag(key.call.header('last-event-id') ?? '') ?? fields.after ?? -1) + 1
  let page: KeyRange = await key.records({ fromOffset })
  const answer = new LiveAnswer(key.call, form)
  for (; ; page = await key.records({ fromOffset, coverOffset: page.endOffset })) {
    for (const record of keyRecordsIn(page.batches))
      await answer.one(await textOf(key, record, fields), `${record.offset}`)
    fromOffset = page.nextOffset < 0 ? Math.max(fromOffset, page.endOffset) : page.nextOffset
    if (page.nextOffset < 0) await key.change(page.endOffset)
  }
}

async function textOf({ call, partition }: OneKey, record: KeyRecord, { encoding }: ReadKeyFields): Promise<string> {
  return (await textsOf(call, [{ partition, record }], encoding)).join()
}

/** Never a type that a browser would run. */
function typeOf(value: Uint8Array): string {
  if (value.length > maxSniffedBytes || !isUtf8(value, 0, value.length)) return 'application/octet-stream'
  try {
    JSON.parse(decodeUtf8(value))
    return 'application/json'
  } catch {
    return 'text/plain; charset=utf-8'
  }
}
