/**
 * Searches a segment's offset index in its file. It takes a few small reads, however large the segment is.
 * Runs on: every thread that reads segments. Touches: the index file, reading. It keeps no file open.
 */
import { offsetEntryBytes, positionAt, relativeOffsetAt } from '#core/storage/log/index-format.js'
import type { Disk, FileHandle } from '../disk.js'

/** An index is read in pages, so the last nine steps of a search share one read. */
const page = new Uint8Array(4096)
const view = new DataView(page.buffer)
const entriesPerPage = page.length / offsetEntryBytes

export function indexPathOf(segmentPath: string): string {
  return `${segmentPath.slice(0, -'.log'.length)}.index`
}

/** The position of the last index entry at or below the offset and below `limit`, or 0 if the index doesn't help. */
export function indexedPosition(disk: Disk, segmentPath: string, relativeOffset: number, limit: number): number {
  const path = indexPathOf(segmentPath)
  if (!disk.exists(path)) {
    // Throws if the segment was deleted, and its index with it: a search from the start would take long.
    disk.sizeOf(segmentPath)
    return 0
  }
  const file = disk.open(path, 'read')
  try {
    const position = search(disk, file, relativeOffset)
    // An entry may be written before what it points to is settled.
    return position < limit ? position : 0
  } finally {
    disk.close(file)
  }
}

function search(disk: Disk, file: FileHandle, relativeOffset: number): number {
  let pageNumber = -1
  let pageBytes = 0
  let low = 0
  let high = Math.floor(disk.size(file) / offsetEntryBytes)
  let position = 0
  while (low < high) {
    const middle = (low + high) >> 1
    const number = Math.floor(middle / entriesPerPage)
    const entry = middle % entriesPerPage
    if (number !== pageNumber) pageBytes = disk.read(file, page, number * page.length)
    pageNumber = number
    if ((entry + 1) * offsetEntryBytes > pageBytes) return 0
    if (relativeOffsetAt(view, entry) > relativeOffset) high = middle
    else {
      position = positionAt(view, entry)
      low = middle + 1
    }
  }
  return position
}
