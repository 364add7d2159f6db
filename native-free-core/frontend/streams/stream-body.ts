/**
 * Splits a body into messages, and joins a chunk into a body. The text of a JSON message never changes.
 * Runs on: front-end threads. Touches: nothing.
 */
import { isUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { streamLimits } from '#core/base/config/stream-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { closeBracket, JsonScanner, openBracket } from '#core/base/text/json-scanner.js'
import { type Sliced, sliceBytes } from '#core/base/queues/sliced.js'
import { utf8Of } from '#core/base/text/text-reader.js'
import { isJsonType } from '#core/coordinators/streams/stream-state.js'
import { invalid } from './stream-errors.js'
import type { StreamChunk } from './stream-types.js'

const comma = 0x2c
const space = 0x20
const lineFeed = 0x0a
const carriageReturn = 0x0d

export const isUpToDate = ({ state, to }: StreamChunk): boolean => to === state.position
export const isEnd = (chunk: StreamChunk): boolean => chunk.state.isClosed && isUpToDate(chunk)

/** Each element of a JSON array is a message. Any other body is one. */
export function* messagesOf(contentType: string, sent: Uint8Array): Sliced<Uint8Array[]> {
  if (sent.length === 0) return []
  if (!isJsonType(contentType)) return [sent]
  const body = utf8Of(sent, 'the body')
  yield* requireUtf8(body)
  const scanner = new JsonScanner(fixedLimits.jsonValueLevels).over(body, 0, body.length)
  const isArray = scanner.enter(openBracket)
  const messages: Uint8Array[] = []
  for (let sliceEnd = sliceBytes; isArray ? scanner.next(closeBracket) : messages.length === 0;) {
    if (scanner.isAtEnd()) throw notJson(scanner)
    const start = scanner.position
    if (!(scanner.skipSlice() ?? (yield* scanner.skipRest()))) throw notJson(scanner)
    if (messages.push(body.subarray(start, scanner.position)) > streamLimits.messages) throw tooManyMessages()
    if (scanner.position <= sliceEnd) continue
    sliceEnd = scanner.position + sliceBytes
    yield
  }
  if ((isArray && !scanner.hasEnded) || !scanner.isAtEnd()) throw notJson(scanner)
  return messages
}

function* requireUtf8(body: Uint8Array): Sliced<void> {
  for (let start = 0, end = 0; start < body.length; start = end) {
    if (start > 0) yield
    end = Math.min(body.length, start + sliceBytes)
    // A slice must not end within a character.
    for (let more = 3; more > 0 && end < body.length && (body[end]! & 0xc0) === 0x80; more--) end++
    if (!isUtf8(body, start, end)) throw invalid('the body is not UTF-8', 'Encode JSON as UTF-8.')
  }
}

function tooManyMessages(): StreamBusError {
  const remedy = 'Split it into several appends.'
  return new StreamBusError('MESSAGE_TOO_LARGE', `the array has over ${streamLimits.messages} messages`, { remedy })
}

function notJson({ isTooDeep, position }: JsonScanner): StreamBusError {
  if (isTooDeep) return invalid(`a message is nested over ${fixedLimits.jsonValueLevels} levels deep`, 'Flatten it.')
  return invalid(`the body is not valid JSON, near byte ${position}`, 'Send one JSON value, or an array of them.')
}

/** A copy of the bytes, or the messages as a JSON array. */
export function bodyOf({ state, parts }: StreamChunk): Uint8Array {
  if (!isJsonType(state.contentType)) return joined(parts)
  const body = new Uint8Array(sizeOf(parts) + Math.max(2, parts.length + 1))
  let at = 0
  for (const part of parts) {
    body[at] = comma
    body.set(part, at + 1)
    at += 1 + part.length
  }
  body[0] = openBracket
  body[body.length - 1] = closeBracket
  return body
}

/** One JSON message on each line. A line break inside a message can only be white space, and becomes a blank. */
export function linesOf(messages: readonly Uint8Array[]): Uint8Array {
  const body = new Uint8Array(sizeOf(messages) + messages.length)
  let at = 0
  for (const message of messages) {
    for (let index = 0; index < message.length; index++) {
      const byte = message[index]!
      body[at++] = byte === lineFeed || byte === carriageReturn ? space : byte
    }
    body[at++] = lineFeed
  }
  return body
}

export function joined(parts: readonly Uint8Array[]): Uint8Array {
  const body = new Uint8Array(sizeOf(parts))
  let at = 0
  for (const part of parts) {
    body.set(part, at)
    at += part.length
  }
  return body
}

export function sizeOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0)
}
