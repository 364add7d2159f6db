/**
 * Names that clients choose for groups, members and transactional ids. As in Kafka, they can be any text.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { visibleInLine } from '#core/base/text/safe-text.js'

/** The estimates for a group, a member and an offset include a name of up to this size. */
const usualNameBytes = 750

/** Returns the length in UTF-8 bytes. */
export function textBytes(text: string): number {
  return /^[ -~]*$/.test(text) ? text.length : encodeUtf8(text).length
}

export function isTooLong(name: string): boolean {
  return 3 * name.length > fixedLimits.nameBytes && textBytes(name) > fixedLimits.nameBytes
}

/** The bytes by which a name exceeds the usual. Each record that has it in its key repeats them. */
export function excessBytes(name: string): number {
  return 3 * name.length <= usualNameBytes ? 0 : Math.max(0, textBytes(name) - usualNameBytes)
}

/** Formats text for a message: quoted, on one line, and truncated if it is long. */
export function shown(text: string): string {
  return `"${visibleInLine(text.slice(0, 300))}${text.length > 300 ? '...' : ''}"`
}
