/**
 * Avro's rules for reading a value with another schema than its writer's: which parts match, and what defaults mean.
 * Runs on: every thread, and browsers. Touches: nothing. Source: "Schema Resolution" in the Avro specification.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { namedValue } from './avro-branches.js'
import { type AvroField, type AvroType, shortNameOf } from './avro-schema.js'
import { isObject } from './schema-json.js'

const promotions: Partial<Record<AvroType['kind'], readonly string[]>> = {
  int: ['long', 'float', 'double'],
  long: ['float', 'double'],
  float: ['double'],
  string: ['bytes'],
  bytes: ['string'],
}

/** Returns the reader's type, or its branch, that takes the writer's. It doesn't look inside either. */
export function matchOf(reader: AvroType, writer: AvroType, takes = keepsMeaning): AvroType | undefined {
  if (reader.kind !== 'union') return takes(reader, writer) ? reader : undefined
  const { members } = reader
  return (
    members.find((one) => one.name === writer.name && takes(one, writer)) ?? members.find((one) => takes(one, writer))
  )
}

/** With another unit, the same bytes would mean another time or amount. */
function keepsMeaning(reader: AvroType, writer: AvroType): boolean {
  if (!matches(reader, writer)) return false
  const [unit, writtenUnit] = [unitOf(reader), unitOf(writer)]
  if (unit === undefined || writtenUnit === undefined)
    return unit === writtenUnit || (reader.kind !== 'string' && writer.kind !== 'string')
  return unit === writtenUnit
}

const units = new WeakMap<AvroType, string | undefined>()

/** Returns undefined unless the type is a time or a decimal. */
function unitOf(type: AvroType): string | undefined {
  const { logicalType } = type.json
  if (typeof logicalType !== 'string' || type.kind === 'string') return undefined
  if (!units.has(type)) {
    const unit = /^(?:local-)?(date|big-decimal|time(?:stamp)?-(?:millis|micros|nanos))$/.exec(logicalType)?.[1]
    units.set(type, unit ?? scaleOf(type)?.toString())
  }
  return units.get(type)
}

/** Describes a type in a message about two that don't match. */
export function textOfType(type: AvroType): string {
  const { kind, name, members, sizeBytes, json } = type
  if (kind === 'union') return `[${members.map(textOfType).join(', ')}]`
  const unit = scaleOf(type) === undefined ? ` (${String(json['logicalType'])})` : ` with scale ${scaleOf(type)}`
  return `${name}${kind === 'fixed' ? ` of ${sizeBytes} bytes` : ''}${unitOf(type) === undefined ? '' : unit}`
}

/** The specification's own rule, which ignores logical types. */
export function matches(reader: AvroType, writer: AvroType): boolean {
  if (reader.kind !== writer.kind) return promotions[writer.kind]?.includes(reader.kind) === true
  if (reader.sizeBytes !== writer.sizeBytes) return false
  const { name } = writer
  return reader.name === name || shortNameOf(reader.name) === shortNameOf(name) || reader.aliases.includes(name)
}

/** Returns undefined unless the type is a decimal. */
export function scaleOf({ json: { logicalType, scale = 0 } }: AvroType): number | undefined {
  return logicalType === 'decimal' && Number.isInteger(scale) ? Number(scale) : undefined
}

/** Returns the writer's field for each field of the reader, if it has one. */
export function writtenFieldsOf(reader: AvroType, writer: AvroType): (AvroField | undefined)[] {
  const left = new Map(writer.fields.map((field) => [field.name, field]))
  const take = (name = ''): AvroField | undefined => {
    const field = left.get(name)
    left.delete(name)
    return field
  }
  const byName = reader.fields.map(({ name }) => take(name))
  return reader.fields.map(({ aliases }, index) => byName[index] ?? take(aliases.find((alias) => left.has(alias))))
}

export function defaultSymbolOf({ symbols, json }: AvroType): string | undefined {
  return symbols.find((symbol) => symbol === json['default'])
}

/** Returns a new copy of the field's default, or undefined if it has none that fits its type. */
export function defaultOf({ type, json }: AvroField): unknown {
  return valueOf(type, json['default'], 0, { steps: 100_000 })
}

function valueOf(type: AvroType, json: unknown, depth: number, budget: { steps: number }): unknown {
  if (json === undefined || depth > schemaLimits.depth || --budget.steps < 0) return undefined
  const inner = (of: AvroType, one: unknown): unknown => valueOf(of, one, depth + 1, budget)
  const objectOf = (entries: [string, unknown][]): unknown =>
    entries.some(([, value]) => value === undefined) ? undefined : Object.fromEntries(entries)
  const { kind, members, fields } = type
  if (kind === 'union') {
    const values = members.map((one) => inner(one, json))
    const index = values.findIndex((value) => value !== undefined)
    return index < 0 ? undefined : namedValue(type, members[index]!, values[index])
  }
  if (kind === 'array' && Array.isArray(json)) {
    const items = json.map((item) => inner(members[0]!, item))
    return items.includes(undefined) ? undefined : items
  }
  if (kind === 'map' && isObject(json))
    return objectOf(Object.entries(json).map(([key, one]) => [key, inner(members[0]!, one)]))
  if (kind === 'record' && isObject(json)) {
    const given = (one: AvroField): unknown => (Object.hasOwn(json, one.name) ? json[one.name] : one.json['default'])
    return objectOf(fields.map((field) => [field.name, inner(field.type, given(field))]))
  }
  const value = scalarOf(type, json)
  return fitsScalar(type, value) ? value : undefined
}

function scalarOf({ kind }: AvroType, json: unknown): unknown {
  const isText = typeof json === 'string'
  if ((kind === 'bytes' || kind === 'fixed') && isText) return Uint8Array.from(json, (one) => one.charCodeAt(0))
  const isNumber = typeof json === 'bigint' || (isText && /^(NaN|-?Infinity)$/.test(json))
  return (kind === 'float' || kind === 'double') && isNumber ? Number(json) : json
}

/** Returns the first of the branches that change the value least. */
export function scalarBranchOf({ members }: AvroType, value: unknown): AvroType | undefined {
  let best: AvroType | undefined
  for (const one of members) {
    if (fitsScalar(one, value) && (best === undefined || lossOf(one, value) < lossOf(best, value))) best = one
  }
  return best
}

function lossOf({ kind }: AvroType, value: unknown): number {
  if (kind === 'float') return Math.fround(Number(value)) === value ? 0 : 2
  if (kind === 'double') return Number(typeof value === 'bigint')
  return Number(Object.is(value, -0))
}

/** Returns false for every type that has members or fields. */
export function fitsScalar({ kind, symbols, sizeBytes }: AvroType, value: unknown): boolean {
  if (typeof value === 'string') return kind === 'string' || symbols.includes(value)
  if (typeof value === 'bigint' && kind === 'long') return BigInt.asIntN(64, value) === value
  // These two are numbers of JSON that a double rounds. Rounding is what the type asks for, but overflow is not.
  if (typeof value === 'bigint' || value instanceof Number)
    return Number.isFinite(Number(value)) && fitsFloat(kind, Number(value))
  if (value instanceof Uint8Array) return kind === 'bytes' || (kind === 'fixed' && value.length === sizeBytes)
  if (typeof value !== 'number') return value === null ? kind === 'null' : kind === 'boolean' && typeof value === kind
  if (kind === 'int') return (value | 0) === value
  return kind === 'long' ? Number.isSafeInteger(value) : fitsFloat(kind, value)
}

function fitsFloat(kind: AvroType['kind'], value: number): boolean {
  return kind === 'double' || (kind === 'float' && Number.isFinite(Math.fround(value)) === Number.isFinite(value))
}
