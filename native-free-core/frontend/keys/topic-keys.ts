/**
 * Merges the keys of a topic's partitions into one list, sorted by key and then by partition.
 * Runs on: main, the console. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { type KeyPage, type KeyRecord, keyRecordsIn } from './key-index.js'
import type { KeyQuery } from './key-query.js'

export interface ListPlace {
  readonly name: Uint8Array
  readonly partition: number
}

export interface ListedKey extends ListPlace {
  readonly record: KeyRecord
}

export interface TopicPage {
  readonly items: readonly ListedKey[]
  /** Where the next page begins, or undefined on the last page. */
  readonly next: ListPlace | undefined
}

export type ListPartition = (
  partition: number,
  page: Pick<KeyQuery, 'cursor' | 'limit' | 'maxBytes'>,
) => Promise<Pick<KeyPage, 'batches' | 'cursor'> & Partial<Pick<KeyPage, 'names'>>>

const partitionsAtOnce = 16
const maxRounds = 8
const minShareBytes = 32 * 1024

/** The page is short if its records are large, or if very many keys in a row were deleted. */
export async function listTopicKeys(
  partitions: readonly number[],
  list: ListPartition,
  from: ListPlace,
  limit: number,
): Promise<TopicPage> {
  let page: TopicPage = { items: [], next: from }
  for (let round = 0; round < maxRounds && page.next !== undefined; round++) {
    page = await extend(page, partitions, list, limit)
    const sizeBytes = page.items.reduce((sum, { record }) => sum + record.batch.length, 0)
    if (page.items.length === limit || sizeBytes >= fixedLimits.keyPageBytes / 2) break
  }
  return page
}

/** Asks each partition for a little more than its share. The page is complete up to where the first of them stopped. */
async function extend(before: TopicPage, partitions: readonly number[], list: ListPartition, limit: number) {
  const from = before.next!
  const missing = limit - before.items.length
  const share = {
    limit: Math.min(missing, Math.ceil((1.25 * missing) / partitions.length) + 8),
    maxBytes: Math.max(minShareBytes, Math.ceil((2 * fixedLimits.keyPageBytes) / partitions.length)),
  }
  const pageOf = async (partition: number): Promise<TopicPage> => {
    const cursor = partition < from.partition ? Uint8Array.of(...from.name, 0) : from.name
    const part = await list(partition, { ...share, cursor })
    const items = keyRecordsIn(part.batches).map((record, index) => {
      return { partition, record, name: part.names?.[index] ?? record.key.subarray(0, fixedLimits.sortedKeyBytes) }
    })
    return { items, next: part.cursor.length > 0 ? { name: part.cursor, partition } : undefined }
  }
  let page: TopicPage = { items: before.items, next: undefined }
  for (let at = 0; at < partitions.length; at += partitionsAtOnce) {
    page = merge([page, ...(await Promise.all(partitions.slice(at, at + partitionsAtOnce).map(pageOf)))], limit)
  }
  return page
}

function merge(pages: readonly TopicPage[], limit: number): TopicPage {
  const [next] = pages.flatMap((page) => page.next ?? []).sort(comparePlaces)
  const all = pages.flatMap((page) => page.items)
  const items = all.filter((item) => next === undefined || comparePlaces(item, next) < 0).sort(comparePlaces)
  let leftBytes = fixedLimits.keyPageBytes
  const end = items.findIndex(
    ({ record }, index) => ((leftBytes -= record.batch.length) < 0 && index > 0) || index === limit,
  )
  return end < 0 ? { items, next } : { items: items.slice(0, end), next: items[end] }
}

function comparePlaces(one: ListPlace, other: ListPlace): number {
  const length = Math.min(one.name.length, other.name.length)
  for (let at = 0; at < length; at++) if (one.name[at] !== other.name[at]) return one.name[at]! - other.name[at]!
  return one.name.length - other.name.length || one.partition - other.partition
}
