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
  if (!(await mayHaveCreated(database, transactionId, partition, signal))) return
  const name = `${partition.schema}.${partition.name}`
  if (newKey === undefined || Object.keys(table.firstRows ?? {}).length >= maxFirstRows)
    return report(ledger, table, name)
  const isMissing = !(await hasKey(database, shape, newKey))
  const { lsn } = (await select<{ lsn: string }>(database, 'SELECT pg_current_wal_insert_lsn() AS lsn'))[0]!
  table.firstRows = { ...table.firstRows, [newHash!]: { name, transactionId, isMissing, lsn } }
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
  if (isLost) report(ledger, table, row!.name)
}

function report(ledger: Ledger, table: FollowedTable, name: string): void {
  const reason = `${name} may have been truncated when it was created, and its rows got no deletions`
  ledger.addRemoval(table, reason, ledger.isHealing(table))
}

/** Names and values. Without a key, the whole row stands for it. */
function keyOf({ key }: Shape, { columns }: Relation, row: Row): [string, string][] {
  return columns.flatMap(({ name }, index) =>
    key.length === 0 || key.includes(name) ? [[name, row[index] ?? '']] : [],
  )
}

async function mayHaveCreated(
  database: Database,
  transactionId: number,
  { tableId }: Relation,
  signal: AbortSignal,
): Promise<boolean> {
  // A subtransaction has a higher id than its parent. The age of an id that has wrapped around is negative.
  const sql = `SELECT pg_current_snapshot()::text AS snapshot, EXISTS (SELECT FROM pg_attribute
    WHERE attrelid = $1 AND attnum = -1 AND age(xmin) BETWEEN 0 AND age($2::xid)) AS "isNew"`
  for (; ; await delay(pollMs, undefined, { signal })) {
    const [found] = await select<{ snapshot: string; isNew: boolean }>(database, sql, tableId, transactionId)
    // A commit is in the log before others see it.
    if (visibilityOf(found!.snapshot)(transactionId)) return found!.isNew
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
