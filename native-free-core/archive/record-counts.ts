/**
 * Counts the records of a point from its catalog alone.
 * Runs on: the archive worker. Touches: nothing.
 */
import { countText } from '#core/base/text/quantities.js'
import type { RecordCount } from './archive-api.js'
import { bytesFrom, type CatalogTopic, type PartitionEntry } from './catalog.js'

/** A leap that no reader is likely to have crossed between the last point and the loss. */
export const longLeap = 1_000_000_000
/** After its last point, a closed topic can still get the markers of transactions that were open. */
export const markerLeap = 10_000

export function countOfEntry({ start, pages, chunks, tail }: PartitionEntry): RecordCount {
  let [offset, records, isExact] = [start, 0, true]
  for (const rows of [pages, chunks, tail]) {
    for (const row of rows) {
      const offsets = row.endOffset - Math.max(offset, row.baseOffset)
      if (offsets <= 0) continue
      const isCounted = offset <= row.baseOffset || row.records === row.endOffset - row.baseOffset
      records += Math.min(offsets, row.records ?? offsets % longLeap)
      isExact &&= isCounted && row.records !== undefined && row.hasTransactions !== true
      offset = row.endOffset
    }
  }
  return { records, isExact }
}

export function sumOf(counts: readonly RecordCount[]): RecordCount {
  return {
    records: counts.reduce((sum, { records }) => sum + records, 0),
    isExact: counts.every(({ isExact }) => isExact),
  }
}

export function countOfTopic({ partitions }: Pick<CatalogTopic, 'partitions'>): RecordCount {
  return sumOf(partitions.map(countOfEntry))
}

export function bytesOfTopic({ partitions }: CatalogTopic): number {
  return partitions.reduce((sum, entry) => sum + bytesFrom(entry, entry.start), 0)
}

/** Such as `1,000 records`, or `up to 12 newer records`. */
export function recordsText({ records, isExact }: RecordCount, kind = ''): string {
  const number = records === 0 ? 'no' : `${isExact ? '' : 'up to '}${countText(records)}`
  return `${number} ${kind && `${kind} `}record${records === 1 ? '' : 's'}`
}
