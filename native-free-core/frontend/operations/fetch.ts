/**
 * Fetch: returns record batches from an offset on.
 * Runs on: front-end threads. Touches: the rings through the router; the headroom of blocks.
 */
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import { writeInt64 } from '#core/base/bytes/int64.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { MessageFlag, messageHeaderBytes, writeMessageHead } from '#core/wire/protocol/frame.js'
import { rowOf } from '../auth/authorize.js'
import type { Block } from '#core/base/bytes/block-pool.js'
import type { Caller } from '../requests/caller.js'
import type { Fetch, FetchSink } from '../reads/fetch.js'
import type { FrontEndServices } from '../front-end-services.js'
import { integer, type JsonFields, optional, partition, readEncoding, topic, u32 } from '../requests/json-rules.js'
import { nameOf } from '../requests/operation-texts.js'

const row = rowOf('Fetch')

/** Before the batches: the message's head, then high watermark, log start offset and length. */
const headBytes = messageHeaderBytes + 8 + 8 + 4

/** Ends the unanswered fetches of topics that the caller may no longer read. */
export function endForbiddenFetches(services: FrontEndServices, caller: Caller, fetches: Iterable<Fetch>): void {
  const { authorize, cluster, router } = services.context
  for (const one of fetches) {
    const name = cluster.image().partitionById(one.partitionId)?.topic.name ?? ''
    if (authorize(caller.principal, row.operation, row.resource, name)) continue
    services.admission.rights.logRefusal(caller, row, name)
    router.fetches.cancel(one)
    one.sink.onFetchError(errorTable.TOPIC_AUTHORIZATION_FAILED.code, -1, -1)
  }
}

export const fetch = {
  name: 'Fetch',
  json: {
    rules: {
      topic,
      partition,
      offset: integer(0),
      maxBytes: optional(integer(1, u32)),
      minBytes: optional(integer(0, u32)),
      maxWaitMs: optional(integer(0, u32)),
      encoding: readEncoding,
    },
    read: (fields: JsonFields, services: FrontEndServices, caller: Caller): codecs.FetchRequest => ({
      partitionId: services.partitionNamed(caller, fields['topic'] as string, fields['partition'] as number)
        .partitionId,
      offset: fields['offset'] as number,
      maxBytes: (fields['maxBytes'] as number | undefined) ?? 1 << 20,
      minBytes: (fields['minBytes'] as number | undefined) ?? 0,
      maxWaitMs: (fields['maxWaitMs'] as number | undefined) ?? 0,
    }),
  },
  read: (body: ByteReader): codecs.FetchRequest => codecs.readFetchRequest(body),

  /** Writes the header in front of the block's batches without copying them, and returns the whole message. */
  write(block: Block, correlationId: number, highWatermark: number, logStartOffset: number): Uint8Array {
    const { view, start, end } = block
    const at = start - headBytes
    writeMessageHead(view, at, end - at, row.api, MessageFlag.response, correlationId)
    writeInt64(view, at + messageHeaderBytes, highWatermark)
    writeInt64(view, at + messageHeaderBytes + 8, logStartOffset)
    view.setUint32(at + messageHeaderBytes + 16, end - start)
    return block.bytes.subarray(at, end)
  },

  /** Throws StreamBusError; later errors reach the sink as codes. */
  start(services: FrontEndServices, caller: Caller, request: codecs.FetchRequest, sink: FetchSink): Fetch {
    const place = services.admission.admitToPartition(caller, 'Fetch', request.partitionId)
    const { config, router } = services.context
    if (caller.usage.isFull('fetches', config.maxFetches)) throw services.throttled('maxFetches', config.maxFetches)
    if (request.offset < 0) {
      throw new StreamBusError('OFFSET_OUT_OF_RANGE', `offset is ${request.offset} for ${nameOf(place)}`)
    }
    return router.fetches.start(
      {
        partitionId: request.partitionId,
        offset: request.offset,
        maxBytes: Math.min(request.maxBytes, config.maxFetchBytes, caller.quota?.pieceBytes ?? request.maxBytes),
        minBytes: Math.min(request.minBytes, config.maxFetchBytes),
        maxWaitMs: Math.min(request.maxWaitMs, config.maxFetchWaitMs),
        client: caller,
      },
      sink,
    )
  },

  /** Converts the sink's error code into the client's error. */
  errorOf(
    services: FrontEndServices,
    { partitionId, offset }: codecs.FetchRequest,
    code: number,
    highWatermark: number,
    logStartOffset: number,
  ): StreamBusError {
    const isOutOfRange = code === errorTable.OFFSET_OUT_OF_RANGE.code
    const range = ` The offset is ${offset}; there is ${logStartOffset} to ${highWatermark}.`
    return services.errorOf(code, partitionId, isOutOfRange ? range : '')
  },
}
