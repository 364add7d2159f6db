/**
 * Server-sent events: the head of such an answer, and the text of an event.
 * Runs on: front-end threads. Touches: the call's answer.
 */
import { encodeUtf8, textOfUtf8 } from '#core/base/bytes/utf8.js'
import type { Call, Framing, Headers } from './call.js'

const lineFeed = 10
const carriageReturn = 13
const space = 32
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

/** Works on bytes, because joining strings took 300 ms for an append of a million line feeds. */
function dataLines(data: string): string {
  const bytes = encodeUtf8(`\n${data}`)
  const lines = new Uint8Array(bytes.length * lineStart.length)
  let end = 0
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]!
    if (byte !== lineFeed && byte !== carriageReturn) {
      lines[end++] = byte
      continue
    }
    if (byte === carriageReturn && bytes[at + 1] === lineFeed) at++
    for (let index = 0; index < lineStart.length; index++) lines[end++] = lineStart[index]!
    // Readers drop one space after the colon.
    if (bytes[at + 1] === space) lines[end++] = space
  }
  return textOfUtf8(lines, 0, end)
}
