/**
 * Moves the archive to a new key. Leaders download their older chunks, and upload them again with that key.
 * Runs on: the archive worker. Touches: the store.
 */
import type { KeyStatus } from '#core/archive/archive-api.js'
import {
  bytesOf,
  type Catalog,
  isBefore,
  type PartitionEntry,
  type PointHead,
  type Rekey,
  type Row,
  type StoredTable,
  type StoredTables,
} from '#core/archive/catalog.js'
import { keysIn, sealBatches } from './blob-format.js'
import type { UploadRound } from './partition-upload.js'
import type { Repository } from './repository.js'

/** For a page, this counts all of its chunks. */
export function bytesBefore({ pages, chunks, tail }: PartitionEntry, number: number): number {
  return bytesOf([...pages, ...chunks, ...tail].filter((row) => isBefore(row, number)))
}

function bytesLeft(topics: Catalog['topics'], { number }: Rekey): number {
  return [...topics.values()]
    .flatMap(({ partitions }) => partitions)
    .reduce((sum, one) => sum + bytesBefore(one, number), 0)
}

/** The parent's table, unless that has an old key. */
export function reusableTable(parent: PointHead | undefined, table: keyof StoredTables): StoredTable | undefined {
  const stored = parent?.tables?.[table]
  return isBefore({ name: stored?.name ?? '' }, parent?.rekey?.number ?? 0) ? undefined : stored
}

/** Replaces the chunks and pages from before point `number`, until `isOverdue`. A new chunk replaces the tail. */
export async function rekeyed(
  round: UploadRound,
  entry: PartitionEntry,
  number: number,
  isOverdue: () => boolean,
): Promise<PartitionEntry> {
  const { objects } = round
  const replaced = async (rows: readonly Row[], replace: (row: Row) => Promise<Row>): Promise<readonly Row[]> => {
    const next: Row[] = []
    for (const row of rows) next.push(isBefore(row, number) && !isOverdue() ? await replace(row) : row)
    return next.every((row, at) => row === rows[at]) ? rows : next
  }
  const ofChunk = async (row: Row): Promise<Row> => {
    const sealed = sealBatches([await objects.payload(row)], objects.key)
    return { ...row, ...(await objects.put(round.number, sealed, (sizeBytes) => round.throttle(sizeBytes))) }
  }
  const ofPage = async (page: Row): Promise<Row> => {
    const rows = (await objects.page(page)).filter(({ endOffset }) => endOffset > entry.start)
    return objects.putPage(round.number, await replaced(rows, ofChunk))
  }
  return { ...entry, pages: await replaced(entry.pages, ofPage), chunks: await replaced(entry.chunks, ofChunk) }
}

interface NextPoint extends Pick<Catalog, 'topics'>, Pick<PointHead, 'tables' | 'timeMs'> {
  readonly keyIds: readonly (string | undefined)[]
}

/** Once a broker has used another key, an object's number says nothing about its key. */
export async function nextRekey(
  own: Repository,
  parent: Catalog | undefined,
  next: NextPoint,
): Promise<Rekey | undefined> {
  const rekey = parent?.head.rekey
  if (rekey === undefined || next.keyIds.some((keyId) => keyId !== rekey.keyId)) return undefined
  const hasOldTable = Object.values(next.tables ?? {}).some(({ name = '' }) => isBefore({ name }, rekey.number))
  if (hasOldTable || bytesLeft(next.topics, rekey) > 0) return { ...rekey, done: undefined }
  if (rekey.done !== undefined) return rekey
  // A locked bucket keeps the hint, and every reader begins with that.
  const hint = await own.hintOf(parent!.head.era)
  const done = { number: parent!.head.number + 1, timeMs: next.timeMs }
  return (hint?.number ?? -1) + 1 >= rekey.number ? { ...rekey, done } : rekey
}

export function keyStatusOf(key: Uint8Array | undefined, catalog: Catalog | undefined): KeyStatus | undefined {
  const count = keysIn(key).length
  const rekey = catalog?.head.rekey
  if (rekey === undefined) return count > 1 ? { count, state: 'mixed' } : undefined
  const { done } = rekey
  if (done === undefined) return { count, state: 'rekeying', leftBytes: bytesLeft(catalog!.topics, rekey) }
  const { horizon, pins } = catalog!.head
  const names = Object.keys(pins).filter((name) => pins[name]! < done.number)
  if (horizon >= done.number && names.length === 0) return count > 1 ? { count, state: 'done' } : undefined
  return { count, state: 'old points', beforeMs: horizon < done.number ? done.timeMs : undefined, names }
}
