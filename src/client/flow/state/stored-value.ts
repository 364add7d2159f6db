/**
 * The text of values in a flow's own topics. It is JSON, with `{"$flow": KIND, "value": ...}` for what JSON would lose.
 * Runs on: main thread of clients. Touches: nothing.
 */
import { hasSpellings, setSpelling, spellingOf } from '#core/base/text/spellings.js'
import { ExactNumber } from '../../json/exact-number.js'
import { parseJson } from '../../json/parse-json.js'
import { stringifyJson } from '../../json/stringify-json.js'

const tag = '$flow'
const maxDepth = 200
/** As UTF-8, this many characters fit into a batch of a flow's own topics, beside any key. */
export const maxValueLength = 1_000_000

const readers: Readonly<Record<string, (value: never) => unknown>> = {
  undefined: () => undefined,
  number: Number,
  bigint: BigInt,
  date: (timeMs: number) => new Date(timeMs),
  bytes: (base64: string) => new Uint8Array(Buffer.from(base64, 'base64')),
  set: (items: unknown[]) => new Set(items),
  map: (entries: [unknown, unknown][]) => new Map(entries),
  decimal: (digits: string) => new ExactNumber(digits),
  object(entries: [string, unknown][]) {
    const object = Object.fromEntries(entries)
    for (const entry of entries) {
      const spelling = spellingOf(entry, 1, entry[1])
      if (spelling !== undefined) setSpelling(object, entry[0], spelling)
    }
    return object
  },
}

export function textOfValue(value: unknown): string {
  const text = isPlain(value, 0) ? JSON.stringify(value) : stringifyJson(tagged(value, 0))
  if (text.length <= maxValueLength) return text
  throw new Error(`a value has ${text.length} characters as JSON; a flow stores at most ${maxValueLength}`)
}

export function valueOfText(text: string): unknown {
  return parseJson(text, text.includes(tag) ? untagged : undefined)
}

/** Whether String() writes the value as JSON would. It drops the sign of -0. */
export function isPlainNumber(value: unknown): value is number {
  return Number.isFinite(value) && !Object.is(value, -0)
}

function isPlain(value: unknown, depth: number): boolean {
  if (typeof value !== 'object') {
    return typeof value === 'string' || typeof value === 'boolean' || isPlainNumber(value)
  }
  if (value === null) return true
  if (depth === maxDepth || hasSpellings(value)) return false
  if (Array.isArray(value)) {
    for (const item of value) if (!isPlain(item, depth + 1)) return false
    return true
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return false
  for (const name in value) if (name === tag || !isPlain(value[name as never], depth + 1)) return false
  return true
}

function tagged(value: unknown, depth: number): unknown {
  if (depth > maxDepth) throw new Error(`a value contains itself, or is more than ${maxDepth} levels deep`)
  const as = (kind: string, content: unknown): unknown => ({ [tag]: kind, value: tagged(content, depth + 1) })
  if (value === undefined) return as('undefined', null)
  if (typeof value === 'bigint') return as('bigint', String(value))
  if (typeof value === 'number' && !Number.isFinite(value)) return as('number', String(value))
  if (typeof value === 'function' || typeof value === 'symbol') throw new Error(`a flow can't store a ${typeof value}`)
  if (typeof value !== 'object' || value === null) return value
  if (value instanceof ExactNumber) {
    const isReadBack = depth === 0 || (parseJson(`[${value.digits}]`) as unknown[])[0] instanceof ExactNumber
    return isReadBack ? value : as('decimal', value.digits)
  }
  const member = (key: string | number, item: unknown): unknown => {
    const { digits, branch } = spellingOf(value, key, item) ?? {}
    if (branch !== undefined) return as('branch', [branch, item])
    return digits === undefined ? tagged(item, depth + 1) : new ExactNumber(digits)
  }
  if (Array.isArray(value)) return Array.from(value, (item, index) => member(index, item))
  if (value instanceof Date) return as('date', value.getTime())
  if (value instanceof Uint8Array) return as('bytes', Buffer.from(value).toString('base64'))
  if (value instanceof Set) return as('set', [...value])
  if (value instanceof Map) return as('map', [...value])
  if (![null, Object.prototype].includes(Object.getPrototypeOf(value))) {
    throw new Error(`a flow can't store an instance of ${value.constructor.name}; use a plain object`)
  }
  const entries = Object.entries(value).flatMap(([name, item]) =>
    item === undefined ? [] : [[name, member(name, item)]],
  )
  return tag in value ? { [tag]: 'object', value: entries } : Object.fromEntries(entries)
}

function untagged(this: object, name: string, found: { [tag]?: string; value: never } | null): unknown {
  // A reviver that returns undefined leaves a hole, which map() and forEach() would pass over.
  if (Array.isArray(found)) for (const [index, item] of found.entries()) found[index] = item
  const kind = found?.[tag]
  if (kind === undefined) return found
  if (kind === 'branch') {
    const [branch, value] = found!.value as [string, unknown]
    setSpelling(this, name, { value, branch })
    return value
  }
  if (!Object.hasOwn(readers, kind)) throw new Error(`a stored value is of the unknown kind "${kind}"`)
  return readers[kind]!(found!.value)
}
