/**
 * Avro in the registry: a schema's identity, the rules for new schemas, and values as JSON.
 * Runs on: the schemas worker. Touches: nothing.
 */
import type { SchemaBundle } from '#core/frontend/workers/schema-messages.js'
import { AvroCursor } from '#core/wire/schemas/avro-cursor.js'
import { AvroReader } from '#core/wire/schemas/avro-reader.js'
import { defaultSymbolOf, scaleOf } from '#core/wire/schemas/avro-resolution.js'
import { type AvroSchema, type AvroType, parseAvro, shortNameOf } from '#core/wire/schemas/avro-schema.js'
import { jsonTokens, sortedJson, withoutComments } from '#core/wire/schemas/schema-json.js'
import { SchemaProblem, shownValue } from '#core/wire/schemas/schema-problem.js'
import type { Format } from '../format.js'
import { decimalOf, jsonOf, shortFloat } from '../json-values.js'
import { avroProblems } from './avro-compatibility.js'

function binaryOf(type: AvroType, bytes: Uint8Array): unknown {
  const scale = scaleOf(type)
  return scale === undefined ? bytes : decimalOf(bytes, scale)
}

class JsonReader extends AvroReader {
  protected override binary(type: AvroType, bytes: Uint8Array): unknown {
    return binaryOf(type, bytes)
  }

  protected override rootInBranch(_branch: string, value: unknown): unknown {
    return value
  }

  protected override single(value: number): number {
    return shortFloat(value)
  }
}

const cursor = new AvroCursor()
const jsonReader = new JsonReader()

export const avroFormat: Format = {
  parse(bundle) {
    const identity = sortedJson(normalOf(load(bundle).root, new Set()))
    // Clients expect {"type":"string"} back as "string".
    return {
      identity,
      text: identity.startsWith('"') ? identity : withoutComments(bundle.text).match(jsonTokens)!.join(''),
    }
  },
  checkNew(bundle) {
    const finite = new Map<AvroType, boolean>()
    for (const type of load(bundle).named.values()) {
      try {
        checkNamed(type)
        requireFinite(type, finite)
      } catch (error) {
        throw SchemaProblem.within(error, type.name)
      }
    }
  },
  compare: (reader, writer, isLenient) => avroProblems(load(reader).root, load(writer).root, isLenient),
  open(bundle) {
    const { root } = load(bundle)
    // Confluent's serializers write the schema "bytes" without a length.
    if (root.kind === 'bytes')
      return {
        check: () => undefined,
        json: (bytes, { start, end }) => jsonOf(binaryOf(root, bytes.subarray(start, end))),
      }
    return {
      check: (bytes, { start, end }) => cursor.check(root, bytes, start, end),
      json: (bytes, { start, end }) => jsonOf(jsonReader.read(root, root, bytes, start, end)),
    }
  },
}

function load({ text, imports }: SchemaBundle): AvroSchema {
  return parseAvro(
    text,
    imports.map((one) => one.text),
  )
}

/** Unlike Avro's canonical form, this keeps defaults, docs and attributes. */
function normalOf(type: AvroType, seen: Set<AvroType>): unknown {
  const { kind, json, name, members, fields, aliases } = type
  if (kind === 'union') return members.map((member) => normalOf(member, seen))
  if (kind === 'array' || kind === 'map')
    return { ...json, [kind === 'map' ? 'values' : 'items']: normalOf(members[0]!, seen) }
  if (kind !== 'record' && kind !== 'enum' && kind !== 'fixed') return Object.keys(json).length === 1 ? kind : json
  if (seen.has(type)) return name
  seen.add(type)
  const normalFields = fields.map((field) => ({ ...field.json, type: normalOf(field.type, seen) }))
  return { ...json, name, namespace: undefined, aliases: aliases.toSorted(), fields: normalFields }
}

/** A field's default need not fit, as in Confluent's registry up to 8.1. Such a field counts as having none. */
function checkNamed(type: AvroType): void {
  const names = [shortNameOf(type.name), ...type.symbols, ...type.fields.map(({ name }) => name)]
  const wrong = names.find((name) => !/^[\p{L}_][\p{L}\p{N}_]*$/u.test(name))
  if (wrong !== undefined)
    throw new SchemaProblem(`${shownValue(wrong)} isn't a valid name; use letters, digits and _, and no digit first`)
  if (type.kind === 'enum' && typeof type.json['default'] === 'string' && defaultSymbolOf(type) === undefined)
    throw new SchemaProblem(`the default is ${shownValue(type.json['default'])}; expected one of the symbols`)
}

function requireFinite(type: AvroType, finite: Map<AvroType, boolean>): void {
  if (finite.get(type) === true) return
  if (finite.has(type))
    throw new SchemaProblem(`${type.name} contains itself, so no value could end; put it in a union with "null"`)
  finite.set(type, false)
  for (const field of type.fields) requireFinite(field.type, finite)
  finite.set(type, true)
}
