/**
 * Resume tokens encode a reader's position in a topic as one word, the same for WebSocket and HTTP. A token grants no
 * access.
 * Runs on: every thread, and browsers. Touches: nothing.
 *
 * The format is "t", each partition's next offset in base 36 joined by "_", then "." and the first 12 digits of the
 * topic id. An unknown offset is empty. The id comes last, so that a truncated token is refused. An offset that
 * is below the reader's compacted offset is followed by "-" and that one; see frontend/reads/missed-deletions.ts.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** Offsets by partition. */
export type Offsets = Readonly<Record<number, number>>

export function resumeTokenOf(topicId: string, offsets: Offsets, compacted: Offsets = {}): string {
  const texts: string[] = []
  for (const partition in offsets) {
    texts[partition] = offsets[partition]!.toString(36)
    if (compacted[partition]! > offsets[partition]!) texts[partition] += `-${compacted[partition]!.toString(36)}`
  }
  return `t${texts.join('_')}.${topicId.slice(0, 12)}`
}

export function isResumeToken(text: string): boolean {
  return (
    text.length < 120_000 &&
    /^t([\da-z]{1,10}(-[\da-z]{1,10})?)?(_([\da-z]{1,10}(-[\da-z]{1,10})?)?)*\.[\da-f]{12}$/.test(text)
  )
}

/** Throws INVALID_RESUME_TOKEN. */
export function offsetsOfToken(token: string, topicId: string): Offsets {
  if (!isResumeToken(token) || !topicId.startsWith(token.slice(-12))) {
    throw new StreamBusError('INVALID_RESUME_TOKEN', `"${token.slice(0, 80)}" isn't a resume token of this topic`)
  }
  const offsets: Record<number, number> = {}
  for (const [partition, text] of token.slice(1, -13).split('_').entries()) {
    if (text !== '') offsets[partition] = Number.parseInt(text, 36)
  }
  return offsets
}

/** Returns the compacted offsets of a token that `offsetsOfToken` has accepted. Those that it lacks count as 0. */
export function compactedOfToken(token: string): Offsets {
  return token.split('_').map((text) => Number.parseInt(text.split('-')[1] ?? '0', 36))
}
