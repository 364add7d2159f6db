/**
 * Server-sent events: the head of such an answer, and the text of an event.
 * Runs on: front-end threads. Touches: the call's answer.
 */
import { encodeUtf8, textOfUtf8 } from '#core/base/bytes/utf8.js'
import type { Call, Framing, Headers } from './call.js'
import { type Sliced, sliceBytes } from '#core/base/queues/sliced.js'

const lineFeed = 10
const carriageReturn = 13
const space = 32
const manyLines = 8192
const pieceBytes = 2 * sliceBytes
const lineStart = encodeUtf8('\ndata:')

/** The event isn't called `error`, because EventSource uses that for a lost connection. */
const framing: Framing = { keepAlive: ':\n\n', failure: (problem) => sseEvent('problem', problem) }

export function beginSse(call: Call, headers: Headers = {}): void {
  const own = { 'content-type': 'text/event-stream', 'cache-control': 'no-cache, no-store, no-transform' }
  call.begin(200, { ...own, ...headers }, framing)
}

/** CR, LF and CRLF in `data` each start a new line, so that no data can forge an event. */
export function sseEvent(event: string, data: string, id?: string): string {
  const text = `event: ${event}${/^ |[\r\n]/.test(data) ? dataLines(data) : `\ndata:${data}`}\n`
  return id === undefined ? `${text}\n` : `${text}id: ${id}\n\n`
}

/** Whether an event with this data takes so long that `writeLongEvent` should write it. */
export function hasManyLines(data: Uint8Array): boolean {
  if (data.length <= sliceBytes) return false
  let count = 0
  for (const lineEnd of [lineFeed, carriageReturn])
    for (let at = data.indexOf(lineEnd); at >= 0 && count < manyLines; at = data.indexOf(lineEnd, at + 1)) count++
  return count === manyLines
}

/** Writes what `sseEvent` returns, all in the last slice, so that no other event can come in between. */
export function* writeLongEvent(call: Call, event: string, data: string, id: string): Sliced<void> {
  // The first slice runs at once. A thousand readers that each began here would exceed the budget together.
  yield
  const bytes = encodeUtf8(`\n${data}`)
  const pieces: Uint8Array[] = []
  for (let start = 0, heldBytes = 2 * bytes.length; start < bytes.length && !call.isClosed; start += pieceBytes) {
    pieces.push(linesIn(bytes, start, Math.min(bytes.length, start + pieceBytes)))
    call.holdBody((heldBytes += pieces.at(-1)!.buffer.byteLength))
    yield
  }
  call.holdBody(0)
  for (const piece of [`event: ${event}`, ...pieces, `\nid: ${id}\n\n`]) call.write(piece)
}

function dataLines(data: string): string {
  const bytes = encodeUtf8(`\n${data}`)
  const lines = linesIn(bytes, 0, bytes.length)
  return textOfUtf8(lines, 0, lines.length)
}

/** Works on bytes, because joining strings took 300 ms for an append of a million line feeds. */
function linesIn(bytes: Uint8Array, from: number, to: number): Uint8Array {
  const lines = new Uint8Array((to - from) * lineStart.length + 1)
  let end = 0
  for (let at = from; at < to; at++) {
    const byte = bytes[at]!
    if (byte !== lineFeed && byte !== carriageReturn) {
      lines[end++] = byte
      continue
    }
    if (byte === carriageReturn && bytes[at + 1] === lineFeed) continue
    for (let index = 0; index < lineStart.length; index++) lines[end++] = lineStart[index]!
    // Readers drop one space after the colon.
    if (bytes[at + 1] === space) lines[end++] = space
  }
  return 2 * end < lines.length ? lines.slice(0, end) : lines.subarray(0, end)
}
