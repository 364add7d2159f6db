/**
 * Adds the entries beside gaps to the offset index of a segment that a release before 0.26 compacted. See OffsetCheck.
 * Runs on: job workers. Touches: the index file of a sealed segment.
 */
import { offsetEntryBytes, offsetIndexOf, positionAt, relativeOffsetAt } from '#core/storage/log/index-format.js'
import type { Disk, FileHandle } from '../shared/disk.js'

/** `entries` has relative last offsets by position. The file is rewritten in place, and only if it lacks some. */
export function addIndexEntries(disk: Disk, index: FileHandle, entries: ReadonlyMap<number, number>): void {
  if (entries.size === 0) return
  const old = new Uint8Array(disk.size(index))
  const oldView = new DataView(old.buffer)
  const count = disk.read(index, old, 0) / offsetEntryBytes
  const all = new Map(entries)
  for (let entry = 0; entry < count; entry++) all.set(positionAt(oldView, entry), relativeOffsetAt(oldView, entry))
  if (all.size === count) return
  disk.write(index, offsetIndexOf([...all].sort(([one], [other]) => one - other)), 0)
  disk.sync(index)
}
