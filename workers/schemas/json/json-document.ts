/**
 * A JSON Schema with its references resolved. Nothing is ever downloaded.
 * Runs on: the schemas worker. Touches: nothing.
 */
import { dereference, type OutputUnit, type Schema, type SchemaDraft, validate } from '@cfworker/json-schema'
import type { SchemaBundle } from '#core/frontend/workers/schema-messages.js'
import { isObject } from '#core/wire/schemas/schema-json.js'
import { SchemaProblem, shownValue } from '#core/wire/schemas/schema-problem.js'
import { adaptKeywords, dropStrayIds, keepingFirst } from '#core/wire/schemas/json-keywords.js'

export type Node = Schema | boolean

/** Keywords that hold a schema or a list of them, and those that hold them by name. */
const inPlaceKeywords = ['allOf', 'anyOf', 'oneOf', 'not', 'if', 'then', 'else']
export const schemaKeywords = [
  ...inPlaceKeywords,
  'items',
  'prefixItems',
  'additionalItems',
  'unevaluatedItems',
  'contains',
  'additionalProperties',
  'unevaluatedProperties',
  'propertyNames',
]
export const mapKeywords = ['properties', 'patternProperties', 'dependentSchemas', 'dependencies']

export class JsonDocument {
  readonly root: Node
  readonly draft: SchemaDraft
  /** Every schema that the root can reach, with a path to it. */
  readonly paths = new Map<Schema, string>()
  private readonly lookup: Record<string, Node> = Object.create(null)
  private readonly imported = new Map<string, string>()

  constructor({ text, imports }: SchemaBundle) {
    const uris = new Map<string, string>()
    for (const [index, one] of imports.entries()) {
      if (!uris.has(one.text)) uris.set(one.text, this.add(JSON.parse(one.text), `import-${index}`))
      this.imported.set(one.name, uris.get(one.text)!)
    }
    this.root = JSON.parse(text)
    this.add(this.root, 'root')
    const dialect = String(isObject(this.root) && this.root['$schema'])
    this.draft =
      (['2020-12', '2019-09'] as const).find((one) => dialect.includes(one)) ?? (dialect.includes('-04') ? '4' : '7')
    this.reach(this.root, '#')
    for (const [schema, path] of this.paths) this.visit(schema, path)
  }

  targetOf(schema: Schema): Node {
    const target = this.lookup[schema.__absolute_ref__ ?? '']
    if (target !== undefined) return target
    const remedy = 'correct it, or register that schema and list it under "references"'
    throw new SchemaProblem(
      `${this.paths.get(schema)}: "$ref" is ${shownValue(schema.$ref)}, which is unknown; ${remedy}`,
    )
  }

  /** Returns the schemas that apply to the same value as this one. */
  inPlaceOf(schema: Schema): Node[] {
    const dependent = Object.values<Node>({ ...schema.dependentSchemas, ...Object(schema.dependencies) })
    const inner = inPlaceKeywords.flatMap((keyword): Node[] => schema[keyword] ?? [])
    return [...inner, ...dependent, ...(schema.$ref === undefined ? [] : [this.targetOf(schema)])]
  }

  /** Returns the schemas that must all hold, without `$ref` and `allOf` between them. */
  partsOf(node: Node): Node[] {
    if (typeof node === 'boolean') return node ? [] : [false]
    const target = node.$ref === undefined ? [] : this.partsOf(this.targetOf(node))
    if (node.$ref !== undefined && (this.draft === '4' || this.draft === '7')) return target
    return [...new Set([node, ...target, ...(node.allOf ?? []).flatMap((part) => this.partsOf(part))])]
  }

  errorsOf(value: unknown, node = this.root): OutputUnit[] {
    return validate(value, node, this.draft, this.lookup).errors
  }

  private add(root: Node, name: string): string {
    const base = new URL(`https://${name}.invalid/`)
    dropStrayIds(root)
    const own: Record<string, Node> = Object.create(null)
    dereference(root, keepingFirst(own), base)
    // Two files with one address could make a `$ref` lead to the wrong one.
    const shared = Object.keys(own).find((uri) => uri in this.lookup && !uri.includes('#'))
    if (shared !== undefined) throw new SchemaProblem(`two of its files have the id ${shownValue(shared)}; change one`)
    Object.assign(this.lookup, own)
    return (isObject(root) && root.__absolute_uri__) || base.href
  }

  private reach(node: unknown, path: string): void {
    if (typeof node === 'boolean') return
    if (!isObject(node))
      throw new SchemaProblem(`${path} is ${shownValue(node)}; expected a schema, such as {"type":"string"}`)
    if (!this.paths.has(node)) this.paths.set(node, path.slice(-300))
  }

  private visit(schema: Schema, path: string): void {
    adaptKeywords(schema)
    for (const [keyword, value] of Object.entries<unknown>(schema)) {
      const hasSchemas = schemaKeywords.includes(keyword)
      if (hasSchemas && !Array.isArray(value)) this.reach(value, `${path}/${keyword}`)
      else if (hasSchemas || mapKeywords.includes(keyword)) {
        for (const [name, one] of Object.entries<unknown>(Object(value)))
          if (keyword !== 'dependencies' || !Array.isArray(one)) this.reach(one, `${path}/${keyword}/${name}`)
      }
    }
    const { $ref, __absolute_ref__: uri } = schema
    if (typeof $ref !== 'string' || uri === undefined) return
    const target = this.lookup[uri] ?? this.importedTarget($ref, new URL(uri))
    if (target !== undefined) this.reach((this.lookup[uri] = target), $ref)
  }

  /** A reference's name is what `$ref` says, or the address that this resolves to. */
  private importedTarget(written: string, { href, hash }: URL): Node | undefined {
    const names = [written, href].flatMap((name) => [
      name,
      name.split('#')[0]!.replace(/^\.\//, ''),
      name.split('#')[0]!,
    ])
    const uri = names.map((name) => this.imported.get(name)).find((one) => one !== undefined)
    return uri === undefined ? undefined : this.lookup[uri + hash]
  }
}
