/**
 * Names the branch of an Avro union where a value doesn't show it: a record gets the property `$type`, and any other
 * value becomes `{ $type, $value }`.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
import type { AvroType } from './avro-schema.js'
import { isObject } from './schema-json.js'

/** The kinds of one class have values of the same JavaScript type. */
const classes: Partial<Record<AvroType['kind'], string>> = {
  int: 'double',
  long: 'double',
  float: 'double',
  enum: 'string',
  fixed: 'bytes',
  map: 'record',
}

const lookalikes = new WeakMap<AvroType, Map<AvroType, boolean>>()

/** Whether the type is a union with more than one branch besides null. */
export function hasChoice({ kind, members }: AvroType): boolean {
  if (kind !== 'union' || members.length < 2) return false
  return members.length > 2 || (members[0]!.kind !== 'null' && members[1]!.kind !== 'null')
}

/** Whether another branch could take every field of the record. It looks only one level deep. */
export function hasLookalike(union: AvroType, record: AvroType): boolean {
  if (!lookalikes.has(union)) lookalikes.set(union, new Map())
  const known = lookalikes.get(union)!
  const isLike = (other: AvroType): boolean => other !== record && takesFieldsOf(other, record)
  if (!known.has(record)) known.set(record, union.members.some(isLike))
  return known.get(record)!
}

/** Whether another enum has the same symbol, or another fixed the same size. */
export function hasTwin({ members }: AvroType, branch: AvroType, value: unknown): boolean {
  const { kind, sizeBytes } = branch
  if (kind !== 'enum' && kind !== 'fixed') return false
  const isTwin = (other: AvroType): boolean =>
    kind === 'enum' ? other.symbols.includes(value as string) : other.sizeBytes === sizeBytes
  return members.some((other) => other !== branch && other.kind === kind && isTwin(other))
}

/** Returns the value, with its branch's name if it needs one. */
export function namedValue(union: AvroType, branch: AvroType, value: unknown): unknown {
  if (branch.kind === 'record' && isObject(value) && hasLookalike(union, branch))
    return { $type: branch.name, ...value }
  return hasTwin(union, branch, value) ? { $type: branch.name, $value: value } : value
}

/** Whether a writer could take this value of a map for a record of the union, or for a named branch. */
export function looksLikeRecord({ members }: AvroType, map: object): boolean {
  const keys = Object.keys(map)
  const hasThoseFields = ({ kind, fields }: AvroType): boolean =>
    kind === 'record' &&
    keys.every((key) => fields.some(({ name }) => name === key)) &&
    fields.every(({ name, json }) => json['default'] !== undefined || Object.hasOwn(map, name))
  return '$type' in map || members.some(hasThoseFields)
}

function takesFieldsOf(other: AvroType, { fields }: AvroType): boolean {
  if (other.kind === 'map') return fields.every(({ type }) => overlap(type, other.members[0]!))
  if (other.kind !== 'record') return false
  const left = new Map(fields.map(({ name, type }) => [name, type]))
  for (const { name, type, json } of other.fields) {
    if (left.has(name) ? !overlap(left.get(name)!, type) : json['default'] === undefined) return false
    left.delete(name)
  }
  return left.size === 0
}

/** Whether some value may fit both types. */
function overlap(one: AvroType, other: AvroType): boolean {
  if (one.kind === 'union') return one.members.some((member) => overlap(member, other))
  if (other.kind === 'union') return overlap(other, one)
  if (one.kind === 'enum' && other.kind === 'enum') return one.symbols.some((symbol) => other.symbols.includes(symbol))
  return (classes[one.kind] ?? one.kind) === (classes[other.kind] ?? other.kind)
}
