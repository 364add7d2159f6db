/**
 * Notices a TRUNCATE of a partition in the transaction that created it. The stream leaves out a partition's TRUNCATE,
 * and this one keeps the partition's file, so no survey can see it.
 * Runs on: main. Touches: the catalog, one row of each such partition, the position.
 *
 * It removes the first row that the stream has sent, so that row is watched. If a later transaction updates or deletes
 * it, it was still there. If it is inserted again, or is missing from the table without any change, it was not.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { isTransient, type Task } from '../connector.js'
import { type Database, select, shortHashOf } from './database.js'
import { detachedText, truncatedText } from './drift.js'
import type { Ledger } from './ledger.js'
import { lsnOf, type Relation, type Row } from './pgoutput.js'
import type { FollowedTable } from './position.js'
import type { Shape } from './shape.js'
import { visibilityOf } from './table-rows.js'

interface PartitionChange {
  readonly before: Row | undefined
  readonly after: Row | undefined
  readonly transactionId: number
  readonly root: Relation
  /** PostgreSQL names a partition only at its first change. */
  readonly partition: Relation | undefined
}

interface Birth {
  readonly sqlName: string
  /** It has been attached ever since. */
  readonly isInPlace: boolean
}

const pollMs = 20
const maxFirstRows = 1000

export async function watchFirstRows(
  { signal }: Task,
  ledger: Ledger,
  database: Database,
  table: FollowedTable,
  { root, partition, before, after, transactionId }: PartitionChange,
): Promise<void> {
  const shape = ledger.shapes.get(table.id)
  if (shape?.kind !== 'p' || table.isOutbox) return
  const [oldKey, newKey] = [before?.length === 0 ? after : before, after].map((row) => row && keyOf(shape, root, row))
  const [oldHash, newHash] = [oldKey, newKey].map((key) => key && shortHashOf(JSON.stringify(key)))
  const touched = oldHash === undefined ? undefined : table.firstRows?.[oldHash]
  const isLater = touched?.transactionId !== transactionId
  // If its own transaction removes it, nothing shows whether a TRUNCATE follows.
  if (touched && (isLater || newHash !== oldHash)) settle(ledger, table, oldHash!, !isLater)
  if (newHash && newHash !== oldHash && table.firstRows?.[newHash]) settle(ledger, table, newHash, true)
  if (partition === undefined || ledger.isHealing(table)) return
  const known = shape.partitions.find(({ id }) => id === partition.tableId)
  if (known && ((Number(known.birth) - transactionId) | 0) < 0) return
  const born = await birthOf(database, partition, transactionId, signal)
  if (born === undefined) return
  // A survey may find the same loss, and in the same words it is one gap.
  const reason = born.isInPlace ? truncatedText(born.sqlName) : detachedText(born.sqlName, shape)
  if (newKey === undefined || Object.keys(table.firstRows ?? {}).length >= maxFirstRows)
    return ledger.addRemoval(table, reason)
  const isMissing = !(await hasKey(database, shape, newKey))
  const { lsn } = (await select<{ lsn: string }>(database, 'SELECT pg_current_wal_insert_lsn() AS lsn'))[0]!
  table.firstRows = { ...table.firstRows, [newHash!]: { reason, transactionId, isMissing, lsn } }
}

/** Judges the rows that no change has touched until they were looked up. Returns whether there were any. */
export function settleFirstRows(ledger: Ledger): boolean {
  const due = ledger.position.tables.flatMap((table) =>
    Object.entries(table.firstRows ?? {})
      .filter(([, { lsn }]) => lsnOf(lsn) <= lsnOf(ledger.cursorOf(table).lsn))
      .map(([hash, { isMissing }]) => [table, hash, isMissing] as const),
  )
  for (const [table, hash, isMissing] of due) settle(ledger, table, hash, isMissing)
  return due.length > 0
}

function settle(ledger: Ledger, table: FollowedTable, hash: string, isLost: boolean): void {
  const { [hash]: row, ...others } = table.firstRows!
  table.firstRows = Object.keys(others).length > 0 ? others : undefined
  if (isLost) ledger.addRemoval(table, row!.reason, ledger.isHealing(table))
}

/** Names and values. Without a key, the whole row stands for it. */
function keyOf({ key }: Shape, { columns }: Relation, row: Row): [string, string][] {
  return columns.flatMap(({ name }, index) =>
    key.length === 0 || key.includes(name) ? [[name, row[index] ?? '']] : [],
  )
}

/** Undefined if the partition is gone, or is older than the transaction. */
async function birthOf(
  database: Database,
  { tableId }: Relation,
  transactionId: number,
  signal: AbortSignal,
): Promise<Birth | undefined> {
  // A subtransaction has a higher id than its parent. The age of an id that has wrapped around is negative.
  const sql = `SELECT pg_current_snapshot()::text AS snapshot, (SELECT json_build_object(
      'sqlName', format('%s.%I', relnamespace::regnamespace, relname),
      'isInPlace', EXISTS (SELECT FROM pg_inherits i WHERE inhrelid = attrelid AND i.xmin = a.xmin))
    FROM pg_attribute a JOIN pg_class c ON c.oid = attrelid
    WHERE attrelid = $1 AND attnum = -1 AND age(a.xmin) BETWEEN 0 AND age($2::xid)) AS birth`
  for (; ; await delay(pollMs, undefined, { signal })) {
    const [found] = await select<{ snapshot: string; birth: Birth | null }>(database, sql, tableId, transactionId)
    // A commit is in the log before others see it.
    if (visibilityOf(found!.snapshot)(transactionId)) return found!.birth ?? undefined
  }
}

async function hasKey(database: Database, shape: Shape, key: readonly [string, string][]): Promise<boolean> {
  const names = key.map(([name]) => database.escapeIdentifier(name))
  // Without an index, only the first page of each partition is searched.
  const terms = shape.key.length > 0 ? names : names.map((name) => `ctid < '(1,0)' AND format('%s', ${name})`)
  const condition = terms.map((term, index) => `${term} = $${index + 1}`).join(' AND ')
  const sql = `SELECT FROM ${shape.sqlName} WHERE ${condition} LIMIT 1`
  try {
    return (await select(database, sql, ...key.map(([, text]) => text))).length > 0
  } catch (error) {
    if (!(error instanceof Error && 'severity' in error) || isTransient(error)) throw error
    return false
  }
}
