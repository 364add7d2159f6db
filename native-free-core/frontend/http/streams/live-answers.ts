/**
 * Answers that go on until their stream is closed: server-sent events, or the plain bytes.
 * Runs on: main. Touches: the call's answer.
 */
import { encodeBase64 } from '#core/base/bytes/base64.js'
import { textOfUtf8 } from '#core/base/bytes/utf8.js'
import { bodyOf, isEnd, isUpToDate, joined, linesOf } from '../../streams/stream-body.js'
import { offsetOf } from '../../streams/stream-offset.js'
import type { StreamChunk } from '../../streams/stream-types.js'
import { mediaTypeOf, isJsonType } from '#core/coordinators/streams/stream-state.js'
import type { Call } from '../call.js'
import { beginSse, hasManyLines, sseEvent, writeLongEvent } from '../sse.js'
import { cursorOf } from './stream-headers.js'

/** If it returns a promise, the next chunk must wait for that. */
export type ChunkWriter = (chunk: StreamChunk) => void | Promise<void>

const carriageReturn = 13
const maxSharedLength = 64 * 1024

/** The readers at the end of a stream get the same parts one after another, so their events are formatted once. */
let shared:
  | { readonly chunk: StreamChunk; readonly isText: boolean; readonly cursor: string; readonly text: string }
  | undefined

function sharedEvents({ parts, state, from }: StreamChunk, isText: boolean, cursor: string): string | undefined {
  const isSame = shared?.chunk.parts === parts && shared.chunk.state === state && shared.chunk.from === from
  return isSame && shared!.isText === isText && shared!.cursor === cursor ? shared!.text : undefined
}

/** JSON messages become lines, because an array that is still open can't be parsed. */
export function bodyWriter(call: Call): ChunkWriter {
  let hasBegun = false
  return (chunk) => {
    const { state, parts } = chunk
    const isJson = isJsonType(state.contentType)
    if (!hasBegun) call.begin(200, { 'content-type': isJson ? 'application/x-ndjson' : state.contentType })
    hasBegun = true
    if (parts.length > 0) call.write(isJson ? linesOf(parts) : joined(parts))
    if (isEnd(chunk)) call.end()
  }
}

export function eventWriter(call: Call): ChunkWriter {
  let isText: boolean | undefined
  /** The first bytes of a character or line end whose rest may still come. Offsets point before them. */
  let held: Uint8Array | undefined
  return (chunk) => {
    // EventSource reconnects after every end, until it gets a 204.
    const hasAll = isText === undefined && isEnd(chunk) && chunk.from === chunk.to
    if (hasAll && call.header('last-event-id')) return call.answer(204)
    isText ??= beginEvents(call, chunk.state.contentType)
    const cursor = cursorOf(call)
    const mayShare = held === undefined && !isEnd(chunk)
    const known = mayShare ? sharedEvents(chunk, isText, cursor) : undefined
    if (known !== undefined) return call.write(known)
    const bytes = held === undefined ? bodyOf(chunk) : joined([held, ...chunk.parts])
    const end = isText && !isEnd(chunk) ? endOfWholeCharacters(bytes) : bytes.length
    const hasData = end > 0 && (held !== undefined || chunk.to > chunk.from)
    held = end < bytes.length ? bytes.slice(end) : undefined
    const offset = offsetOf(chunk.state, chunk.to - (held?.length ?? 0))
    const data = !hasData ? '' : isText ? textOfUtf8(bytes, 0, end) : encodeBase64(bytes)
    const finish = (event = ''): void => {
      const text = event + sseEvent('control', controlOf(chunk, offset, cursor), hasData ? undefined : offset)
      const isWhole = mayShare && event !== '' && held === undefined
      if (isWhole && text.length <= maxSharedLength) shared = { chunk, isText: isText!, cursor, text }
      call.write(text)
      if (isEnd(chunk)) call.end()
    }
    if (!hasData) return finish()
    if (!isText || !hasManyLines(bytes)) return finish(sseEvent('data', data, offset))
    const { turns } = call.services.context.router
    const written = turns.finish(call.account, 'records', writeLongEvent(call, 'data', data, offset))
    return written instanceof Promise ? written.then(() => finish()) : finish()
  }
}

/** Returns whether the data is sent as text. */
function beginEvents(call: Call, contentType: string): boolean {
  const isTextType = isJsonType(contentType) || mediaTypeOf(contentType).startsWith('text/')
  const isText = isTextType && call.query['encoding'] !== 'base64'
  beginSse(call, { 'stream-content-type': contentType, ...(!isText && { 'stream-sse-data-encoding': 'base64' }) })
  return isText
}

function controlOf(chunk: StreamChunk, offset: string, cursor: string): string {
  const future = isEnd(chunk) ? '"streamClosed":true' : `"streamCursor":"${cursor}"`
  return `{"streamNextOffset":"${offset}",${future}${isUpToDate(chunk) ? ',"upToDate":true' : ''}}`
}

function endOfWholeCharacters(bytes: Uint8Array): number {
  if (bytes.at(-1) === carriageReturn) return bytes.length - 1
  for (let have = 1; have <= 3 && have <= bytes.length; have++) {
    const byte = bytes[bytes.length - have]!
    if ((byte & 0xc0) === 0x80) continue
    const needs = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1
    return have < needs ? bytes.length - have : bytes.length
  }
  return bytes.length
}
