/**
 * Creates, appends to and deletes streams over HTTP.
 * Runs on: main. Touches: the call, the stream service.
 */
import { streamLimits } from '#core/base/config/stream-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { StreamRefusal } from '../../streams/stream-errors.js'
import { streamsOf } from '../../streams/stream-service.js'
import { isJsonType, type StreamState } from '#core/coordinators/streams/stream-state.js'
import type { Call } from '../call.js'
import { closes, contentTypeOf, forkOf, lifetimeOf, nameOf, positionHeaders, producerOf } from './stream-headers.js'

const noBody = new Uint8Array(0)

export async function createStream(call: Call): Promise<void> {
  const streams = streamsOf(call.services)
  const name = nameOf(call)
  const settings = { contentType: contentTypeOf(call), ...lifetimeOf(call), fork: forkOf(call), closes: closes(call) }
  const body = await call.body(streams.largestAppendBytes(name))
  const { kind, state } = await call.storing(streams.create(call, name, { ...settings, body }))
  const headers = { 'content-type': state.contentType, ...positionHeaders(state) }
  if (kind === 'created') call.answer(201, { ...headers, location: locationOf(call) })
  else call.answer(200, headers)
}

export async function deleteStream(call: Call): Promise<void> {
  await streamsOf(call.services).delete(call, nameOf(call))
  call.answer(204)
}

export function appendToStream(call: Call): Promise<void> {
  return append(call).catch((error) => refuse(call, error))
}

async function append(call: Call): Promise<void> {
  const contentType = contentTypeOf(call)
  const producer = producerOf(call)
  const seq = call.header('stream-seq')
  const mayBeSplit = call.header('content-length') === undefined && producer === undefined && seq === undefined
  if (mayBeSplit && contentType !== undefined && !isJsonType(contentType)) return appendAsItArrives(call, contentType)
  const streams = streamsOf(call.services)
  const name = nameOf(call)
  const body = await call.body(streams.largestAppendBytes(name))
  const outcome = await call.storing(
    streams.append(call, name, { contentType, body, closes: closes(call), seq, producer }),
  )
  const headers = positionHeaders(outcome.state)
  if (outcome.producer !== undefined) {
    headers['producer-epoch'] = String(outcome.producer.epoch)
    headers['producer-seq'] = String(outcome.producer.seq)
  }
  call.answer(producer !== undefined && outcome.kind === 'appended' && body.length > 0 ? 200 : 204, headers)
}

/**
 * One append is in flight at a time, and takes all that has arrived meanwhile. So a failure leaves a prefix of the body
 * in the stream, never a hole.
 */
async function appendAsItArrives(call: Call, contentType: string): Promise<void> {
  const streams = streamsOf(call.services)
  const name = nameOf(call)
  const maxBytes = Math.min(streamLimits.chunkBytes, streams.largestAppendBytes(name) >> 1)
  const watch = streams.watchEnd(call, name, (error) => refuse(call, error))
  call.onClose(() => watch.stop())
  let state: StreamState | undefined
  const store = async (body: Uint8Array, isLast: boolean): Promise<StreamState> => {
    const piece = { contentType, body, closes: isLast, firstOffset: state?.firstOffset }
    return (await call.storing(streams.append(call, name, piece)).catch(state === undefined ? undefined : brokenOff))
      .state
  }
  for (let body = await call.nextChunk(maxBytes); body !== undefined; body = await call.nextChunk(maxBytes)) {
    state = await store(body, false)
  }
  watch.stop()
  if (closes(call) || state === undefined) state = await store(noBody, closes(call))
  call.answer(204, positionHeaders(state))
}

/** Makes the error non-retriable, because repeating the request would store its beginning twice. */
function brokenOff(error: unknown): never {
  if (!StreamBusError.is(error) || !error.retriable) throw error
  const remedy = 'A part of the body is stored. Read the stream to see how much, then send the rest.'
  throw new StreamBusError(error.name, error.message, { remedy, retriable: false })
}

function refuse(call: Call, error: unknown): void {
  if (!(error instanceof StreamRefusal)) return call.fail(error)
  const { kind, state, producer } = error.outcome
  if (kind === 'closed') return call.fail(error, positionHeaders(state))
  if (kind === 'staleEpoch') return call.fail(error, { 'producer-epoch': `${producer?.epoch}` }, 403)
  if (kind !== 'gap') return call.fail(error)
  call.fail(error, { 'producer-expected-seq': `${producer?.seq}`, 'producer-received-seq': `${producerOf(call)?.seq}` })
}

function locationOf(call: Call): string {
  const { topic, path } = nameOf(call)
  const base = call.params['topic'] === undefined ? '/v1' : `/v1/topics/${topic}`
  const target = `${base}/stream/${encodeURIComponent(path).replaceAll('%2F', '/')}`
  const host = call.header('host') ?? ''
  const isSecure = call.services.context.config.tlsKeyFile !== '' || call.header('x-forwarded-proto') === 'https'
  return /^[\w.:[\]-]+$/.test(host) ? `${isSecure ? 'https' : 'http'}://${host}${target}` : target
}
