/**
 * Avro's rules for reading a value with another schema than its writer's: which parts match, and what defaults mean.
 * Runs on: every thread, and browsers. Touches: nothing. Source: "Schema Resolution" in the Avro specification.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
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
export function matchOf(reader: AvroType, writer: AvroType): AvroType | undefined {
  if (reader.kind !== 'union') return matches(reader, writer) ? reader : undefined
  const { members } = reader
  return (
    members.find((one) => one.name === writer.name && matches(one, writer)) ??
    members.find((one) => matches(one, writer))
  )
}

function matches(reader: AvroType, writer: AvroType): boolean {
  if (reader.kind !== writer.kind) return promotions[writer.kind]?.includes(reader.kind) === true
  if (reader.sizeBytes !== writer.sizeBytes) return false
  // The same bytes would mean another number.
  const [scale, writtenScale] = [scaleOf(reader), scaleOf(writer)]
  if (scale !== undefined && writtenScale !== undefined && scale !== writtenScale) return false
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
  if (kind === 'union') return members.map((one) => inner(one, json)).find((value) => value !== undefined)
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

/** Returns false for every type that has members or fields. */
export function fitsScalar({ kind, symbols, sizeBytes }: AvroType, value: unknown): boolean {
  if (typeof value === 'string') return kind === 'string' || symbols.includes(value)
  if (typeof value === 'bigint') return kind === 'long' && BigInt.asIntN(64, value) === value
  if (value instanceof Uint8Array) return kind === 'bytes' || (kind === 'fixed' && value.length === sizeBytes)
  if (typeof value !== 'number') return value === null ? kind === 'null' : kind === 'boolean' && typeof value === kind
  if (kind === 'int') return (value | 0) === value
  return kind === 'long' ? Number.isSafeInteger(value) : kind === 'float' || kind === 'double'
}
