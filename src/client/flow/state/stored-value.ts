/**
 * The text of values in a flow's own topics. It is JSON, with `{"$flow": KIND, "value": ...}` for what JSON would lose.
 * Runs on: main thread of clients. Touches: nothing.
 */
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
  object: (entries: [string, unknown][]) => Object.fromEntries(entries),
}

export function textOfValue(value: unknown): string {
  const text = JSON.stringify(isPlain(value, 0) ? value : tagged(value, 0))
  if (text.length <= maxValueLength) return text
  throw new Error(`a value has ${text.length} characters as JSON; a flow stores at most ${maxValueLength}`)
}

export function valueOfText(text: string): unknown {
  return text.includes(tag) ? JSON.parse(text, untagged) : JSON.parse(text)
}

function isPlain(value: unknown, depth: number): boolean {
  if (typeof value !== 'object') {
    return typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)
  }
  if (value === null) return true
  if (depth === maxDepth) return false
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
  const inner = (item: unknown): unknown => tagged(item, depth + 1)
  const as = (kind: string, content: unknown): unknown => ({ [tag]: kind, value: inner(content) })
  if (value === undefined) return as('undefined', null)
  if (typeof value === 'bigint') return as('bigint', String(value))
  if (typeof value === 'number' && !Number.isFinite(value)) return as('number', String(value))
  if (typeof value === 'function' || typeof value === 'symbol') throw new Error(`a flow can't store a ${typeof value}`)
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(inner)
  if (value instanceof Date) return as('date', value.getTime())
  if (value instanceof Uint8Array) return as('bytes', Buffer.from(value).toString('base64'))
  if (value instanceof Set) return as('set', [...value])
  if (value instanceof Map) return as('map', [...value])
  if (![null, Object.prototype].includes(Object.getPrototypeOf(value))) {
    throw new Error(`a flow can't store an instance of ${value.constructor.name}; use a plain object`)
  }
  const entries = Object.entries(value).filter(([, item]) => item !== undefined)
  return tag in value ? as('object', entries) : Object.fromEntries(entries.map(([name, item]) => [name, inner(item)]))
}

function untagged(_name: string, found: { [tag]?: string; value: never } | null): unknown {
  const kind = found?.[tag]
  if (kind === undefined) return found
  if (!Object.hasOwn(readers, kind)) throw new Error(`a stored value is of the unknown kind "${kind}"`)
  return readers[kind]!(found!.value)
}
