/**
 * Confluent's wire format, by which a key or value names its schema:
 *
 *   0, id u32 | 1, GUID (16 bytes)      then, for Protobuf, the message's indexes      then the data
 *
 * All but the data may be in the header `__key_schema_id` or `__value_schema_id` instead.
 * Runs on: every thread, and browsers. Touches: the bytes it is given.
 */
import { SchemaProblem } from './schema-problem.js'

/** An id, or a GUID. */
export type SchemaKey = number | string

export function prefixBytesOf(key: SchemaKey): number {
  return typeof key === 'number' ? 5 : 17
}

/** Returns undefined unless bytes[start, end) begin with an id or a GUID. */
export function schemaKeyAt(bytes: Uint8Array, start: number, end: number): SchemaKey | undefined {
  if (end - start < 5) return undefined
  if (bytes[start] === 0)
    return (bytes[start + 1]! << 24) | (bytes[start + 2]! << 16) | (bytes[start + 3]! << 8) | bytes[start + 4]!
  return bytes[start] === 1 && end - start >= 17 ? guidAt(bytes, start + 1) : undefined
}

/** Neighbouring records nearly always have the same GUID. */
const last = { bytes: new Uint8Array(16), guid: guidOf('0'.repeat(32)) }

function guidAt(bytes: Uint8Array, start: number): string {
  let equal = 0
  while (equal < 16 && bytes[start + equal] === last.bytes[equal]) equal++
  if (equal === 16) return last.guid
  last.bytes.set(bytes.subarray(start, start + 16))
  return (last.guid = guidOf(Array.from(last.bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')))
}

export function guidOf(hex: string): string {
  return hex.slice(0, 32).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

/** `indexes` lead to a Protobuf message within its file. */
export function prefixOf(id: number, indexes?: readonly number[]): Uint8Array {
  const bytes = [0, id >>> 24, id >>> 16, id >>> 8, id]
  const numbers = indexes === undefined ? [] : indexes.join() === '0' ? [0] : [indexes.length, ...indexes]
  for (const number of numbers) {
    let rest = 2 * number
    for (; rest >= 128; rest >>>= 7) bytes.push(rest | 128)
    bytes.push(rest)
  }
  return Uint8Array.from(bytes)
}

/** Reads the indexes of a Protobuf message, and returns where they end. Throws SchemaProblem. */
export function messageIndexesAt(bytes: Uint8Array, start: number, end: number): { indexes: number[]; end: number } {
  let at = start
  const next = (most: number): number => {
    for (let bits = 0, shift = 0; at < end && shift < 28; shift += 7) {
      bits |= (bytes[at]! & 127) << shift
      if (bytes[at++]! >= 128) continue
      if (bits % 2 === 0 && bits / 2 <= most) return bits / 2
      break
    }
    throw new SchemaProblem("the indexes of the Protobuf message, which follow the schema's id, aren't valid")
  }
  const count = next(100)
  const indexes = count === 0 ? [0] : Array.from({ length: count }, () => next(Infinity))
  return { indexes, end: at }
}

/** A record that the broker has decoded gets these headers, with the schema's id as text. */
export const decodedHeaders = { key: 'streambus-key-schema', value: 'streambus-value-schema' } as const
