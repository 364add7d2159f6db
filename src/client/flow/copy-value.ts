/**
 * Copies a value for one of several steps that get it, so that a change in place stays in its branch.
 * Runs on: main thread of clients. Touches: nothing.
 */
import { hasSpellings, setSpelling, spellingOf } from '#core/base/text/spellings.js'

/** Copies plain data. It shares instances of other classes, and frozen objects, which may be constants. */
export function copyOf(value: unknown, copies?: Map<object, unknown>): unknown {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value
  return copies?.get(value) ?? copyOfObject(value, copies ?? new Map())
}

/** Gives the result of a program's function, such as `{ ...value, more }`, the spellings of the members it took. */
export function withSpellingsOf(original: unknown, result: unknown): unknown {
  if (typeof original !== 'object' || original === null || !hasSpellings(original)) return result
  if (typeof result !== 'object' || result === null || !Object.isExtensible(result)) return result
  for (const [key, item] of Object.entries(result)) {
    const spelling = spellingOf(original, key, item)
    if (spelling !== undefined) setSpelling(result, key, spelling)
  }
  return result
}

function copyOfObject(value: object, copies: Map<object, unknown>): unknown {
  const prototype: unknown = Object.getPrototypeOf(value)
  const kept = <Copy>(copy: Copy): Copy => (copies.set(value, copy), copy)
  if (prototype === Object.prototype) return filled(kept({ ...value }), value, copies)
  if (prototype === Array.prototype) return filled(kept((value as unknown[]).slice()), value, copies)
  if (prototype === null) return filled(kept(Object.assign(Object.create(null) as object, value)), value, copies)
  if (prototype === Date.prototype) return kept(new Date(value as Date))
  // A Buffer's own slice() would share the memory.
  if (value instanceof Uint8Array) return kept(Uint8Array.prototype.slice.call(value))
  if (prototype === Set.prototype) {
    const set = kept(new Set())
    for (const item of value as Set<unknown>) set.add(copyOf(item, copies))
    return set
  }
  if (prototype !== Map.prototype) return value
  const map = kept(new Map())
  for (const [key, item] of value as Map<unknown, unknown>) map.set(copyOf(key, copies), copyOf(item, copies))
  return map
}

/** Replaces the members of a shallow copy by their copies. */
function filled(copy: object, original: object, copies: Map<object, unknown>): object {
  const members = copy as Record<string, unknown>
  const isSpelt = hasSpellings(original)
  for (const key in members) {
    const item = members[key]
    if (typeof item === 'object') members[key] = copyOf(item, copies)
    const spelling = isSpelt ? spellingOf(original, key, item) : undefined
    if (spelling !== undefined) setSpelling(copy, key, { ...spelling, value: members[key] })
  }
  return copy
}
