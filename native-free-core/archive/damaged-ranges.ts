/**
 * The offsets of a partition whose objects are damaged or missing, as a short list of ascending ranges.
 * Runs on: the archive worker. Touches: nothing.
 */
import type { OffsetRange, PartitionEntry } from './catalog.js'

/** The last range takes in all further damage, and the sound offsets in between. */
const maxRanges = 32

export function mergedRanges(ranges: readonly OffsetRange[]): OffsetRange[] {
  const merged: OffsetRange[] = []
  for (const { baseOffset, endOffset } of [...ranges].sort((one, other) => one.baseOffset - other.baseOffset)) {
    const last = merged.at(-1)
    if (last === undefined || (baseOffset > last.endOffset && merged.length < maxRanges))
      merged.push({ baseOffset, endOffset })
    else merged[merged.length - 1] = { ...last, endOffset: Math.max(last.endOffset, endOffset) }
  }
  return merged
}

/** Replaces what is known of the offsets in `known` by `found`. Returns the same entry if that changes nothing. */
export function withDamage(
  entry: PartitionEntry,
  known: OffsetRange,
  found: readonly OffsetRange[] = [],
): PartitionEntry {
  const { damaged: before = [], start } = entry
  if (before.length + found.length === 0) return entry
  const others = before.flatMap(({ baseOffset, endOffset }) => [
    { baseOffset, endOffset: Math.min(endOffset, known.baseOffset) },
    { baseOffset: Math.max(baseOffset, known.endOffset), endOffset },
  ])
  const kept = [...others, ...found].map((one) => ({ ...one, baseOffset: Math.max(start, one.baseOffset) }))
  const damaged = mergedRanges(kept.filter(({ baseOffset, endOffset }) => baseOffset < endOffset))
  if (JSON.stringify(damaged) === JSON.stringify(before)) return entry
  return { ...entry, damaged: damaged.length === 0 ? undefined : damaged }
}

/** Returns the first damaged offsets that a log which begins at `localStart` still has. */
export function firstLocalDamage({ damaged }: PartitionEntry, localStart: number): OffsetRange | undefined {
  const range = damaged?.find(({ endOffset }) => endOffset > localStart)
  return range && { ...range, baseOffset: Math.max(range.baseOffset, localStart) }
}
