/**
 * What recovery does with an append entry, given what the segments hold.
 * Runs on: recovery. Touches: the bytes it is given.
 *
 * | the batch lies                                  | in the segments there is     | case     | what is done             |
 * |-------------------------------------------------|------------------------------|----------|--------------------------|
 * | at the segments' end                            | -                            | append   | it is appended           |
 * | wholly below their end, at or above the point   | nothing that the journal lacks | rewrite | cut there, appended     |
 * | wholly below their end, otherwise               | nothing: removed by retention| skip     | nothing                  |
 * | wholly below their end, otherwise               | the same bytes               | skip     | nothing                  |
 * | wholly below their end, otherwise               | other bytes, or no batch     | conflict | refused: damage          |
 * | across their end                                | part of it                   | rewrite  | cut there, appended      |
 * | above their end                                 | a gap                        | gap      | refused: something is missing |
 *
 * Above the recovery point, segments hold only what the page cache happened to keep, so the journal wins. Even
 * identical bytes are rewritten: after a failed sync the cache holds them, but no later sync writes them to disk. A
 * segment that is missing there can't be assumed removed either, because a power cut may have lost just its name. Below
 * the point, segments were synced, so any difference is damage.
 *
 * Segments that extend beyond the journal's last record of the partition are newer than the journal, and truncating
 * them would destroy records that only they hold. That happens in a copy of a running broker's folder, when the
 * journal's last commit is damaged, and when a topic has stopped asking for synced writes. Every combination matches
 * exactly one row (test/unit/journal).
 */
import { readInt64 } from '#core/base/bytes/int64.js'

export type ReplayCase = 'append' | 'skip' | 'rewrite' | 'conflict' | 'gap'

/**
 * `segmentEnd` and `journalEnd` are the offsets after the last record in the segments and in the journal. `readBatch`
 * returns the bytes of the batch that begins at an offset, 'absent' if the log starts above it, or undefined if no
 * batch begins there.
 */
export function decideReplay(
  batch: Uint8Array, segmentEnd: number, journalEnd: number, recoveryPoint: number,
  readBatch: (offset: number, lengthBytes: number) => Uint8Array | 'absent' | undefined,
): ReplayCase {
  const baseOffset = readInt64(new DataView(batch.buffer, batch.byteOffset, batch.byteLength), 0)
  const endOffset = endOffsetOf(batch)
  if (baseOffset === segmentEnd) return 'append'
  if (baseOffset > segmentEnd) return 'gap'
  if (endOffset > segmentEnd) return 'rewrite'
  if (baseOffset >= recoveryPoint && journalEnd >= segmentEnd) return 'rewrite'
  const stored = readBatch(baseOffset, batch.length)
  if (stored === 'absent') return 'skip'
  return stored !== undefined && equal(stored, batch) ? 'skip' : 'conflict'
}

/** The offset after the batch's last record. */
export function endOffsetOf(batch: Uint8Array): number {
  const view = new DataView(batch.buffer, batch.byteOffset, batch.byteLength)
  return readInt64(view, 0) + view.getInt32(23) + 1
}

function equal(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false
  for (let index = 0; index < one.length; index++) if (one[index] !== other[index]) return false
  return true
}
