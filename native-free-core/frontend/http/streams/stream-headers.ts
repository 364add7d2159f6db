/**
 * The headers of the Durable Streams protocol.
 * Runs on: main. Touches: the call (reads).
 */
import { defaultTopic } from '../../streams/default-topic.js'
import { invalid, quoted } from '../../streams/stream-errors.js'
import { offsetOf } from '../../streams/stream-offset.js'
import type { ForkPoint, StreamName } from '../../streams/stream-types.js'
import type { Lifetime, ProducerClaim, StreamState } from '#core/coordinators/streams/stream-state.js'
import type { Call } from '../call.js'

const rfc3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/i
const streamUrl = /^\/v1(?:\/topics\/([^/]+))?\/stream\/(.+)$/s
/** A hundred years. */
export const longestTtlSeconds = 3_155_760_000
const cursorEpochMs = Date.UTC(2024, 9, 9)
const cursorIntervalMs = 20_000

export function nameOf({ params }: Call): StreamName {
  return { topic: params['topic'] ?? defaultTopic, path: params['path']! }
}

export function closes(call: Call): boolean {
  return call.header('stream-closed')?.toLowerCase() === 'true'
}

export function contentTypeOf(call: Call): string | undefined {
  return checkedContentType(call.header('content-type') || undefined)
}

/** Readers get it back as a header, so it must be a valid header value. */
export function checkedContentType(type: string | undefined): string | undefined {
  if (type === undefined || /^[\w!#$&^.+-]+\/[\w!#$&^.+-]+ *(;[ -~]*)?$/.test(type)) return type
  throw invalid(`Content-Type is ${quoted(type)}`, 'Use a media type, such as text/plain or application/json.')
}

export function lifetimeOf(call: Call): Lifetime {
  const ttlSeconds = countIn(call, 'Stream-TTL', longestTtlSeconds)
  const time = call.header('stream-expires-at')
  if (time === undefined) return { ttlSeconds }
  if (ttlSeconds !== undefined) throw invalid('both Stream-TTL and Stream-Expires-At are set', 'Send only one of them.')
  const expiresAtMs = Date.parse(time)
  if (rfc3339.test(time) && expiresAtMs >= 0) return { expiresAtMs }
  throw invalid(`Stream-Expires-At is ${quoted(time)}`, 'Use an RFC 3339 time, such as 2030-01-01T00:00:00Z.')
}

export function forkOf(call: Call): ForkPoint | undefined {
  const source = call.header('stream-forked-from')
  const offset = call.header('stream-fork-offset')
  const subOffset = countIn(call, 'Stream-Fork-Sub-Offset')
  if (source === undefined) {
    if (offset === undefined && subOffset === undefined) return undefined
    throw invalid('a fork offset is set, but no source', 'Add Stream-Forked-From.')
  }
  const [, topic = defaultTopic, path] = streamUrl.exec(decoded(source)) ?? []
  if (path !== undefined && topic === nameOf(call).topic) return { path, offset, subOffset }
  const remedy = 'Use the URL path of a stream in the same topic, such as /v1/stream/chats/1.'
  throw invalid(`Stream-Forked-From is ${quoted(source)}`, remedy)
}

export function producerOf(call: Call): ProducerClaim | undefined {
  const id = call.header('producer-id')
  const epoch = countIn(call, 'Producer-Epoch')
  const seq = countIn(call, 'Producer-Seq')
  if (id === undefined && epoch === undefined && seq === undefined) return undefined
  if (id && epoch !== undefined && seq !== undefined) return { id, epoch, seq }
  throw invalid('a producer header is missing or empty', 'Send Producer-Id, Producer-Epoch and Producer-Seq together.')
}

/** Returns the headers that say where to continue, and whether that is the stream's final end. */
export function positionHeaders(state: StreamState, position = state.position): Record<string, string> {
  const headers: Record<string, string> = { 'stream-next-offset': offsetOf(state, position) }
  if (state.isClosed && position === state.position) headers['stream-closed'] = 'true'
  return headers
}

/** The cursor is always above the request's, so that the client's next URL is new to every cache. */
export function cursorOf({ services, query }: Call): string {
  const current = Math.floor((services.context.loop.timeMs() - cursorEpochMs) / cursorIntervalMs)
  const given = Number(query['cursor'])
  return String(Number.isSafeInteger(given) ? Math.max(current, given + 1) : current)
}

function countIn(call: Call, name: string, most = Number.MAX_SAFE_INTEGER): number | undefined {
  const text = call.header(name.toLowerCase())
  if (text === undefined) return undefined
  if (/^(0|[1-9]\d*)$/.test(text) && Number(text) <= most) return Number(text)
  throw invalid(`${name} is ${quoted(text)}`, `Use a whole number from 0 to ${most}, without a sign or leading zeros.`)
}

/** Returns an empty string if the path isn't properly percent-encoded. */
function decoded(path: string): string {
  try {
    return /^[!-~]+$/.test(path) ? decodeURIComponent(path) : ''
  } catch {
    return ''
  }
}
