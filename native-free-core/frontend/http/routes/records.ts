/**
 * The routes that write, read and delete the records of a topic.
 * Runs on: front-end threads. Touches: what their handlers touch.
 */
import { resumeTokenOf } from '#core/client/resume-token.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { initProducerId } from '../../operations/cluster.js'
import { deleteRecords } from '../../operations/offsets.js'
import type { Call } from '../call.js'
import { readJson } from '../../validation/fields.js'
import { invalid } from '../../validation/problem.js'
import { ndjsonType } from '../records/live-answer.js'
import {
  eachOf,
  compactedOffsetsOf,
  offsetsOf,
  partitionsOf,
  placesOf,
  readStart,
} from '../records/partition-ranges.js'
import { lastProducerSeq, producerName } from '../records/producer-headers.js'
import { readDefaults, readRecords } from '../records/read-records.js'
import { writeRecords } from '../records/write-records.js'
import type { Route, Schema } from '../route.js'
import { run } from '../run-operation.js'
import { arrayOf, flag, integer, json, objectOf, text, textOrNull } from '../../validation/schemas.js'

const section = 'Records'
const path = '/v1/topics/{topic}/records'
const partition = integer('The partition.')
export const partitionList = text('Only these partitions, such as `3` or `0,4-7`.', { maxLength: 4000 })
export const starts =
  '`earliest`, `latest`, a time ago (`-15m`), a time (`2026-11-23T10:00Z`), the last records (`-10`), an offset ' +
  '(`42`), an offset for each partition (`0:42,1:7`), or a resume token.'

export const recordFields = {
  key: textOrNull('Records with the same key go to the same partition.'),
  keyEncoding: text('How the key is written.', { enum: ['text', 'base64'], default: 'text' }),
  value: { description: 'Any JSON, or a string with the encodings `text` and `base64`. Null is a tombstone.' },
  encoding: text('How the value is written.', { enum: ['json', 'text', 'base64'], default: 'json' }),
  headers: { type: 'object', additionalProperties: textOrNull('The value.'), description: 'Strings by name.' },
  headerEncodings: {
    type: 'object',
    additionalProperties: text('How the value is written.', { enum: ['text', 'base64'] }),
    description: "By name, for headers whose value isn't text.",
  },
  timestamp: integer('Milliseconds since 1970.'),
} satisfies Record<string, Schema>

export const producerHeaders = {
  'Producer-Id': 'An id from `POST /v1/producers`. It makes the request safe to repeat.',
  'Producer-Seq': `With \`Producer-Id\`: 0 to ${lastProducerSeq}, higher for each new request.`,
}

const newRecord = objectOf(recordFields, ['value'])
export const storedRecord = objectOf(
  {
    partition,
    offset: integer('The offset in the partition.'),
    ...recordFields,
    error: { type: 'object', description: "Replaces the content of records that the broker can't read as JSON." },
    lastOffset: integer('With `error`: the last record that it stands for.'),
  },
  ['partition', 'offset'],
)

export const readFields = {
  from: text(`Where to start: ${starts} The default is \`earliest\`.`),
  after: text('Continue after this resume token. Unless it is empty, it overrides `from`.'),
  before: text('Read backward from here. Takes the same values as `from`.'),
  limit: integer('The most records in a page.', {
    minimum: 1,
    maximum: fixedLimits.httpPageRecords,
    default: readDefaults.limit,
  }),
  partition: partitionList,
  filter: text('Only records that match this filter.', { maxLength: fixedLimits.filterCharacters }),
  decode: flag('Return keys and values that name a registered schema as JSON.'),
  live: text('Wait for new records.', { enum: ['long-poll', 'sse', 'body'] }),
  waitMs: integer('How long a long poll waits.', { minimum: 0, maximum: 55_000, default: readDefaults.waitMs }),
  encoding: text('How values are written. `auto` tries JSON, then text, then base64.', {
    enum: ['auto', 'text', 'base64'],
    default: readDefaults.encoding,
  }),
}

const page = objectOf(
  {
    items: arrayOf(storedRecord, 'The records, oldest first.'),
    next: text('Pass it as `after` for newer records.'),
    previous: textOrNull('Pass it as `before` for older records. Null: there are none.'),
    upToDate: flag('The page reaches the end of the topic.'),
    scanned: integer('With a filter: how many offsets the page covers.'),
  },
  ['items', 'next', 'previous', 'upToDate'],
)

const placeErrors = [
  'UNKNOWN_TOPIC_OR_PARTITION',
  'INVALID_RESUME_TOKEN',
  'OFFSET_OUT_OF_RANGE',
  'NOT_LEADER_OR_FOLLOWER',
] as const

const reading = {
  section,
  right: 'Fetch',
  work: 'consume',
  headers: { 'Last-Event-ID': 'A resume token. It overrides `after` and `from`.' },
  answers: {
    200: {
      description:
        'A page. With `live=sse`, events with an array of records each. With `live=body`, a record per line.',
      content: { 'application/json': page, 'text/event-stream': { type: 'string' }, [ndjsonType]: storedRecord },
      headers: {
        'Stream-Next-Offset': `The same as \`next\`, up to ${fixedLimits.httpHeaderTokenCharacters} characters.`,
        'Stream-Up-To-Date': '`true` if the page reaches the end of the topic.',
      },
    },
  },
  errors: [...placeErrors, 'INVALID_FILTER'],
} satisfies Partial<Route>

const stored = objectOf({
  partition,
  offset: integer('The offset of the first record.'),
  count: integer('How many records.'),
})
const startOffset = integer('The offset of the oldest record.')
const place = objectOf({
  partition,
  startOffset,
  endOffset: integer('The offset that the next record gets.'),
  offset: integer('The offset for `at`.'),
})

export const recordRoutes: readonly Route[] = [
  {
    name: 'produce',
    section,
    method: 'POST',
    path,
    summary: 'Write records',
    description: 'The answer comes once the records are stored, as with `acks: all`.',
    right: 'Produce',
    work: 'produce',
    query: {
      key: text('Store the whole body as the value of one record with this key.'),
      raw: flag('Store the whole body as one value, even if its type is JSON.'),
      partition: integer('Write to this partition, whatever the keys are.', { minimum: 0, maximum: 9999 }),
    },
    headers: producerHeaders,
    body: {
      description:
        'A record or an array of records as JSON, a record per line as NDJSON, or a value of any other type.',
      content: {
        'application/json': { anyOf: [newRecord, { type: 'array', items: newRecord }] },
        [ndjsonType]: newRecord,
        'application/octet-stream': {},
      },
    },
    answers: {
      200: json(
        'The records are stored.',
        objectOf({ count: integer('How many records.'), items: arrayOf(stored, 'Where they are, by partition.') }),
      ),
    },
    errors: [
      'UNKNOWN_TOPIC_OR_PARTITION',
      'MESSAGE_TOO_LARGE',
      'INVALID_TIMESTAMP',
      'UNKNOWN_PRODUCER_ID',
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
      'TOO_MANY_PRODUCERS',
      'NOT_LEADER_OR_FOLLOWER',
      'DISK_RESERVE_REACHED',
    ],
    handle: (call) => writeRecords(call, call.query),
  },
  {
    name: 'createProducer',
    section,
    method: 'POST',
    path: '/v1/producers',
    summary: 'Get a producer id',
    right: 'InitProducerId',
    answers: { 200: json('A new id.', objectOf({ producerId: text('Send it as `Producer-Id`.') })) },
    errors: ['NOT_CONTROLLER'],
    async handle(call) {
      const { producerId } = await run(call, initProducerId, {})
      call.json(200, { producerId: producerName(call, producerId) })
    },
  },
  {
    ...reading,
    name: 'readRecords',
    method: 'GET',
    path,
    summary: 'Read records',
    query: readFields,
    handle: (call) => readRecords(call, call.query),
  },
  {
    ...reading,
    name: 'readRecordsByPost',
    method: 'POST',
    path: `${path}/read`,
    summary: 'Read records, with the fields in the body',
    description: 'For resume tokens and filters that are too long for an address.',
    body: json('The same fields as in the query of GET.', objectOf(readFields, [])),
    handle: async (call) => readRecords(call, await readJson(call, objectOf(readFields, []))),
  },
  {
    name: 'listOffsets',
    section,
    method: 'GET',
    path: '/v1/topics/{topic}/offsets',
    summary: 'Find offsets',
    right: 'ListOffsets',
    query: { at: text(starts, { default: 'latest' }), partition: partitionList },
    answers: {
      200: json(
        'The offsets.',
        objectOf({ items: arrayOf(place, 'By partition.'), token: text('The same place as a resume token.') }),
      ),
    },
    errors: placeErrors,
    async handle(call) {
      const { topic, places } = await placesAt(call, 'at')
      const compacted = await compactedOffsetsOf(call, topic, places)
      call.json(200, { items: places, token: resumeTokenOf(topic.topicId, offsetsOf(places), compacted) })
    },
  },
  {
    name: 'deleteRecords',
    section,
    method: 'DELETE',
    path,
    summary: 'Delete old records',
    right: 'DeleteRecords',
    query: { before: text(`Required. ${starts}`), partition: partitionList },
    answers: {
      200: json(
        'The records are deleted.',
        objectOf({ items: arrayOf(objectOf({ partition, startOffset }), 'By partition.') }),
      ),
    },
    errors: placeErrors,
    async handle(call) {
      const { topic, places } = await placesAt(call, 'before')
      const items = await eachOf(places, async (one) => {
        const request = { partitionId: topic.partitions[one.partition]!.partitionId, beforeOffset: one.offset }
        return { partition: one.partition, startOffset: (await run(call, deleteRecords, request)).logStartOffset }
      })
      call.json(200, { items })
    },
  },
]

async function placesAt(call: Call, field: string) {
  const topic = call.services.topicNamed(call, call.params['topic']!)
  if (call.query[field] === undefined) throw invalid(`${field} is missing in the query`)
  const start = readStart(call, topic, field, String(call.query[field]))
  return {
    topic,
    places: await placesOf(call, topic, partitionsOf(call, topic, call.query['partition']?.toString()), start),
  }
}
