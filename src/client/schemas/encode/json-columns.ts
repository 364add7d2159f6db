/**
 * Finds the types that a JSON Schema allows for a top-level property.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { isObject, type JsonObject } from '#core/wire/schemas/schema-json.js'
import type { CellKind, CellKinds } from './cell-json.js'
import type { SchemaSource } from './value-encoder.js'

/** A schema, and the document in which its `#` references are resolved. */
type Placed = readonly [schema: JsonObject, document: unknown]

const kindsByType = new Map<unknown, CellKind>([
  ['string', 'text'],
  ['integer', 'integer'],
  ['number', 'number'],
  ['boolean', 'boolean'],
  ['null', 'null'],
  ['object', 'nested'],
  ['array', 'nested'],
])

export function jsonColumns({ text, imports }: SchemaSource): (column: string) => CellKinds {
  const root: unknown = JSON.parse(text)
  const documents = new Map(imports.map((one): [string, unknown] => [one.name, JSON.parse(one.text)]))
  /** Returns the schema with all that it refers to or combines. */
  const expand = (schema: unknown, document: unknown, seen = new Set<unknown>()): Placed[] => {
    if (!isObject(schema) || seen.has(schema)) return []
    seen.add(schema)
    const parts = ['allOf', 'anyOf', 'oneOf'].flatMap((keyword): unknown => schema[keyword] ?? [])
    const found: Placed[] = [[schema, document], ...parts.flatMap((part) => expand(part, document, seen))]
    if (typeof schema['$ref'] !== 'string') return found
    const [name = '', pointer = ''] = schema['$ref'].split('#')
    const other = documents.get(name) ?? document
    return [...found, ...expand(pointedAt(other, pointer), other, seen)]
  }
  return (column) =>
    new Set(
      expand(root, root)
        .flatMap(([{ properties, additionalProperties }, document]) =>
          expand(
            isObject(properties) && Object.hasOwn(properties, column) ? properties[column] : additionalProperties,
            document,
          ),
        )
        .flatMap(([schema]) => kindsIn(schema)),
    )
}

function pointedAt(document: unknown, pointer: string): unknown {
  const steps = decodeURIComponent(pointer).split('/').slice(1)
  return steps.reduce((at, step) => Object(at)[step.replaceAll('~1', '/').replaceAll('~0', '~')], document)
}

function kindsIn(schema: JsonObject): CellKind[] {
  const values: unknown = 'const' in schema ? [schema['const']] : schema['enum']
  if (!Array.isArray(values)) return [schema['type']].flat().flatMap((type) => kindsByType.get(type) ?? [])
  return values.map((value: unknown) =>
    typeof value === 'string' && value !== '' ? 'symbol' : kindsByType.get(value === null ? 'null' : typeof value)!,
  )
}
