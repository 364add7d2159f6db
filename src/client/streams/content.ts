/**
 * Converts items to bytes and back according to the content type: JSON messages, text or raw bytes.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { joinBytes } from '#core/wire/protocol/tunnel-frame.js'
import { json } from '../codecs.js'
import type { StreamChunk, StreamInfo } from '../stream-types.js'

/** A chunk before it is decoded. */
export interface RawChunk extends StreamInfo {
  readonly body: Uint8Array
  readonly isUpToDate: boolean
}

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

export const isJson = (contentType: string): boolean => /^application\/json\s*(;|$)/i.test(contentType)

/** A JSON message gets a comma in front, for `joinItems`. */
export function encodeItem(item: unknown, contentType: string): Uint8Array {
  if (isJson(contentType)) {
    const isValue = !(item instanceof Uint8Array) && !['undefined', 'function', 'symbol'].includes(typeof item)
    if (isValue) return encoder.encode(`,${json().encode(item) as string}`)
  } else if (typeof item === 'string') return encoder.encode(item)
  else if (item instanceof Uint8Array) return new Uint8Array(item)
  const what = item instanceof Uint8Array ? 'bytes' : `an item of type ${typeof item}`
  throw new StreamBusError('USAGE', `a stream of ${contentType} doesn't take ${what}`, {
    remedy: "JSON streams take JSON values. For strings and bytes, use stream(path, { contentType: 'text/plain' }).",
  })
}

export function joinItems(items: readonly Uint8Array[], contentType: string): Uint8Array<ArrayBuffer> {
  if (!isJson(contentType)) return joinBytes(items)
  const list = joinBytes([...items, encoder.encode(']')])
  list.set(encoder.encode('['))
  return list
}

export class ChunkDecoder {
  /** The first bytes of a character that the next chunk completes. */
  private held = new Uint8Array()

  decode(chunk: RawChunk): StreamChunk<unknown> {
    const { nextOffset, isUpToDate, isClosed } = chunk
    const items = this.itemsOf(chunk)
    // Move the offset back, because a reader that resumes here needs the whole character. An offset ends with the byte
    // position.
    const before = (position: string) => String(Number(position) - this.held.length).padStart(position.length, '0')
    return { items, nextOffset: nextOffset.replace(/\d+$/, before), isUpToDate, isClosed }
  }

  private itemsOf({ body, contentType, isClosed }: RawChunk): unknown[] {
    if (!/^text\//i.test(contentType)) {
      if (body.length === 0) return []
      return isJson(contentType) ? json<unknown[]>().decode(body) : [body]
    }
    const bytes = joinBytes([this.held, body])
    const end = isClosed ? bytes.length : endOfWholeCharacters(bytes)
    this.held = bytes.slice(end)
    return end === 0 ? [] : [decoder.decode(bytes.subarray(0, end))]
  }
}

function endOfWholeCharacters(bytes: Uint8Array): number {
  for (let back = 1; back <= Math.min(3, bytes.length); back++) {
    // In UTF-8, the leading ones of a first byte count the character's bytes. The other bytes have a single one.
    const ones = Math.clz32(~(bytes[bytes.length - back]! << 24))
    if (ones !== 1) return ones > back ? bytes.length - back : bytes.length
  }
  return bytes.length
}
