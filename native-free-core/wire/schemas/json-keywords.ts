/**
 * Makes the validator read a JSON Schema's keywords as other languages' validators do.
 * Runs on: the schemas worker, clients, browsers. Touches: the schema.
 */
import { unicodePattern } from './json-patterns.js'
import { isObject } from './schema-json.js'

export function adaptKeywords(schema: { format?: unknown; pattern?: unknown; patternProperties?: unknown }): void {
  // It is an annotation by default, and common libraries write values that a strict check would refuse.
  if (typeof schema.format === 'string') delete schema.format
  if (typeof schema.pattern === 'string') schema.pattern = unicodePattern(schema.pattern)
  if (!isObject(schema.patternProperties)) return
  const entries = Object.entries(schema.patternProperties)
  schema.patternProperties = Object.fromEntries(entries.map(([pattern, one]) => [unicodePattern(pattern), one]))
}

/** Keywords whose values are schemas or lists of them, hold schemas by name, or are data. */
const schemaKeyword =
  /^(?:(?:all|any|one)Of|not|if|then|else|items|contains|propertyNames|(?:prefix|additional|unevaluated)\w+)$/
const mapKeyword = /^(?:properties|patternProperties|dependentSchemas|dependencies|definitions|\$defs)$/
const dataKeyword = /^(?:const|enum|default|dependentRequired)$/

/**
 * The validator takes every `id` for an address, even in an example. It is a keyword only in draft 4, so this deletes
 * the others, unless a `$ref` uses them.
 */
export function dropStrayIds(root: unknown): void {
  const references: string[] = []
  const strays: { id?: unknown }[] = []
  const isDraft4 = isObject(root) && String(root['$schema']).includes('-04')
  const isUrn = isObject(root) && /^[a-z]+:[^/]/i.test(String(root['$id']))
  const visit = (node: unknown, isSchema: boolean): void => {
    if (Array.isArray(node)) for (const item of node) visit(item, isSchema)
    if (!isObject(node)) return
    if (typeof node['$ref'] === 'string' && !node['$ref'].startsWith('#/')) references.push(node['$ref'])
    // No address can be relative to a URN.
    if (isUrn && typeof node['$id'] === 'string' && !/^(#|\w+:)/.test(node['$id'])) Reflect.deleteProperty(node, '$id')
    if (node !== root && 'id' in node && !(isSchema && isDraft4)) strays.push(node)
    for (const [key, value] of Object.entries(node)) {
      if (mapKeyword.test(key) && isObject(value)) visit(Object.values(value), isSchema)
      else if (!dataKeyword.test(key)) visit(value, isSchema && schemaKeyword.test(key))
    }
  }
  visit(root, true)
  const nameOf = (address: string): string => /[^/]*$/.exec(address.slice(-1000).replace(/#(\/.*)?$/, ''))![0]
  const used = new Set(references.flatMap((one) => [nameOf(one), one.replace(/^[^#]*/, '')]))
  for (const node of strays) if (typeof node.id !== 'string' || !used.has(nameOf(node.id))) delete node.id
}

/** Returns a view of the validator's table in which the first of two schemas with one address wins, as in Java. */
export function keepingFirst<Lookup extends object>(lookup: Lookup): Lookup {
  return new Proxy(lookup, {
    get: () => undefined,
    set: (target, address, schema) => address in target || Reflect.set(target, address, schema),
  })
}
