/**
 * How decoded values are written where JSON lacks their type.
 * Runs on: the schemas worker. Touches: nothing.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { isObject, setOwn } from '#core/wire/schemas/schema-json.js'
import { SchemaProblem } from '#core/wire/schemas/schema-problem.js'

/** Changes the value. Names and symbols take no bytes in a record, so the size is checked before the text is built. */
export function jsonOf(root: unknown): string {
  let left = schemaLimits.valueBytes
  const plain = (value: unknown): unknown => {
    left -= typeof value === 'string' ? value.length + 1 : 1
    if (left < 0) throw new SchemaProblem('it is too large as JSON')
    if (typeof value === 'number') return Number.isFinite(value) ? value : String(value)
    if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : String(value)
    if (typeof value !== 'object') return value
    if (value instanceof Uint8Array) return plain(Buffer.from(value).toString('base64'))
    if (Array.isArray(value)) return value.map(plain)
    if (!isObject(value)) return value
    for (const key in value) {
      left -= key.length
      const part = plain(value[key])
      if (part !== value[key]) setOwn(value, key, part)
    }
    return value
  }
  return JSON.stringify(plain(root))
}

/** Returns 0.1 for the float that is nearest to it, so that `value.rate == 0.1` holds. */
export function shortFloat(value: number): number {
  for (let digits = 6; digits < 9; digits++) {
    const short = Number(value.toPrecision(digits))
    if (Math.fround(short) === value) return short
  }
  return value
}

/** `bytes` is a signed big-endian integer. The result is a string if a number would lose digits. */
export function decimalOf(bytes: Uint8Array, scale: number): number | string | Uint8Array {
  if (bytes.length > 128 || Math.abs(scale) > 300) return bytes
  const unscaled = BigInt.asIntN(8 * bytes.length, BigInt(`0x0${Buffer.from(bytes).toString('hex')}`))
  const digits = String(unscaled < 0n ? -unscaled : unscaled)
  const padded = digits.padStart(scale + 1, '0')
  const plain = scale > 0 ? `${padded.slice(0, -scale)}.${padded.slice(-scale)}` : digits + '0'.repeat(-scale)
  const text = unscaled < 0n ? `-${plain}` : plain
  return digits.replace(/0+$/, '').length <= 15 ? Number(text) : text
}
