/**
 * Converts keys, values and headers from the caller's form to bytes.
 * Runs on: main thread of clients, browsers. Touches: its pool.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type HeaderBytes, noHeaders } from '#core/storage/log/record-batch-builder.js'
import { nonTextBytes } from './non-text-bytes.js'

/** A string, which is sent as UTF-8, or bytes. */
export type BytesLike = string | Uint8Array

/** The value of a header. */
export type HeaderValue = BytesLike | null

/** One header. A name can occur more than once. */
export type HeaderPair = readonly [name: string, value: HeaderValue]

/** Headers as `{ name: value }`, with a list of values if a name occurs more than once, or as a list in order. */
export type Headers =
  | Readonly<Record<string, HeaderValue | readonly HeaderValue[]>>
  | readonly (HeaderPair | { readonly key: string; readonly value: HeaderValue })[]

const poolBytes = 64 * 1024
/** A UTF-16 unit is three bytes of UTF-8 at most. */
const maxBytesPerUnit = 3
const maxPooledBytes = poolBytes / 4
/** Up to this length, a loop is faster than calling the encoder. */
const shortLength = 32

const encoder = new TextEncoder()
let pool = new Uint8Array(poolBytes)
let poolPosition = 0

/**
 * Encodes text as UTF-8 into a slice of a shared pool. In Node.js this is as fast as `Buffer.from`.
 * `TextEncoder.encode` is three to four times slower, because it allocates an ArrayBuffer for each string.
 */
export function textToBytes(text: string): Uint8Array {
  const maxBytes = text.length * maxBytesPerUnit
  if (maxBytes > maxPooledBytes) return encodeUtf8(text)
  if (poolPosition + maxBytes > poolBytes) {
    pool = new Uint8Array(poolBytes)
    poolPosition = 0
  }
  const start = poolPosition
  poolPosition = writeText(text, pool, start)
  return pool.subarray(start, poolPosition)
}

/** Returns the position after the encoded text. There must be space for three bytes per UTF-16 unit. */
export function writeText(text: string, bytes: Uint8Array, start: number): number {
  return text.length <= shortLength ? encodeShort(text, bytes, start) : encodeAt(text, bytes, start)
}

function encodeShort(text: string, bytes: Uint8Array, start: number): number {
  const { length } = text
  for (let index = 0; index < length; index++) {
    const unit = text.charCodeAt(index)
    if (unit > 0x7f) return encodeAt(text, bytes, start)
    bytes[start + index] = unit
  }
  return start + length
}

function encodeAt(text: string, bytes: Uint8Array, start: number): number {
  return start + encoder.encodeInto(text, start === 0 ? bytes : bytes.subarray(start)).written
}

/** Throws USAGE unless the value is text, bytes or null. */
export function bytesOrNull(value: BytesLike | null | undefined, what = 'value'): Uint8Array | null {
  return typeof value === 'string' ? textToBytes(value) : nonTextBytes(value, what)
}

export function headersToBytes(headers: Headers | undefined): readonly HeaderBytes[] {
  if (headers === undefined || headers === null) return noHeaders
  return headerPairs(headers).map(([name, value]) => ({
    key: textToBytes(name),
    value: bytesOrNull(value, `header ${name}`),
  }))
}

/** Returns the headers in order, with one pair for each value. */
export function headerPairs(headers: Headers | undefined): HeaderPair[] {
  if (headers === undefined || headers === null) return []
  // A Map has no entries that Object.entries would find.
  if (typeof headers === 'object' && Symbol.iterator in headers) return Array.from(headers, pairOf)
  return Object.entries(headers).flatMap(([name, value]) =>
    isList(value) ? value.map((one): HeaderPair => [name, one]) : [[name, value] as const],
  )
}

/** Like Array.isArray, but also narrows read-only arrays. */
function isList<Other, Item>(value: Other | readonly Item[]): value is readonly Item[] {
  return Array.isArray(value)
}

function pairOf(header: HeaderPair | { readonly key: string; readonly value: HeaderValue }): HeaderPair {
  const pair: HeaderPair = isPair(header) ? header : [header?.key, header?.value]
  if (typeof pair[0] === 'string') return pair
  throw new StreamBusError('USAGE', `a header's name is ${String(pair[0])}; expected text`, {
    remedy: 'Use { name: value }.',
  })
}

function isPair(header: HeaderPair | { readonly key: string }): header is HeaderPair {
  return Array.isArray(header)
}
