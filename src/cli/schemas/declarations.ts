/**
 * Prints TypeScript types for the values of a schema. Its names and texts come from other people, and are escaped.
 * Runs on: main. Touches: nothing.
 */
import { hasLookalike, hasTwin } from '#core/wire/schemas/avro-branches.js'
import { type AvroType, parseAvro, shortNameOf } from '#core/wire/schemas/avro-schema.js'
import { isObject, type JsonObject } from '#core/wire/schemas/schema-json.js'
import type { RegisteredVersion } from '#src/tools/registry/registry-http.js'

/** The texts of the references by name, each after those that it needs. */
type Imports = ReadonlyMap<string, string>
type Version = Pick<RegisteredVersion, 'subject' | 'version' | 'schema'>

const scalars = new Map(
  Object.entries({
    number: 'int float double integer number',
    Uint8Array: 'bytes fixed',
    string: 'string',
    boolean: 'boolean',
    null: 'null',
  }).flatMap(([type, kinds]) => kinds.split(' ').map((kind): [unknown, string] => [kind, type])),
)

class Declarations {
  private readonly all = new Map<
    unknown,
    { readonly name: string; readonly doc: unknown; readonly body: () => string }
  >()
  private readonly taken = new Set(['Uint8Array'])

  /** Declares the type once, and returns its name. */
  nameOf(key: unknown, wanted: string, doc: unknown, body: () => string): string {
    if (this.all.has(key)) return this.all.get(key)!.name
    const base = wanted
      .replace(/(?:^|[^A-Za-z\d]+)([A-Za-z\d]|$)/g, (_all, letter: string) => letter.toUpperCase())
      .replace(/^(?![A-Z])/, 'Type')
    let name = base
    for (let number = 2; this.taken.has(name); number++) name = base + number
    this.taken.add(name)
    this.all.set(key, { name, doc, body })
    return name
  }

  print({ subject, version }: Version): string {
    const texts = Array.from(
      this.all.values(),
      ({ name, doc, body }) => `${commentOf(doc)}export type ${name} = ${body()}`,
    )
    return `${commentOf(`Version ${version} of ${subject}, from \`streambus schema types\`.`)}\n${texts.join('\n\n')}`
  }
}

export function avroTypes(version: Version, imports: Imports): string {
  const declarations = new Declarations()
  const typeOf = (type: AvroType): string => {
    const { kind, name, json, members, fields, symbols } = type
    if (kind === 'union') return unionOf(members.map((one) => branchOf(type, one)))
    if (kind === 'array') return arrayOf(typeOf(members[0]!))
    if (kind === 'map') return `{ [key: string]: ${typeOf(members[0]!)} }`
    // The codec returns a bigint only beyond 2^53, which these times don't reach.
    if (kind === 'long') return /-(millis|micros)$/.test(String(json['logicalType'])) ? 'number' : 'number | bigint'
    const body = (): string =>
      kind === 'enum'
        ? unionOf(symbols.map((one) => JSON.stringify(one)))
        : objectOf(fields.map((one) => `${commentOf(one.json['doc'])}${keyOf(one.name)}: ${typeOf(one.type)}`))
    return scalars.get(kind) ?? declarations.nameOf(type, shortNameOf(name), json['doc'], body)
  }
  const branchOf = (union: AvroType, branch: AvroType): string => {
    const [own, name] = [typeOf(branch), `$type: ${JSON.stringify(branch.name)}`]
    if (branch.kind === 'record') return hasLookalike(union, branch) ? `({ ${name} } & ${own})` : own
    const isNamed = [undefined, ...branch.symbols].some((symbol) => hasTwin(union, branch, symbol))
    return isNamed ? `${own} | { ${name}; $value: ${own} }` : own
  }
  const { root } = parseAvro(version.schema, [...imports.values()])
  if (root.kind === 'record' || root.kind === 'enum') typeOf(root)
  else declarations.nameOf(root, version.subject, undefined, () => typeOf(root))
  return declarations.print(version)
}

export function jsonSchemaTypes(version: Version, imports: Imports): string {
  const declarations = new Declarations()
  const documents = new Map(Array.from(imports, ([name, text]): [string, unknown] => [name, JSON.parse(text)]))
  const declare = (node: unknown, name: string, root: unknown): string => {
    const { title = name, description } = Object(node)
    return declarations.nameOf(node, String(title), description, () => typeOf(node, root))
  }
  const referred = (reference: string, from: unknown): string => {
    const [file = '', pointer = ''] = reference.split('#')
    const root =
      file === '' || file === Object(from).$id
        ? from
        : (documents.get(file) ?? documents.get(file.replace(/^\.\//, '')))
    const steps = decodeURIComponent(pointer)
      .split('/')
      .slice(1)
      .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'))
    const target = steps.reduce((node, step) => Object(node)[step], /^[^/]/.test(pointer) ? undefined : root)
    return isObject(target) ? declare(target, steps.at(-1) ?? file.replace(/^.*\/|\..*$/g, ''), root) : 'unknown'
  }
  const typeOf = (node: unknown, root: unknown): string => {
    if (!isObject(node)) return node === false ? 'never' : 'unknown'
    const inner = (one: unknown): string => typeOf(one, root)
    const { $ref, allOf, anyOf, oneOf } = node
    const parts = [
      typeof $ref === 'string' ? referred($ref, root) : ownTypeOf(node, inner),
      ...(Array.isArray(allOf) ? allOf.map(inner) : []),
      ...[anyOf, oneOf].flatMap((list) => (Array.isArray(list) ? unionOf(list.map(inner)) : [])),
    ].filter((part) => part !== 'unknown')
    return parts.length > 1 ? parts.map(grouped).join(' & ') : (parts[0] ?? 'unknown')
  }
  const root: unknown = JSON.parse(version.schema)
  declare(root, version.subject, root)
  return declarations.print(version)
}

function ownTypeOf(node: JsonObject, inner: (node: unknown) => string): string {
  const { properties, required, items, prefixItems, additionalProperties, patternProperties } = node
  const values = 'const' in node ? [node['const']] : node['enum']
  if (Array.isArray(values)) return unionOf(values.map((value) => JSON.stringify(value)))
  const ofKind = (kind: unknown): string => {
    if (kind === 'array') return arrayOf(inner(prefixItems === undefined ? items : true))
    if (kind !== 'object') return scalars.get(kind) ?? 'unknown'
    if (!isObject(properties))
      return `{ [key: string]: ${inner(patternProperties === undefined ? additionalProperties : true)} }`
    const members = Object.entries(properties).map(([name, one]) => {
      const mark = Array.isArray(required) && required.includes(name) ? '' : '?'
      return `${commentOf(Object(one).description)}${keyOf(name)}${mark}: ${inner(one)}`
    })
    return objectOf(additionalProperties || patternProperties ? [...members, '[key: string]: unknown'] : members)
  }
  return unionOf([node['type'] ?? (properties && 'object')].flat().map(ofKind))
}

function commentOf(text: unknown): string {
  return typeof text === 'string' && text !== '' ? `/** ${text.replace(/\s+/g, ' ').replaceAll('*/', '* /')} */\n` : ''
}

function keyOf(name: string): string {
  return /^[A-Za-z_]\w*$/.test(name) ? name : JSON.stringify(name)
}

function objectOf(members: readonly string[]): string {
  return `${['{', ...members].join('\n').replaceAll('\n', '\n  ')}\n}`
}

function unionOf(types: readonly string[]): string {
  return [...new Set(types)].join(' | ') || 'never'
}

function arrayOf(type: string): string {
  return `${grouped(type)}[]`
}

function grouped(type: string): string {
  return / [|&] /.test(type) ? `(${type})` : type
}
