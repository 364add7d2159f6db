/**
 * Aliases for names of groups and transactional ids that can't be shown, typed or put into a path as they are: empty or
 * long ones, and those with control characters. An alias is the beginning of the name, `~` and a hash of all of it.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
import { visibleInLine } from './safe-text.js'

const longestPlainName = 249
const headCharacters = 60

/** Returns an ordinary name unchanged. */
export function aliasOf(name: string): string {
  if (name.length <= longestPlainName && !/^\.{0,2}$|(?![\u0080-\u009f])\p{Cc}/u.test(name)) return name
  // Half of a surrogate pair can't be encoded.
  const head = name.slice(0, headCharacters).replace(/[\ud800-\udbff]$/, '')
  return `${visibleInLine(head) || '(empty)'}~${nameHashOf(name)}`
}

/** Twelve hexadecimal digits. */
export function nameHashOf(name: string): string {
  return hashOf(name, 0x0100_0193) + hashOf(name, 0x5bd1_e995)
}

/** An ordinary name can have this form too. */
export function mayBeAlias(text: string): boolean {
  return /~[\da-f]{12}$/.test(text)
}

/** Returns a text that the name behind the alias begins with. */
export function prefixOfAlias(alias: string): string {
  return /^[^\\~(]*/.exec(alias)![0]
}

/**
 * Returns the one name whose alias is `text`. Returns `text` if it is a name itself, or matches no name or several.
 * `list` returns the names that begin with a prefix.
 */
export async function resolveAlias(
  text: string,
  list: (prefix: string) => Promise<readonly string[]>,
): Promise<string> {
  if (!mayBeAlias(text)) return text
  const found = (await list(prefixOfAlias(text))).filter((name) => aliasOf(name) === text)
  return found.length === 1 ? found[0]! : text
}

function hashOf(name: string, factor: number): string {
  let hash = factor
  for (let index = 0; index < name.length; index++) {
    hash = Math.imul(hash ^ name.charCodeAt(index), factor)
    hash ^= hash >>> 15
  }
  return (hash >>> 8).toString(16).padStart(6, '0')
}
