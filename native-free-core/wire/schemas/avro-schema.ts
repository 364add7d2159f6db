/**
 * Parses an Avro schema into a graph of types. Schemas come from clients, so they are interpreted and never compiled.
 * Runs on: every thread, and browsers. Touches: nothing. Source: the Avro specification, 1.12.
 */
import { isObject, type JsonObject, parseSchemaJson, withoutComments } from './schema-json.js'
import { SchemaProblem, shownValue } from './schema-problem.js'

const primitives = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const

export interface AvroField {
  readonly name: string
  readonly aliases: readonly string[]
  readonly type: AvroType
  /** As it was written, with `default` and `doc`. */
  readonly json: JsonObject
}

/** All kinds have the same fields, which keeps the code that walks values monomorphic. */
export class AvroType {
  readonly kind: (typeof primitives)[number] | 'record' | 'enum' | 'fixed' | 'array' | 'map' | 'union'
  /** As it was written, with `logicalType` and `doc`. */
  readonly json: JsonObject
  /** The full name of a record, enum or fixed. Otherwise it is the kind. */
  name: string
  aliases: readonly string[] = []
  fields: readonly AvroField[] = []
  symbols: readonly string[] = []
  /** The branches of a union, or the one type in an array or map. */
  members: readonly AvroType[] = []
  sizeBytes = 0

  constructor(kind: AvroType['kind'], json: JsonObject = {}) {
    this.kind = this.name = kind
    this.json = json
  }
}

export interface AvroSchema {
  readonly root: AvroType
  /** By full name, with those of the references. */
  readonly named: ReadonlyMap<string, AvroType>
}

/** `references` are the texts that define other names, each after those that it needs. Throws SchemaProblem. */
export function parseAvro(text: string, references: readonly string[] = []): AvroSchema {
  const parser = new AvroParser()
  for (const reference of references) parser.parse(reference)
  return { root: parser.parse(text), named: parser.named }
}

export function shortNameOf(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1)
}

class AvroParser {
  readonly named = new Map<string, AvroType>()
  private readonly ownNames = new Set<string>()

  /** A text may repeat a definition of its references, as serializers that inline them do. */
  parse(text: string): AvroType {
    this.ownNames.clear()
    return this.type(parseSchemaJson(withoutComments(text)), '')
  }

  private type(written: unknown, namespace: string): AvroType {
    if (Array.isArray(written)) return this.union(written, namespace)
    const json = isObject(written) ? written : { type: written }
    const kind = json['type']
    if (typeof kind !== 'string') throw new SchemaProblem(`"type" is ${shownValue(kind)}; expected a type's name`)
    const primitive = primitives.find((one) => one === kind)
    if (primitive !== undefined) return new AvroType(primitive, json)
    if (json === written && (kind === 'array' || kind === 'map')) {
      const key = kind === 'array' ? 'items' : 'values'
      if (json[key] === undefined) throw new SchemaProblem(`the ${kind} lacks "${key}"`)
      return Object.assign(new AvroType(kind, json), { members: [this.type(json[key], namespace)] })
    }
    if (json === written && (kind === 'record' || kind === 'error' || kind === 'enum' || kind === 'fixed'))
      return this.define(new AvroType(kind === 'error' ? 'record' : kind, json), namespace)
    const known = this.named.get(fullName(kind, namespace)) ?? this.named.get(kind)
    if (known !== undefined) return known
    const others = 'or a name that is defined earlier or in a reference'
    throw new SchemaProblem(`the type ${shownValue(kind)} is unknown; use ${primitives.join(', ')}, ${others}`)
  }

  private union(branches: readonly unknown[], namespace: string): AvroType {
    const members = branches.map((branch) => this.type(branch, namespace))
    if (members.some(({ kind }) => kind === 'union')) throw new SchemaProblem("a union can't contain a union")
    requireDistinct(
      'branch',
      members.map(({ name }) => name),
    )
    return Object.assign(new AvroType('union'), { members })
  }

  private define(type: AvroType, outer: string): AvroType {
    const { json, kind } = type
    type.name = fullName(nameIn(json), typeof json['namespace'] === 'string' ? json['namespace'] : outer)
    if (type.name.length > 1000) throw new SchemaProblem('a name has more than 1000 characters')
    if (this.ownNames.has(type.name)) throw new SchemaProblem(`${type.name} is defined twice; refer to it by name`)
    this.ownNames.add(type.name)
    this.named.set(type.name, type)
    const namespace = type.name.slice(0, Math.max(0, type.name.lastIndexOf('.')))
    type.aliases = texts(json['aliases'] ?? [], 'aliases').map((alias) => fullName(alias, namespace))
    if (kind === 'record') type.fields = this.fields(json['fields'], namespace)
    if (kind === 'enum') requireDistinct('symbol', (type.symbols = texts(json['symbols'], 'symbols')))
    if (kind === 'fixed') type.sizeBytes = Number(json['size'] ?? Number.NaN)
    if (Number.isSafeInteger(type.sizeBytes) && type.sizeBytes >= 0) return type
    throw new SchemaProblem(`"size" is ${shownValue(json['size'])}; expected a number of bytes`)
  }

  private fields(written: unknown, namespace: string): AvroField[] {
    if (!Array.isArray(written) || !written.every(isObject))
      throw new SchemaProblem(`"fields" is ${shownValue(written)}; expected a list of objects`)
    requireDistinct('field', written.map(nameIn))
    return written.map((json) => {
      const name = nameIn(json)
      try {
        return {
          name,
          json,
          aliases: texts(json['aliases'] ?? [], 'aliases'),
          type: this.type(json['type'], namespace),
        }
      } catch (error) {
        throw SchemaProblem.within(error, name)
      }
    })
  }
}

function fullName(name: string, namespace: string): string {
  return name.includes('.') || namespace === '' ? name.replace(/^\./, '') : `${namespace}.${name}`
}

function nameIn({ name }: JsonObject): string {
  if (typeof name === 'string' && name !== '') return name
  throw new SchemaProblem(`"name" is ${shownValue(name)}; expected a string`)
}

function texts(value: unknown, key: string): string[] {
  if (Array.isArray(value) && value.every((one) => typeof one === 'string')) return value
  throw new SchemaProblem(`"${key}" is ${shownValue(value)}; expected a list of strings`)
}

export function requireDistinct(what: string, values: readonly (string | number)[]): void {
  const seen = new Set<string | number>()
  for (const value of values) {
    if (seen.has(value)) throw new SchemaProblem(`the ${what} ${shownValue(value)} occurs twice`)
    seen.add(value)
  }
}
