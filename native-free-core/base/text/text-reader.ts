/**
 * The one reader of users' text: turns files and bodies, as editors and shells save them, into UTF-8 without a byte
 * order mark.
 * Runs on: every thread. Touches: the bytes it is given.
 *
 * Its errors are INVALID_REQUEST, with a message that names `what` was read. They never quote the text.
 */
import { encodeUtf8, isUtf8, textOfUtf8 } from '../bytes/utf8.js'
import { withReason } from '../errors/error-reasons.js'
import { StreamBusError } from '../errors/streambus-error.js'

export interface TextOptions {
  /** For messages, such as `the body`. */
  readonly what: string
  /** A name that `isEncoding` accepts. A byte order mark overrides it. */
  readonly encoding?: string | undefined
  /** The charset that an HTTP request declares. It applies here only to UTF-16 without a byte order mark. */
  readonly charset?: string | undefined
  /** Set if the input may not be text, so that a zero byte at its start is no reason to refuse it. */
  readonly mayBeBinary?: boolean
}

const nothing: Uint8Array = new Uint8Array(0)
const headBytes = 1024
const tab = 9
const lineFeed = 10
const marks: readonly (readonly [encoding: string, mark: readonly number[]])[] = [
  ['utf-8', [0xef, 0xbb, 0xbf]],
  ['utf-32', [0xff, 0xfe, 0, 0]],
  ['utf-32', [0, 0, 0xfe, 0xff]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
]

/** Returns the byte order mark that the bytes begin with, and its encoding. */
export function markOf(bytes: Uint8Array): (typeof marks)[number] | undefined {
  return marks.find(([, mark]) => mark.every((byte, index) => bytes[index] === byte))
}

/** Whether the runtime knows an encoding of this name, such as `windows-1252` or `shift_jis`. */
export function isEncoding(name: string): boolean {
  try {
    return new TextDecoder(name).decode() === ''
  } catch {
    return false
  }
}

/** Accepts chunks that are split at any byte. Bytes that need no conversion pass through unchecked and uncopied. */
export class TextReader {
  private readonly options: TextOptions
  /** The first bytes, held until they reveal the encoding. */
  private head: Uint8Array | undefined = nothing
  private convert: ((bytes: Uint8Array, isLast: boolean) => Uint8Array) | undefined

  constructor(options: TextOptions) {
    this.options = options
  }

  get heldBytes(): number {
    return this.head?.length ?? 0
  }

  /** Returns the UTF-8 that is ready, which may be a view of the chunk. */
  push(chunk: Uint8Array): Uint8Array {
    return this.read(chunk, false)
  }

  /** Like `push`, but for the last chunk. */
  finish(chunk = nothing): Uint8Array {
    return this.read(chunk, true)
  }

  private read(chunk: Uint8Array, isLast: boolean): Uint8Array {
    let bytes = chunk
    if (this.head !== undefined) {
      this.head = joined(this.head, chunk)
      if (!isLast && !isWholeHead(this.head)) {
        // A view would keep all of the chunk's memory.
        this.head = new Uint8Array(this.head)
        return nothing
      }
      bytes = this.head.subarray(this.begin(this.head))
      this.head = undefined
    }
    return this.convert?.(bytes, isLast) ?? bytes
  }

  /** Chooses the conversion, and returns the length of the mark. */
  private begin(head: Uint8Array): number {
    const { what, encoding: given, charset = '', mayBeBinary = false } = this.options
    const [marked, mark = []] = markOf(head) ?? []
    let encoding = marked ?? given
    if (encoding === 'utf-32') throw refusal(`${what} is in UTF-32`)
    if (encoding === undefined && seemsUtf16(head.subarray(0, headBytes), mayBeBinary)) {
      const error = refusal(`${what} has zero bytes, so it seems to be UTF-16 without a byte order mark`)
      if (!/^utf-16[lb]e$/i.test(charset)) throw withReason(error, { reason: 'UNMARKED_ENCODING' })
      encoding = charset
    }
    if (encoding !== undefined && encoding !== 'utf-8') this.convert = converterFrom(encoding, what)
    return mark.length
  }
}

/** One line is enough, so that a slow pipe's first line doesn't wait. */
function isWholeHead(head: Uint8Array): boolean {
  return head.length >= headBytes || (head.includes(lineFeed) && head.length >= (head.includes(0) ? 8 : 2))
}

/** Such input is refused, because it would be stored with a zero byte beside each letter. */
function seemsUtf16(head: Uint8Array, mayBeBinary: boolean): boolean {
  if (!head.includes(0)) return false
  const [one, other] = head
  if (!mayBeBinary && ((one === 0 && other >= tab) || (other === 0 && one >= tab))) return true
  const text = /^(?=[ -~]{4}|.*\n)[\t-\uffff]*$/s
  return ['utf-16le', 'utf-16be'].some((encoding) => text.test(new TextDecoder(encoding).decode(head)))
}

function converterFrom(encoding: string, what: string): (bytes: Uint8Array, isLast: boolean) => Uint8Array {
  const decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true })
  return (bytes, isLast) => {
    try {
      // Without `stream`, some releases of Node.js read Windows-1252 as Latin-1, and lose the euro sign.
      return encodeUtf8(decoder.decode(bytes, { stream: true }) + (isLast ? decoder.decode() : ''))
    } catch {
      throw refusal(`${what} is not valid ${encoding.toUpperCase()}`)
    }
  }
}

function joined(first: Uint8Array, second: Uint8Array): Uint8Array {
  if (first.length === 0) return second
  const bytes = new Uint8Array(first.length + second.length)
  bytes.set(first)
  bytes.set(second, first.length)
  return bytes
}

/**
 * Converts a whole text to UTF-8. `charset` applies only to bytes that aren't UTF-8, because many HTTP libraries
 * declare Latin-1 whatever they send. Without `charset`, such bytes are returned for the caller to refuse.
 */
export function utf8Of(bytes: Uint8Array, what: string, charset?: string): Uint8Array {
  // A fast path for JSON as programs send it. Every line of a body comes through here.
  if (charset === undefined && bytes[0] === 0x7b && bytes[1] !== 0) return bytes
  const text = new TextReader({ what, charset }).finish(bytes)
  if (charset === undefined || isUtf8(text, 0, text.length)) return text
  if (isEncoding(charset)) return converterFrom(charset, what)(text, true)
  throw refusal(`${what} is not UTF-8, and its charset is unknown`)
}

/**
 * A file of settings as a string whose lines end with LF. Bytes that aren't UTF-8 are read as `fallback` if there is
 * one. Otherwise they are refused, except in a comment that begins with `#`.
 */
export function settingsText(bytes: Uint8Array, what: string, fallback?: 'latin1'): string {
  const utf8 = utf8Of(bytes, what)
  const isValid = isUtf8(utf8, 0, utf8.length)
  const decoded =
    isValid || fallback === undefined
      ? textOfUtf8(utf8, 0, utf8.length)
      : Array.from(utf8, (byte) => String.fromCharCode(byte)).join('')
  // Concatenated files have a byte order mark at the start of each part.
  const text = decoded.replace(/\r\n?/g, '\n').replace(/^\ufeff+/gm, '')
  const index = isValid ? -1 : text.split('\n').findIndex((line) => line.replace(/(^|\s)#.*/s, '').includes('\ufffd'))
  if (index < 0) return text
  throw refusal(`line ${index + 1} of ${what} is not UTF-8`)
}

function refusal(message: string): StreamBusError {
  return new StreamBusError('INVALID_REQUEST', message, { remedy: 'Save it as UTF-8.' })
}
