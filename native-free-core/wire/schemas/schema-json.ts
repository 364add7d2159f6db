/**
 * The JSON in which Avro and JSON Schema are written.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { SchemaProblem } from './schema-problem.js'

export type JsonObject = Readonly<Record<string, unknown>>

/** Matches each token of valid JSON. */
export const jsonTokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[\w.+-]+|\S/g
const integerMark = '\0integer'

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Integers beyond 2^53 become bigints, because the largest long is a common default. Throws SchemaProblem. */
export function parseSchemaJson(text: string): unknown {
  try {
    JSON.parse(text)
  } catch (error) {
    throw new SchemaProblem(`it isn't JSON: ${reasonOf(text, error instanceof Error ? error.message : '')}`)
  }
  let depth = 0
  const marked = text.replace(jsonTokens, (token) => {
    if (token === '}' || token === ']') depth--
    if ((token === '{' || token === '[') && ++depth > schemaLimits.depth)
      throw new SchemaProblem(`it is nested more than ${schemaLimits.depth} levels deep`)
    const isLarge = /^-?\d{16,40}$/.test(token) && !Number.isSafeInteger(Number(token))
    return isLarge ? JSON.stringify({ [integerMark]: token }) : token
  })
  if (marked === text) return JSON.parse(text)
  return JSON.parse(marked, (_key, value: unknown) =>
    isObject(value) && typeof value[integerMark] === 'string' ? BigInt(value[integerMark]) : value,
  )
}

/** Apache Avro's parser for Java allows comments. Spaces replace them, so that errors keep their lines. */
export function withoutComments(text: string): string {
  if (!/\/[/*]/.test(text)) return text
  // An open string or comment takes the rest of the text, which keeps the time linear.
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"?|\/\/[^\r\n]*|\/\*[^]*?(?:\*\/|$)/g, (token) =>
    token.startsWith('//') || /^\/\*[^]*\*\/$/.test(token) ? token.replace(/[^\r\n]/g, ' ') : token,
  )
}

function reasonOf(text: string, message: string): string {
  const lineAt = (position: number): number => text.slice(0, position).split(/\r\n?|\n/).length
  const plain = withoutComments(text)
  if (plain !== text) {
    let position = 0
    while (plain[position] === text[position]) position++
    return `line ${lineAt(position)} has a comment; remove it, or use "$comment"`
  }
  return message.replace(
    / in JSON at position (\d+).*/,
    (_all, position: string) => ` in line ${lineAt(Number(position))}`,
  )
}

/** Equal values have equal texts, whatever the order of their keys. */
export function sortedJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(sortedJson).join()}]`
  if (!isObject(value)) return typeof value === 'bigint' ? String(value) : JSON.stringify(value)
  const keys = Object.keys(value).filter((key) => value[key] !== undefined)
  const members = keys.sort().map((key) => `${JSON.stringify(key)}:${sortedJson(value[key])}`)
  return `{${members.join()}}`
}

/** Assigning to `__proto__` would change the prototype instead. */
export function setOwn(object: Record<string, unknown>, key: string, value: unknown): void {
  if (key !== '__proto__') object[key] = value
  else Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true })
}

/** Lays out valid JSON without changing a number. A short field or property stays on one line. */
export function indentedJson(text: string): string {
  const tokens = text.match(jsonTokens) ?? []
  let at = 0
  const value = (depth: number): string => {
    const open = tokens[at++]!
    if (open !== '{' && open !== '[') return open
    const parts: string[] = []
    while (tokens[at] !== '}' && tokens[at] !== ']') {
      const name = open === '{' ? `${tokens[((at += 2)) - 2]}: ` : ''
      parts.push(name + value(depth + 1))
      if (tokens[at] === ',') at++
    }
    const close = tokens[at++]!
    const isShort = parts.reduce((sum, { length }) => sum + length + 2, 0) <= 90
    if (isShort && (depth > 1 || (depth > 0 && !parts.some((part) => part.endsWith('}')))))
      return open + parts.join(', ') + close
    const line = `\n${'  '.repeat(Math.min(depth, 12))}`
    return parts.reduce((all, part, index) => `${all}${index > 0 ? ',' : ''}${line}  ${part}`, open) + line + close
  }
  return value(0)
}
