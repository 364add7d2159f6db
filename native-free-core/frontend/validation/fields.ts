/**
 * Checks the query and the JSON body of a request against the schemas of its route.
 * Runs on: front-end threads. Touches: nothing.
 */
import { isUtf8, textOfUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { utf8Of } from '#core/base/text/text-reader.js'
import { charsetOf } from './body-type.js'
import type { Call } from '../http/call.js'
import { invalid, shown } from './problem.js'
import type { Route, Schema } from '../http/route.js'

export function percentDecoded(text: string): string {
  // Transports differ in how they read other bytes.
  if (/[^ -~]/.test(text)) throw invalid('the address contains characters that must be percent-encoded')
  try {
    return text.includes('%') ? decodeURIComponent(text) : text
  } catch {
    throw invalid(`${shown(text)} isn't percent-encoded UTF-8`)
  }
}

/** Throws INVALID_REQUEST. */
export function readQuery(text: string, { query: fields = {}, ignoresUnknownQuery }: Route): Call['query'] {
  const values: Record<string, string | number | boolean> = {}
  for (const pair of text.replaceAll('+', ' ').split('&')) {
    if (pair === '') continue
    const equalsAt = pair.includes('=') ? pair.indexOf('=') : pair.length
    const name = percentDecoded(pair.slice(0, equalsAt))
    if (!Object.hasOwn(fields, name)) {
      const isOff = ['', 'false'].includes(pair.slice(equalsAt + 1).toLowerCase()) && equalsAt < pair.length
      if (ignoresUnknownQuery === true || (ignoresUnknownQuery === 'ifOff' && isOff)) continue
      throw unknownField('the query', name, fields)
    }
    if (Object.hasOwn(values, name)) throw invalid(`${name} occurs twice in the query`)
    values[name] = converted(percentDecoded(pair.slice(equalsAt + 1)), fields[name]!)
    check(values[name], fields[name]!, name)
  }
  for (const name in fields) {
    const byDefault = fields[name]!.default
    if (byDefault !== undefined) values[name] ??= byDefault
  }
  return values
}

function converted(text: string, { type }: Schema): string | number | boolean {
  if (type === 'boolean' && (text === 'true' || text === 'false')) return text === 'true'
  return (type === 'integer' || type === 'number') && /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : text
}

/**
 * Returns the body, validated against the schema. `Body` is the type that the schema describes. An empty body counts as
 * `{}`.
 */
export async function readJson<Body>(call: Call, schema: Schema): Promise<Body> {
  return jsonIn(call, await call.body(fixedLimits.requestBytes), schema)
}

/** Like `readJson`, for a body that has been read. */
export function jsonIn<Body>(call: Call, body: Uint8Array, schema: Schema): Body {
  const bytes = utf8Of(body, 'the body', charsetOf(call))
  if (!isUtf8(bytes, 0, bytes.length)) throw invalid("the JSON isn't UTF-8")
  const text = textOfUtf8(bytes, 0, bytes.length)
  let value: Body
  try {
    value = JSON.parse(text || '{}')
  } catch {
    throw invalid(`the body is ${shownUnlessSecret(text, schema)}; expected JSON`)
  }
  check(value, schema, 'body')
  return value
}

/** Throws INVALID_REQUEST with the field, its value and what was expected. */
export function check(value: unknown, schema: Schema, name: string): void {
  const expected = unmet(value, schema)
  if (expected !== undefined) throw invalid(`${name} is ${shownUnlessSecret(value, schema)}; expected ${expected}`)
  if (Array.isArray(value)) {
    if (schema.items !== undefined) value.forEach((item, index) => check(item, schema.items!, `${name}[${index}]`))
  } else if (schema.type === 'object') checkFields(Object(value), schema, name)
}

function shownUnlessSecret(value: unknown, schema: Schema): string {
  const isSecret = [schema, ...Object.values(schema.properties ?? {})].some(({ writeOnly }) => writeOnly)
  return isSecret && value !== undefined ? 'not valid' : shown(value)
}

function checkFields(value: Readonly<Record<string, unknown>>, schema: Schema, name: string): void {
  const { properties = {}, required = [], additionalProperties } = schema
  for (const key of new Set([...Object.keys(value), ...required])) {
    const field = Object.hasOwn(properties, key) ? properties[key] : additionalProperties
    if (field === undefined || key === '__proto__') throw unknownField(name, key, properties)
    check(value[key], field, `${name}.${key.slice(0, 100)}`)
  }
}

/** Returns what the schema expects, or undefined if the value matches. */
function unmet(value: unknown, schema: Schema): string | undefined {
  const { type, minimum = Number.MIN_SAFE_INTEGER, maximum = Number.MAX_SAFE_INTEGER, maxLength } = schema
  if (schema.enum !== undefined) return schema.enum.some((one) => one === value) ? undefined : schema.enum.join(' or ')
  switch (type) {
    case 'integer':
    case 'number': {
      const isNumber = typeof value === 'number' && (type === 'number' || Number.isInteger(value))
      if (isNumber && value >= minimum && value <= maximum) return undefined
      return `a ${type === 'integer' ? 'whole ' : ''}number from ${minimum} to ${maximum}`
    }
    case 'string':
      if (typeof value !== 'string') return 'a string'
      return maxLength !== undefined && value.length > maxLength ? `at most ${maxLength} characters` : undefined
    case 'boolean':
      return typeof value === 'boolean' ? undefined : 'true or false'
    case 'array': {
      const { maxItems = fixedLimits.requestElements } = schema
      return Array.isArray(value) && value.length <= maxItems ? undefined : `an array of at most ${maxItems}`
    }
    case 'object':
      return typeof value === 'object' && value !== null && !Array.isArray(value) ? undefined : 'an object'
    case 'null':
    case undefined:
    default:
      return undefined
  }
}

function unknownField(where: string, name: string, fields: object): Error {
  return invalid(`${where} has the unknown field ${shown(name)}; expected ${Object.keys(fields).join(', ') || 'none'}`)
}
