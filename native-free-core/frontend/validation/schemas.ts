/**
 * Short forms for the schemas in the table of routes. Answers that are messages of the protocol use its table.
 * Runs on: front-end threads. Touches: nothing.
 */
import { type FieldRow, structRows } from '#core/wire/protocol/message-table.js'
import type { BodyRow, Field, Schema } from '../http/route.js'

export const text = (description: string, rest: Schema = {}): Field => ({ type: 'string', ...rest, description })
export const integer = (description: string, rest: Schema = {}): Field => ({ type: 'integer', ...rest, description })
export const flag = (description: string): Field => ({ type: 'boolean', description })
export const textOrNull = (description: string): Field => ({
  anyOf: [{ type: 'string' }, { type: 'null' }],
  description,
})
export const arrayOf = (items: Schema, description: string): Field => ({ type: 'array', items, description })

export function objectOf(properties: Readonly<Record<string, Schema>>, required = Object.keys(properties)): Schema {
  return { type: 'object', properties, required }
}

export function json(description: string, schema: Schema): BodyRow {
  return { description, content: { 'application/json': schema } }
}

export const nextPage = textOrNull('Pass it as `after` for the next page. Null: this is the last one.')

/** A structure of the protocol table. */
export function struct(name: string): Schema {
  return objectOf(fieldsOf(structRows[name]!))
}

function fieldsOf(rows: readonly FieldRow[]): Record<string, Field> {
  return Object.fromEntries(rows.map(({ name, type, about }) => [name, { ...schemaOf(type), description: about }]))
}

function schemaOf(type: string): Schema {
  if (type.endsWith('[]')) return { type: 'array', items: schemaOf(type.slice(0, -2)) }
  if (Object.hasOwn(structRows, type)) return struct(type)
  if (/^[iu]\d/.test(type)) return { type: 'integer' }
  return { type: type === 'bool' ? 'boolean' : type === 'f64' ? 'number' : 'string' }
}
