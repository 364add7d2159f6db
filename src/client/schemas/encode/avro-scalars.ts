/**
 * Converts a JSON value to what AvroWriter takes for a type without members.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { decodeBase64, encodeBase64 } from '#core/base/bytes/base64.js'
import { scaleOf } from '#core/wire/schemas/avro-resolution.js'
import type { AvroType } from '#core/wire/schemas/avro-schema.js'
import { SchemaProblem } from '#core/wire/schemas/schema-problem.js'
import type { JsonPart } from './json-part.js'
import { isNumberText, losesDigits, scaledInteger } from './exact-numbers.js'

const timeScales = new Map([
  ['timestamp-millis', 3],
  ['timestamp-micros', 6],
  ['timestamp-nanos', 9],
])
const dayMs = 86_400_000

/** Throws SchemaProblem. A number may be written as a string, as `consume --decode` does for long ones. */
export function scalarOf(type: AvroType, part: JsonPart): unknown {
  const { kind } = type
  const text = part.string ?? part.text
  const mismatch = (expected: string): SchemaProblem => new SchemaProblem(`it is ${part.shown}; expected ${expected}`)
  if (kind === 'int' || kind === 'long') {
    const { logicalType } = type.json
    const value =
      logicalType === 'date' && part.isString ? timeOf(type, text) : (scaledInteger(text) ?? timeOf(type, text))
    const isInRange = value !== undefined && BigInt.asIntN(kind === 'int' ? 32 : 64, value) === value
    if (!isInRange && logicalType === 'date') throw mismatch('a date such as 2024-12-31')
    if (!isInRange) throw mismatch(typeof logicalType === 'string' ? `${kind} (${logicalType})` : kind)
    return kind === 'int' ? Number(value) : value
  }
  if (kind === 'float' || kind === 'double') {
    if (/^(NaN|-?Infinity)$/.test(text)) return Number(text)
    if (!isNumberText(text)) throw mismatch(kind)
    const value = kind === 'float' ? Math.fround(Number(text)) : Number(text)
    if (losesDigits(text, value)) throw mismatch(`a number that a ${kind} can hold`)
    return value
  }
  if (kind !== 'bytes' && kind !== 'fixed') return JSON.parse(part.text)
  const scale = scaleOf(type)
  if (scale !== undefined) {
    const bytes = decimalBytes(type, scaledInteger(text, scale))
    const precision = Number(type.json['precision'])
    if (bytes === undefined) throw mismatch(`a decimal of ${precision} digits, with ${scale} after the point`)
    return bytes
  }
  const bytes = decodeBase64(text)
  if (!part.isString || bytes === undefined || encodeBase64(bytes) !== text) throw mismatch('bytes in base64')
  return bytes
}

/** Reads a date, or a time with its zone, in ISO 8601. */
function timeOf({ json: { logicalType } }: AvroType, text: string): bigint | undefined {
  const [, day, time, fraction = '', zone] =
    /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d:\d\d)(\.\d+)?(Z|[+-]\d\d:\d\d))?$/.exec(text) ?? []
  const startMs = Date.parse(day ?? '')
  // Date.parse takes 30 February for a day in March.
  if (Number.isNaN(startMs) || !new Date(startMs).toISOString().startsWith(day!)) return undefined
  if (logicalType === 'date') return time === undefined ? BigInt(startMs / dayMs) : undefined
  const scale = timeScales.get(String(logicalType))
  const timeMs = Date.parse(`${day}T${time}${zone}`)
  const rest = scaledInteger(`0${fraction}`, scale)
  if (scale === undefined || rest === undefined || Number.isNaN(timeMs)) return undefined
  return BigInt(timeMs / 1000) * 10n ** BigInt(scale) + rest
}

/** Returns the signed big-endian integer, or undefined if the type has no space for it. */
function decimalBytes({ kind, sizeBytes, json }: AvroType, unscaled: bigint | undefined): Uint8Array | undefined {
  if (unscaled === undefined || String(unscaled).replace('-', '').length > Number(json['precision'])) return undefined
  let length = kind === 'fixed' ? sizeBytes : 1
  while (BigInt.asIntN(8 * length, unscaled) !== unscaled) length++
  if (kind === 'fixed' && length > sizeBytes) return undefined
  return Uint8Array.from({ length }, (_, at) => Number((unscaled >> BigInt(8 * (length - 1 - at))) & 255n))
}
