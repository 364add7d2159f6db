/**
 * StreamService: one small log for each key.
 * Runs on: main. Touches: the stream service.
 */
import type { MessageInitShape } from '@bufbuild/protobuf'
import type { Lifetime, StreamState } from '#core/coordinators/streams/stream-state.js'
import { invalid } from '#core/frontend/validation/problem.js'
import { bodyTooLarge } from '#core/frontend/http/request-body.js'
import { checkedContentType, longestTtlSeconds } from '#core/frontend/http/streams/stream-headers.js'
import { defaultTopic } from '#core/frontend/streams/default-topic.js'
import { isEnd, isUpToDate } from '#core/frontend/streams/stream-body.js'
import { offsetOf } from '#core/frontend/streams/stream-offset.js'
import { streamsOf } from '#core/frontend/streams/stream-service.js'
import type { StreamName } from '#core/frontend/streams/stream-types.js'
import type { StreamRight } from '#core/wire/protocol/ticket-claims.js'
import {
  type CreateStreamRequest,
  ReadStreamRequestSchema,
  ReadStreamResponseSchema,
  StreamService,
  type StreamStateSchema,
} from '../generated/streambus.generated.js'
import type { GrpcCall } from '../grpc-call.js'
import { type GrpcMethod, method, numberOf, unary } from '../method.js'
import { decode } from '../records/decode.js'

/** HTTP reports this time in RFC 3339, which ends with the year 9999. */
const latestExpiryMs = Date.UTC(10_000) - 1

export const streamMethods: readonly GrpcMethod[] = [
  unary(StreamService.method.createStream, async (call, request) => {
    const { forkPath, forkOffset } = request
    const name = nameOf(call, request.name, 'create')
    if (forkPath === '' && forkOffset !== '') throw invalid('fork_offset is set, but fork_path is empty')
    const { kind, state } = await streamsOf(call.services).create(call, name, {
      contentType: checkedContentType(request.contentType || undefined),
      ...lifetimeOf(request),
      fork: forkPath === '' ? undefined : { path: forkPath, offset: forkOffset || undefined },
      body: new Uint8Array(0),
      closes: false,
    })
    return { state: messageOf(state), existed: kind !== 'created' }
  }),

  unary(StreamService.method.appendStream, async (call, request) => {
    const { body, writer, close: closes } = request
    const name = nameOf(call, request.name, 'append')
    const streams = streamsOf(call.services)
    if (body.length > streams.largestAppendBytes(name)) throw bodyTooLarge(streams.largestAppendBytes(name))
    if (writer?.id === '') throw invalid("the writer's id is empty")
    const producer = writer && {
      id: writer.id,
      epoch: numberOf('epoch', writer.epoch),
      seq: numberOf('sequence', writer.sequence),
    }
    const contentType =
      checkedContentType(request.contentType || undefined) ?? (await streams.head(call, name, 'append')).contentType
    const { kind, state } = await call.storing(streams.append(call, name, { contentType, body, closes, producer }))
    return { state: messageOf(state), duplicate: kind === 'repeated' }
  }),

  method(StreamService.method.readStream, async (call) => {
    const { name, offset, live } = decode(ReadStreamRequestSchema, await call.readFirst())
    const following = streamsOf(call.services).follow(call, nameOf(call, name, 'read'), offset || '-1', {
      onChunk(chunk) {
        const [upToDate, closed] = [isUpToDate(chunk), isEnd(chunk)]
        call.send(ReadStreamResponseSchema, {
          parts: [...chunk.parts],
          nextOffset: offsetOf(chunk.state, chunk.to),
          upToDate,
          closed,
        })
        if (live ? closed : upToDate) call.end()
        if (call.isClosed || call.hasSpace()) return true
        void call.drained().then(() => following.resume())
        return false
      },
      onError: (error) => call.fail(error),
    })
    call.following = following
    call.onClose(() => following.stop())
  }),

  unary(StreamService.method.describeStream, async (call, { name }) => ({
    state: messageOf(await streamsOf(call.services).head(call, nameOf(call, name, 'read'))),
  })),

  unary(StreamService.method.deleteStream, async (call, { name }) => {
    await streamsOf(call.services).delete(call, nameOf(call, name, 'delete'))
    return {}
  }),
]

function nameOf(call: GrpcCall, given: StreamName | undefined, right: StreamRight): StreamName {
  const name = { topic: given?.topic || defaultTopic, path: given?.path ?? '' }
  call.requireThat(() => call.services.admission.rights.requireForStream(call, name, right))
  if (name.path === '') throw invalid("the stream's path is empty")
  return name
}

function lifetimeOf({ lifetime }: CreateStreamRequest): Lifetime {
  if (lifetime?.kind.case === undefined) return {}
  const { case: kind, value } = lifetime.kind
  if (kind === 'ttlSeconds') return { ttlSeconds: numberOf('ttl_seconds', value, longestTtlSeconds) }
  return { expiresAtMs: numberOf('expires_at_ms', value, latestExpiryMs) }
}

function messageOf(state: StreamState): MessageInitShape<typeof StreamStateSchema> {
  const { contentType, isClosed: closed, ttlSeconds, expiresAtMs } = state
  const common = { contentType, closed, nextOffset: offsetOf(state) }
  if (ttlSeconds !== undefined) return { ...common, lifetime: { kind: { case: 'ttlSeconds', value: ttlSeconds } } }
  return expiresAtMs === undefined
    ? common
    : { ...common, lifetime: { kind: { case: 'expiresAtMs', value: BigInt(expiresAtMs) } } }
}
