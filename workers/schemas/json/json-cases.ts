/**
 * Splits what a JSON Schema allows into cases without alternatives. Together they may allow more, but never less.
 * Runs on: the schemas worker. Touches: nothing.
 */
import type { Schema } from '@cfworker/json-schema'
import type { JsonDocument, Node } from './json-document.js'

export const jsonTypes = ['object', 'array', 'string', 'number', 'integer', 'boolean', 'null'] as const
export type JsonType = (typeof jsonTypes)[number]

/** Values of one type that fit all of the parts. Here `number` means those with a fraction. */
export interface Case {
  readonly type: JsonType
  readonly parts: readonly Schema[]
  /** The other branches of each `oneOf`, which these values don't fit. */
  readonly rivals: readonly Node[]
  /** All of the values, if they are listed. */
  readonly values: readonly unknown[] | undefined
}

export function* casesOf(
  document: JsonDocument,
  nodes: readonly Node[],
  rivals: readonly Node[] = [],
  chosen: readonly unknown[] = [],
): Generator<Case> {
  const parts = [...new Set(nodes.flatMap((node) => document.partsOf(node)))]
  if (!parts.every((part) => typeof part === 'object')) return
  const branches = parts.flatMap(({ anyOf, oneOf }) => [anyOf, oneOf]).find((list) => list && !chosen.includes(list))
  if (branches !== undefined) {
    const isExclusive = parts.some(({ oneOf }) => oneOf === branches)
    for (const branch of branches) {
      const others = isExclusive ? branches.filter((other) => other !== branch) : []
      yield* casesOf(document, [...parts, branch], [...rivals, ...others], [...chosen, branches])
    }
    return
  }
  const listed = parts.map(listedValuesOf).find((list) => list !== undefined)
  const fits = (value: unknown): boolean => parts.every((part) => document.errorsOf(value, part).length === 0)
  for (const type of jsonTypes.filter((one) => parts.every((part) => allowsType(part, one)))) {
    const all = type === 'null' || type === 'boolean' ? [null, true, false] : listed
    const values = all?.filter((value) => typeOf(value) === type && fits(value))
    if (values?.length !== 0) yield { type, parts, rivals, values }
  }
}

export function listedValuesOf(schema: Schema): readonly unknown[] | undefined {
  return schema.const === undefined ? schema.enum : [schema.const]
}

export function allowsType(schema: Schema, type: JsonType): boolean {
  const allowed = [schema.type ?? type].flat()
  return allowed.includes(type) || (type === 'integer' && allowed.includes('number'))
}

function typeOf(value: unknown): string {
  if (Number.isInteger(value)) return 'integer'
  return value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value
}

/** Returns the schemas that the property must fit. It is empty if the schema says nothing about it. */
export function propertyOf(
  { properties = {}, patternProperties = {}, additionalProperties = true }: Schema,
  name: string,
): Node[] {
  const nodes = Object.entries(patternProperties).flatMap(([pattern, node]) =>
    new RegExp(pattern, 'u').test(name) ? [node] : [],
  )
  if (Object.hasOwn(properties, name)) nodes.push(properties[name]!)
  return nodes.length > 0 || additionalProperties === true ? nodes : [additionalProperties]
}

export function tupleOf({ prefixItems, items }: Schema): readonly Node[] {
  return prefixItems ?? (Array.isArray(items) ? items : [])
}

export function itemOf(schema: Schema, index: number): Node {
  return tupleOf(schema)[index] ?? (Array.isArray(schema.items) ? schema.additionalItems : schema.items) ?? true
}
