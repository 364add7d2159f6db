/**
 * Encodes JSON in Avro. It takes what `consume --decode` prints, and the wrappers of Avro's own JSON for unions.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { defaultOf, scaleOf } from '#core/wire/schemas/avro-resolution.js'
import { AvroType, parseAvro, shortNameOf } from '#core/wire/schemas/avro-schema.js'
import { AvroWriter } from '#core/wire/schemas/avro-writer.js'
import { joinBytes } from '#core/wire/protocol/tunnel-frame.js'
import { prefixOf } from '#core/wire/schemas/framing.js'
import { SchemaProblem, shownValue } from '#core/wire/schemas/schema-problem.js'
import type { JsonField, JsonPart } from './json-part.js'
import { wholeJson } from './json-part.js'
import { scalarOf } from './avro-scalars.js'
import type { CellKind } from './cell-json.js'
import type { SchemaSource, ValueEncoder } from './value-encoder.js'

const writer = new AvroWriter()
const [longType, stringType] = [new AvroType('long'), new AvroType('string')]
const long = (value: number): Uint8Array => writer.write(longType, value)

export function avroEncoder({ id, text, imports }: SchemaSource): ValueEncoder {
  const { root } = parseAvro(
    text,
    imports.map((one) => one.text),
  )
  const prefix = prefixOf(id)
  return {
    encode: (json) => joinBytes([prefix, encode(root, wholeJson(json), 0)]),
    kindsOf: (column) =>
      new Set(
        branchesOf(root)
          .flatMap(({ fields }) => fields.filter(({ name }) => name === column))
          .flatMap(({ type }) => branchesOf(type).map(kindOf)),
      ),
  }
}

function branchesOf(type: AvroType): readonly AvroType[] {
  return type.kind === 'union' ? type.members : [type]
}

function kindOf(type: AvroType): CellKind {
  const { kind } = type
  if (kind === 'null' || kind === 'boolean') return kind
  if (kind === 'string') return 'text'
  // Spreadsheets count days from 1900, so a number in a column of dates would be misread.
  if (type.json['logicalType'] === 'date') return 'symbol'
  if (kind === 'record' || kind === 'map' || kind === 'array') return 'nested'
  if (kind === 'int' || kind === 'long') return 'integer'
  return ['float', 'double'].includes(kind) || scaleOf(type) !== undefined ? 'number' : 'symbol'
}

function encode(type: AvroType, part: JsonPart, depth: number): Uint8Array {
  if (depth > schemaLimits.depth) throw new SchemaProblem(`it is nested more than ${schemaLimits.depth} levels deep`)
  const { kind, members } = type
  if (kind === 'union') return encodeUnion(type, part, depth)
  if (kind !== 'record' && kind !== 'map' && kind !== 'array') return writer.write(type, scalarOf(type, part))
  const entries = kind === 'array' ? part.elements()?.map((one, index) => [index, one] as const) : part.fields()
  if (entries === undefined) throw new SchemaProblem(`it is ${part.shown}; expected ${type.name}`)
  if (kind === 'record') return encodeRecord(type, entries as JsonField[], depth)
  const items = entries.flatMap(([key, one]) => [
    ...(typeof key === 'string' ? [writer.write(stringType, key)] : []),
    within(key, () => encode(members[0]!, one, depth + 1)),
  ])
  return joinBytes(entries.length === 0 ? [long(0)] : [long(entries.length), ...items, long(0)])
}

function within(step: string | number, act: () => Uint8Array): Uint8Array {
  try {
    return act()
  } catch (error) {
    throw SchemaProblem.within(error, step)
  }
}

function encodeRecord({ fields, name }: AvroType, entries: readonly JsonField[], depth: number): Uint8Array {
  const given = new Map<string, JsonPart>()
  for (const [key, part] of entries) {
    if (given.has(key)) throw new SchemaProblem(`${shownValue(key)} occurs twice`)
    if (!fields.some((field) => field.name === key)) throw new SchemaProblem(`${name} has no field ${shownValue(key)}`)
    given.set(key, part)
  }
  return joinBytes(
    fields.map((field) =>
      within(field.name, () => {
        const part = given.get(field.name)
        return part === undefined ? writer.write(field.type, defaultOf(field)) : encode(field.type, part, depth + 1)
      }),
    ),
  )
}

/** Lower ranks take the value more literally: "12" is a string before it is a long, and 12 a long before a float. */
function rankOf({ kind }: AvroType, part: JsonPart): number {
  if (part.isString) return kind === 'enum' ? 0 : kind === 'string' ? 1 : 2
  return kind === 'float' ? 2 : Number(kind === 'double' || kind === 'map')
}

function encodeUnion({ members }: AvroType, part: JsonPart, depth: number): Uint8Array {
  const inBranch = (branch: AvroType, value: JsonPart): Uint8Array =>
    joinBytes([long(members.indexOf(branch)), encode(branch, value, depth + 1)])
  const fitting: { branch: AvroType; bytes: Uint8Array }[] = []
  let problem: SchemaProblem | undefined
  for (const branch of [...members].sort((one, other) => rankOf(one, part) - rankOf(other, part))) {
    try {
      fitting.push({ branch, bytes: inBranch(branch, part) })
    } catch (error) {
      if (!(error instanceof SchemaProblem)) throw error
      if (branch.kind !== 'null') problem ??= error
    }
  }
  const [first, second] = fitting.map(({ branch }) => branch)
  if (first !== undefined && first.kind === second?.kind) {
    throw new SchemaProblem(`it fits both ${first.name} and ${second.name}; write {"${first.name}": VALUE} to choose`)
  }
  if (first !== undefined) return fitting[0]!.bytes
  const [wrapper, ...others] = part.fields() ?? []
  const named =
    members.find(({ name }) => name === wrapper?.[0]) ?? members.find(({ name }) => shortNameOf(name) === wrapper?.[0])
  if (named !== undefined && others.length === 0) return inBranch(named, wrapper![1])
  throw problem ?? new SchemaProblem(`it is ${part.shown}; expected null`)
}
