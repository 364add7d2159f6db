/**
 * Finds the records of one batch whose `traceparent` has the sampled flag.
 * Runs on: front-end threads, once per record while tracing is on. Touches: the bytes it is given (reads).
 *
 * It allocates only for the records that get a span, and it ignores damage, which the shard reports.
 */
import { decodeUtf8, encodeUtf8, isUtf8 } from '#core/base/bytes/utf8.js'
import { tracingLimits } from '#core/base/config/tracing-limits.js'
import { VarintCursor } from '#core/storage/log/varint.js'
import { parseTraceParent } from '#core/wire/protocol/tracing.js'

export interface SampledRecord {
  /** Its offset, counted from the first of the batch. */
  readonly index: number
  /** A valid header. */
  readonly traceParent: string
  readonly traceState: string
}

export const traceParentName = encodeUtf8('traceparent')
export const traceStateName = encodeUtf8('tracestate')

/** The position in a `traceparent` of the hexadecimal digit that holds the sampled flag. */
const flagAt = 54
const isOddDigit = Uint8Array.from({ length: 256 }, (_, code) => Number('13579bdf'.includes(String.fromCharCode(code))))

export class SampledRecords {
  readonly records: SampledRecord[] = []
  /** The sampled records beyond `maxCount`. */
  skippedCount = 0
  private readonly maxCount: number

  constructor(maxCount: number) {
    this.maxCount = maxCount
  }

  /** Reads the uncompressed records in bytes[start, end). */
  scan(bytes: Uint8Array, start: number, end: number): this {
    const cursor = new VarintCursor().over(bytes, start, end)
    try {
      while (cursor.position < end) this.scanRecord(cursor)
    } catch {
      // The shard refuses this batch.
    }
    return this
  }

  add(index: number, traceParent: string, traceState: string): void {
    if (parseTraceParent(traceParent)?.isSampled !== true) return
    if (this.records.length < this.maxCount) this.records.push({ index, traceParent, traceState })
    else this.skippedCount++
  }

  private scanRecord(cursor: VarintCursor): void {
    // The length, the attributes and the timestamp come before the index, and the key and the value after it.
    cursor.int32()
    cursor.position++
    cursor.int64()
    const index = cursor.int32()
    skipField(cursor)
    skipField(cursor)
    const headerCount = cursor.int32()
    if (headerCount > 0) this.scanHeaders(cursor, headerCount, index)
  }

  /** If a name is repeated, the last one counts, as in Kafka's instrumentations. */
  private scanHeaders(cursor: VarintCursor, headerCount: number, index: number): void {
    const { bytes } = cursor
    let parentStart = 0
    let parentEnd = 0
    let stateStart = 0
    let stateEnd = 0
    for (let left = headerCount; left > 0; left--) {
      const nameStart = skipField(cursor)
      const nameEnd = cursor.position
      const valueStart = skipField(cursor)
      if (cursor.position - valueStart > tracingLimits.headerBytes) continue
      const hasFlag = cursor.position - valueStart > flagAt && isOddDigit[bytes[valueStart + flagAt]!] === 1
      // Most records aren't sampled, and the flag is cheaper to check than the name.
      if ((hasFlag || parentEnd > 0) && isName(traceParentName, bytes, nameStart, nameEnd)) {
        parentStart = valueStart
        parentEnd = hasFlag ? cursor.position : 0
      } else if (isName(traceStateName, bytes, nameStart, nameEnd)) {
        stateStart = valueStart
        stateEnd = cursor.position
      }
    }
    if (parentEnd === 0) return
    if (this.records.length >= this.maxCount) this.skippedCount++
    else this.add(index, textOf(bytes, parentStart, parentEnd), textOf(bytes, stateStart, stateEnd))
  }
}

/** Returns where the field's bytes start. A null field has none. */
function skipField(cursor: VarintCursor): number {
  return cursor.skip(Math.max(0, cursor.int32()))
}

function textOf(bytes: Uint8Array, start: number, end: number): string {
  return isUtf8(bytes, start, end) ? decodeUtf8(bytes, start, end) : ''
}

function isName(name: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start !== name.length) return false
  for (let at = 0; at < name.length; at++) if (bytes[start + at] !== name[at]) return false
  return true
}
