/**
 * The routes that read and write a topic by key.
 * Runs on: main. Touches: what their handlers touch.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { KeyListing } from '../keys/list-keys.js'
import { readKey } from '../keys/read-key.js'
import { writeKey } from '../keys/write-key.js'
import { ndjsonType } from '../records/live-answer.js'
import type { Route } from '../route.js'
import { arrayOf, flag, integer, json, nextPage, objectOf, text } from '../../validation/schemas.js'
import { partitionList, readFields, storedRecord } from './records.js'

const section = 'Keys'
const path = '/v1/topics/{topic}/keys/{key*}'
const errors = ['UNKNOWN_TOPIC_OR_PARTITION', 'KEY_INDEX_OFF', 'KEY_INDEX_BUILDING', 'NOT_LEADER_OR_FOLLOWER'] as const
const etag = { ETag: "The offset of the key's value, in quotes." }
const liveContent = { 'text/event-stream': { type: 'string' }, [ndjsonType]: {} } as const
const { decode, encoding, waitMs } = readFields
const limit = { ...readFields.limit, maximum: fixedLimits.keyPageRecords }

const keyFields = {
  partition: integer("The key's partition, if it isn't the default one.", { minimum: 0, maximum: 9999 }),
  keyEncoding: text('How the key is written in the path.', { enum: ['text', 'hex'], default: 'text' }),
}

const stream = objectOf({
  key: text("The stream's path."),
  contentType: text('Its type.'),
  length: integer('In messages if the type is JSON, otherwise in bytes.'),
  closed: flag('It takes no more appends.'),
  nextOffset: text('The stream offset of its end.'),
  timestamp: integer('When it last changed, in milliseconds since 1970.'),
})
const page = objectOf({
  items: arrayOf({ anyOf: [storedRecord, stream] }, 'In the order of the keys.'),
  next: nextPage,
})
const written = objectOf({ partition: integer('The partition.'), offset: integer("The record's offset.") })

const writing = {
  section,
  path,
  right: 'PutKey',
  work: 'produce',
  description: 'No other write, from any client, can come between the check of a condition and this write.',
  query: keyFields,
  headers: {
    'If-Match': 'Write only if the value still has this ETag. `*`: only if there is a value.',
    'If-None-Match': '`*`: write only if there is no value.',
  },
  errors: ['KEY_CHANGED', 'MESSAGE_TOO_LARGE', 'DISK_RESERVE_REACHED', ...errors],
  handle: (call) => writeKey(call, call.query),
} satisfies Partial<Route>

export const keyRoutes: readonly Route[] = [
  {
    name: 'listKeys',
    section,
    method: 'GET',
    path: '/v1/topics/{topic}/keys',
    summary: 'List keys with their latest values',
    description: 'The topic needs `key.index`. For a topic of streams, this lists the streams.',
    right: 'ListKeys',
    work: 'consume',
    query: {
      prefix: text('Only keys that begin with this.', { maxLength: fixedLimits.sortedKeyBytes }),
      after: text('The `next` of the previous page. With `live`, the id of the last event.'),
      limit,
      partition: partitionList,
      live: text('Send all keys, and then every change.', { enum: ['sse', 'body'] }),
      decode,
      encoding,
    },
    headers: { 'Last-Event-ID': 'With `live`, it overrides `after`.' },
    answers: {
      200: {
        description: 'A page. With `live`: the event `snapshot`, records, the event `ready`, and more records.',
        content: { 'application/json': page, ...liveContent },
      },
    },
    errors: [...errors, 'INVALID_RESUME_TOKEN'],
    handle: (call) => new KeyListing(call, call.query).send(),
  },
  {
    name: 'getKey',
    section,
    method: 'GET',
    path,
    summary: 'Read a key',
    right: 'GetKey',
    work: 'consume',
    query: {
      ...keyFields,
      format: text('The bare value, or the whole record as JSON.', { enum: ['value', 'record'], default: 'value' }),
      decode,
      encoding,
      live: text('Wait for a new value, or keep sending values.', { enum: ['long-poll', 'sse', 'body'] }),
      waitMs,
      history: text("List the key's records, starting at this end. Needs `key.index: all`.", {
        enum: ['oldest', 'newest'],
      }),
      after: integer('With `history`: continue past this offset.', { minimum: 0 }),
      limit,
    },
    headers: {
      'If-None-Match': 'The ETag of the value that you have.',
      'Last-Event-ID': 'For a live history, it overrides `after`.',
    },
    answers: {
      200: {
        description: 'The value, the record, or a page of records. When live, one record per event or line.',
        content: { 'application/json': {}, 'text/plain': {}, 'application/octet-stream': {}, ...liveContent },
        headers: etag,
      },
      304: { description: "The value hasn't changed.", headers: etag },
    },
    errors: ['KEY_NOT_FOUND', ...errors],
    handle: (call) => readKey(call, call.query),
  },
  {
    ...writing,
    name: 'putKey',
    method: 'PUT',
    summary: 'Write a key',
    body: { description: 'The value, of any type.', content: { 'application/octet-stream': {} } },
    answers: { 200: { ...json('The value is stored.', written), headers: etag } },
  },
  {
    ...writing,
    name: 'deleteKey',
    method: 'DELETE',
    summary: 'Delete a key',
    answers: { 200: json('A tombstone is stored.', written) },
  },
]
