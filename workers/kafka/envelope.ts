/**
 * Reads a request from its frame, and writes the frame of a response.
 * Runs on: Kafka worker. Touches: one writer for all responses.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { ForeignReader } from '#core/wire/kafka/kafka-wire.js'
import { apiVersionsMessage } from '#core/wire/kafka/messages.generated.js'
import { PartsWriter } from '#core/wire/kafka/parts-writer.js'
import type { ListenerApi } from './api.js'
import { apiFor } from './api-table.js'

export interface RequestHead {
  readonly api: ListenerApi
  readonly version: number
  readonly correlationId: number
}

export interface Envelope {
  readonly head: RequestHead
  readonly clientId: string
  readonly body: Uint8Array
  readonly request: unknown
  readonly elementCount: number
}

class RequestReader extends ForeignReader {
  /** Limits the length as Kafka does. A longer string couldn't be returned to older clients. */
  override nullableString(flexible: boolean): string | null {
    const start = this.at
    const text = super.nullableString(flexible)
    if (this.at - start <= 0x7fff + (flexible ? 3 : 2)) return text
    throw new StreamBusError('MALFORMED_FRAME', `the text at byte ${start} has over 32767 bytes`)
  }
}

/** Throws StreamBusError. Like Kafka, it ignores bytes after the request: some clients send them. */
export function readRequest(frame: Uint8Array): Envelope {
  const reader = new RequestReader(frame, 0, fixedLimits.kafkaRequestElements)
  const [key, version, correlationId] = [reader.int16(), reader.int16(), reader.int32()]
  const api = apiFor(key, version)
  const clientId = reader.nullableString(false) ?? ''
  if (version >= api.message.flexibleFrom) reader.skipTags()
  const body = frame.subarray(reader.at)
  const request = api.message.read(reader, version)
  return { head: { api, version, correlationId }, clientId, body, request, elementCount: reader.elementCount }
}

const writer = new PartsWriter()

/** For `roomFor`, see PartsWriter.finish. */
export function writeResponse(
  { api: { message }, version, correlationId }: RequestHead,
  response: unknown,
  roomFor?: (sizeBytes: number) => Uint8Array,
): Uint8Array[] {
  writer.begin()
  writer.int32(correlationId)
  // A client reads the answer to ApiVersions before it knows which headers the broker writes.
  if (version >= message.flexibleFrom && message.key !== apiVersionsMessage.key) writer.uvarint(0)
  message.write(writer, version, response)
  return writer.finish(roomFor)
}

/** After SaslHandshake version 0, both sides send frames without a header. */
export function bareFrame(bytes: Uint8Array): Uint8Array[] {
  const length = Buffer.alloc(4)
  length.writeInt32BE(bytes.length)
  return [length, bytes]
}
