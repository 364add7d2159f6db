/**
 * Replaces the chunks of a range of offsets in a partition's entry, also within its pages.
 * Runs on: the archive worker of the partition's leader. Touches: the store.
 */
import type { OffsetRange, PartitionEntry, Row } from '#core/archive/catalog.js'
import { type Objects, rowsPerPage } from './objects.js'

/**
 * Returns the rows that stay before and behind the range, without the pages that it leaves alone. A page that lies
 * wholly within the range isn't read, so it may be damaged.
 */
async function rowsAround(objects: Objects, entry: PartitionEntry, { baseOffset, endOffset }: OffsetRange) {
  const beginsBefore = (row: Row): boolean => Math.max(row.baseOffset, entry.start) < baseOffset
  const isInPages = endOffset <= (entry.pages.at(-1)?.endOffset ?? 0)
  const rows: Row[] = []
  for (const page of entry.pages) {
    const overlaps = page.endOffset > baseOffset && page.baseOffset < endOffset
    if (overlaps && (beginsBefore(page) || page.endOffset > endOffset)) rows.push(...(await objects.page(page)))
  }
  if (!isInPages) rows.push(...entry.chunks)
  const before = rows
    .filter((row) => row.endOffset > entry.start && beginsBefore(row))
    .map((row) => (row.endOffset <= baseOffset ? row : { ...row, endOffset: baseOffset, records: undefined }))
  return { isInPages, before, behind: rows.filter((row) => row.endOffset > endOffset) }
}

/** Extends the range to the end of its last chunk. Throws if a page that `spliced` needs is damaged. */
export async function spliceable(objects: Objects, entry: PartitionEntry, range: OffsetRange): Promise<OffsetRange> {
  const [next] = (await rowsAround(objects, entry, range)).behind
  return next !== undefined && next.baseOffset < range.endOffset ? { ...range, endOffset: next.endOffset } : range
}

/** `rows` cover a range from `spliceable`. `number` is that of the next point. */
export async function spliced(
  objects: Objects,
  number: number,
  entry: PartitionEntry,
  rows: readonly Row[],
): Promise<PartitionEntry> {
  const range = { baseOffset: rows[0]!.baseOffset, endOffset: rows.at(-1)!.endOffset }
  const { isInPages, before, behind } = await rowsAround(objects, entry, range)
  const all = [...before, ...rows, ...behind].filter(({ endOffset }) => endOffset > entry.start)
  const pages = entry.pages.filter(({ endOffset }) => endOffset <= range.baseOffset)
  if (!isInPages) return { ...entry, pages, chunks: all }
  for (let at = 0; at < all.length; at += rowsPerPage)
    pages.push(await objects.putPage(number, all.slice(at, at + rowsPerPage)))
  return { ...entry, pages: [...pages, ...entry.pages.filter(({ baseOffset }) => baseOffset >= range.endOffset)] }
}
