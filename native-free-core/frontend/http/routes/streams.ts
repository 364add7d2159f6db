/**
 * The routes of the Durable Streams protocol: once for the topic `streams`, and once for any topic of that kind.
 * Runs on: main. Touches: nothing.
 */
import type { StreamRight } from '#core/wire/protocol/ticket-claims.js'
import type { OwnRight, Route } from '../route.js'
import { describeStream, readStream } from '../streams/read-stream.js'
import { nameOf } from '../streams/stream-headers.js'
import { appendToStream, createStream, deleteStream } from '../streams/write-stream.js'

function rightTo(right: StreamRight): OwnRight {
  return {
    text: `${right === 'read' ? 'read' : 'write'} the topic, or a ticket that has "${right}" for the stream`,
    check: (call) => call.services.admission.rights.requireForStream(call, nameOf(call), right),
  }
}

const content = { 'application/json': {}, '*/*': {} }
const position = {
  'Stream-Next-Offset': 'The offset to continue from.',
  'Stream-Closed': '`true` if the stream is closed and ends at that offset.',
}
const lifetime = {
  'Stream-TTL': 'The stream expires after this many seconds without a read or a write.',
  'Stream-Expires-At': 'The stream expires at this RFC 3339 time.',
}
const producer = {
  'Producer-Epoch': 'A higher epoch shuts out earlier instances of the producer.',
  'Producer-Seq': "Counts the producer's appends, from 0 in each epoch.",
}
const missing = ['STREAM_NOT_FOUND', 'STREAM_GONE'] as const

const rows: readonly Omit<Route, 'section' | 'path'>[] = [
  {
    name: 'createStream',
    method: 'PUT',
    summary: 'Create or fork a stream',
    right: rightTo('create'),
    work: 'produce',
    headers: {
      ...lifetime,
      'Stream-Closed': '`true` creates it closed, with the body as its whole content.',
      'Stream-Forked-From': 'The URL path of the source, in the same topic. You need the right to read it.',
      'Stream-Fork-Offset': 'The fork inherits everything before this offset. The default is the end of the source.',
      'Stream-Fork-Sub-Offset': 'It also inherits this many bytes, or JSON messages, of the next append.',
    },
    body: { description: "The first data, if any. Its Content-Type becomes the stream's.", content },
    answers: {
      201: { description: 'The stream was created.', headers: { ...position, Location: 'Its URL.' } },
      200: { description: 'It already exists with the same settings. The body was ignored.', headers: position },
    },
    errors: ['STREAM_CONFLICT', 'STREAM_NOT_FOUND', 'MESSAGE_TOO_LARGE'],
    handle: createStream,
  },
  {
    name: 'appendToStream',
    method: 'POST',
    summary: 'Append to a stream, or close it',
    description:
      'A body without Content-Length is stored as it arrives. With JSON, producer headers or Stream-Seq, it is ' +
      'always stored whole or not at all.',
    right: rightTo('append'),
    work: 'produce',
    headers: {
      'Stream-Closed': '`true` closes the stream after the body, which may be empty.',
      'Stream-Seq': 'The append is refused unless this sorts after the previous one, as text.',
      'Producer-Id': 'Names the writer. Together with the epoch and the sequence, it makes a repeat harmless.',
      ...producer,
    },
    body: { description: "Data of the stream's type. Each element of a JSON array becomes a message.", content },
    answers: {
      200: { description: "A producer's append was stored.", headers: { ...position, ...producer } },
      204: { description: 'The append was stored. With producer headers: it was stored earlier.', headers: position },
      409: {
        description: "The stream is closed, or the append doesn't fit its type or sequence.",
        headers: {
          ...position,
          'Producer-Expected-Seq': 'The sequence that has to come next.',
          'Producer-Received-Seq': 'The sequence of this request.',
        },
      },
    },
    errors: [
      ...missing,
      'STREAM_CLOSED',
      'STREAM_CONFLICT',
      'INVALID_PRODUCER_EPOCH',
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
      'MESSAGE_TOO_LARGE',
    ],
    handle: appendToStream,
  },
  {
    name: 'readStream',
    method: 'GET',
    summary: 'Read or follow a stream',
    right: rightTo('read'),
    work: 'consume',
    query: {
      offset: {
        type: 'string',
        description: '`-1` for the beginning, `now`, or a Stream-Next-Offset. `long-poll` and `sse` require it.',
      },
      live: { type: 'string', enum: ['long-poll', 'sse', 'body'], description: 'How to wait for new data.' },
      cursor: { type: 'string', description: 'The Stream-Cursor of the previous answer.' },
      ifOpen: { type: 'boolean', description: 'Answer 204 unless the stream exists and is open.' },
      encoding: { type: 'string', enum: ['base64'], description: 'With `sse`, also send text as base64.' },
    },
    headers: {
      'If-None-Match': 'The ETag of an earlier answer.',
      'Last-Event-ID': 'With `sse`, it replaces `offset`. EventSource sends it when it reconnects.',
    },
    answers: {
      200: {
        description: 'The next bytes, or the next JSON messages as an array.',
        content: { ...content, 'text/event-stream': {}, 'application/x-ndjson': {} },
        headers: {
          ...position,
          'Stream-Up-To-Date': '`true` if the stream has no more data yet.',
          'Stream-Cursor': 'Send it back as `cursor` with the next long poll.',
          'Stream-SSE-Data-Encoding': '`base64` if the events are encoded.',
          'Stream-Content-Type': "With `sse`, the stream's own type.",
          ETag: 'For If-None-Match.',
        },
      },
      204: { description: 'A long poll found no data, or `ifOpen` found no open stream.', headers: position },
      304: { description: 'Nothing has changed.' },
    },
    errors: missing,
    handle: readStream,
  },
  {
    name: 'describeStream',
    method: 'HEAD',
    summary: "Get a stream's type, end and lifetime",
    right: rightTo('read'),
    answers: { 200: { description: 'It exists. Its TTL is not renewed.', headers: { ...position, ...lifetime } } },
    errors: missing,
    handle: describeStream,
  },
  {
    name: 'deleteStream',
    method: 'DELETE',
    summary: 'Delete a stream',
    right: rightTo('delete'),
    answers: { 204: { description: 'The stream was deleted. Its forks keep what they inherited.' } },
    errors: missing,
    handle: deleteStream,
  },
]

function routesAt(path: string, section: string, nameSuffix: string): Route[] {
  return rows.map((row) => {
    const ignoresUnknownQuery = row.method === 'GET' || row.method === 'HEAD'
    return { ...row, name: row.name + nameSuffix, section, path, ignoresUnknownQuery }
  })
}

export const streamRoutes: readonly Route[] = [
  ...routesAt('/v1/stream/{path*}', 'Streams', ''),
  ...routesAt('/v1/topics/{topic}/stream/{path*}', 'Streams in other topics', 'InTopic'),
]
