/**
 * Writes values in Avro's binary encoding. It takes what AvroReader returns, and fills in defaults.
 * Runs on: clients, browsers. Touches: its own memory.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { defaultOf, fitsScalar } from './avro-resolution.js'
import type { AvroType } from './avro-schema.js'
import { isObject, type JsonObject } from './schema-json.js'
import { SchemaProblem, shownValue } from './schema-problem.js'

export class AvroWriter {
  private bytes = new Uint8Array(1024)
  private view = new DataView(this.bytes.buffer)
  private end = 0

  /** Returns the prefix and the value in new memory. Throws SchemaProblem. */
  write(type: AvroType, value: unknown, prefix: Uint8Array = new Uint8Array(0)): Uint8Array {
    this.end = 0
    this.raw(prefix)
    this.value(type, value, 0)
    return this.bytes.slice(0, this.end)
  }

  private value(type: AvroType, value: unknown, depth: number): void {
    const { kind } = type
    if (depth > schemaLimits.depth) throw new SchemaProblem(`it is nested more than ${schemaLimits.depth} levels deep`)
    if (kind === 'union') return this.union(type, value, depth)
    if (!mayFit(type, value)) throw mismatch(value, kind === 'enum' ? type.symbols : [type.name])
    if (value instanceof Uint8Array) return kind === 'fixed' ? this.raw(value) : this.sized(value)
    if (Array.isArray(value)) return this.items(type, [...value.entries()], depth)
    if (isObject(value))
      return kind === 'map' ? this.items(type, Object.entries(value), depth) : this.record(type, value, depth)
    if (typeof value === 'string')
      return kind === 'enum' ? this.long(type.symbols.indexOf(value)) : this.sized(encodeUtf8(value))
    if (typeof value === 'boolean') return this.byte(Number(value))
    if (typeof value !== 'number' && typeof value !== 'bigint') return
    if (kind === 'int' || kind === 'long') return this.long(value)
    const at = this.claim(kind === 'float' ? 4 : 8)
    if (kind === 'float') this.view.setFloat32(at, Number(value), true)
    else this.view.setFloat64(at, Number(value), true)
  }

  /** Takes the first branch that fits, among those that lose the least of the value. */
  private union({ members }: AvroType, value: unknown, depth: number): void {
    const start = this.end
    const branches = members.filter((one) => mayFit(one, value)).sort((a, b) => lossOf(a, value) - lossOf(b, value))
    let failure: SchemaProblem | undefined
    for (const branch of branches) {
      if (failure !== undefined && lossOf(branch, value) > lossOf(branches[0]!, value)) break
      try {
        this.long(members.indexOf(branch))
        return this.value(branch, value, depth)
      } catch (error) {
        if (!(error instanceof SchemaProblem)) throw error
        failure ??= error
        this.end = start
      }
    }
    const names = members.map(({ name }) => name)
    throw failure ?? mismatch(value, names)
  }

  private record({ fields }: AvroType, record: JsonObject, depth: number): void {
    for (const field of fields) {
      const given =
        field.name in Object.prototype && !Object.hasOwn(record, field.name) ? undefined : record[field.name]
      this.part(field.name, field.type, given === undefined ? defaultOf(field) : given, depth)
    }
  }

  private items({ members }: AvroType, entries: readonly [string | number, unknown][], depth: number): void {
    if (entries.length > 0) this.long(entries.length)
    for (const [key, item] of entries) {
      if (typeof key === 'string') this.sized(encodeUtf8(key))
      this.part(key, members[0]!, item, depth)
    }
    this.byte(0)
  }

  private part(step: string | number, type: AvroType, value: unknown, depth: number): void {
    try {
      this.value(type, value, depth + 1)
    } catch (error) {
      throw SchemaProblem.within(error, step)
    }
  }

  private long(value: number | bigint): void {
    if (typeof value === 'number' && Math.abs(value) < 2 ** 52) {
      let rest = value < 0 ? -2 * value - 1 : 2 * value
      for (; rest >= 128; rest = Math.floor(rest / 128)) this.byte((rest % 128) | 128)
      return this.byte(rest)
    }
    let rest = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n)
    for (; rest >= 128n; rest >>= 7n) this.byte(Number(rest & 127n) | 128)
    this.byte(Number(rest))
  }

  private sized(bytes: Uint8Array): void {
    this.long(bytes.length)
    this.raw(bytes)
  }

  private raw(bytes: Uint8Array): void {
    const at = this.claim(bytes.length)
    this.bytes.set(bytes, at)
  }

  private byte(value: number): void {
    const at = this.claim(1)
    this.bytes[at] = value
  }

  private claim(sizeBytes: number): number {
    this.end += sizeBytes
    if (this.end > this.bytes.length) {
      const larger = new Uint8Array(2 * this.end)
      larger.set(this.bytes)
      this.bytes = larger
      this.view = new DataView(larger.buffer)
    }
    return this.end - sizeBytes
  }
}

/** A Map or a Date has no properties, and would be written as if it were empty. */
function mayFit(type: AvroType, value: unknown): boolean {
  if (type.kind === 'record' || type.kind === 'map') return Object.prototype.toString.call(value) === '[object Object]'
  return type.kind === 'array' ? Array.isArray(value) : fitsScalar(type, value)
}

function lossOf({ kind, fields }: AvroType, value: unknown): number {
  if (kind === 'float') return Number(Math.fround(Number(value)) !== value)
  if (kind !== 'record' || !isObject(value)) return 0
  return Object.keys(value).filter((key) => !fields.some(({ name }) => name === key)).length
}

function mismatch(value: unknown, expected: readonly string[]): SchemaProblem {
  return new SchemaProblem(`it is ${shownValue(value)}; expected ${expected.join(' or ')}`)
}
