/**
 * Reads tables as they were at one position of PostgreSQL's log.
 * Runs on: main. Touches: those tables, a temporary slot.
 */
import { randomBytes } from 'node:crypto'
import { failure, type Task } from '../connector.js'
import { millisecondsOf } from '../settings.js'
import { CopyReader } from './copy-reader.js'
import { type Database, select, withReplication } from './database.js'
import { maxRowBytes, type Row } from './pgoutput.js'
import type { FollowedTable } from './position.js'
import { leavesOf, sentColumnsOf, type Shape } from './shape.js'
import { TableFormat } from './table-format.js'

export interface RowChoice {
  /** In the order of the key, and only after `lastKey`. */
  readonly order?: { readonly lastKey: readonly string[] | undefined } | undefined
  readonly partitions?: readonly number[] | undefined
}

/** Stands for a row that is too large for any record. */
export const oversizedRow: Row = []
const escapes: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }

/** Begins a transaction that sees exactly the commits before the returned position. It waits for open transactions. */
export function beginSnapshot(database: Database, task: Task): Promise<string> {
  return withReplication(task, async (replication) => {
    const name = `streambus_snapshot_${randomBytes(8).toString('hex')}`
    const [slot] = await select<{ consistent_point: string; snapshot_name: string }>(
      replication,
      `CREATE_REPLICATION_SLOT ${name} TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT`,
    )
    await database.query('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY')
    await database.query(`SET TRANSACTION SNAPSHOT ${database.escapeLiteral(slot!.snapshot_name)}; SAVEPOINT unlocked`)
    return slot!.consistent_point
  })
}

/** The text has the lowest running id, the first that hadn't ended, and those that ran. Records' ids have 32 bits. */
export function visibilityOf(snapshot: string): (transactionId: number) => boolean {
  const short = (text: string): number => Number(BigInt.asUintN(32, BigInt(text)))
  const [, end = '', list = ''] = snapshot.split(':')
  const running = new Set(list === '' ? [] : list.split(',').map(short))
  const first = short(end)
  return (id) => ((id - first) | 0) < 0 && !running.has(id)
}

export function formatOf(database: Database, task: Task, table: FollowedTable, shape: Shape): TableFormat {
  const columns = sentColumnsOf(shape)
  // Without all of its columns, the stream's key has the rest, unless the whole row is the identity.
  const sent = shape.key.filter((name) => columns.some((column) => column.name === name))
  const key = sent.length < shape.key.length && shape.identity === 'f' ? [] : sent
  return new TableFormat(task, table, database, { columns, key, isFull: true })
}

export class TableRows {
  private readonly reader: CopyReader<Row>
  private readonly task: Task
  private readonly sqlName: string

  private constructor(database: Database, task: Task, sqlName: string, query: string) {
    this.reader = new CopyReader(database, `COPY (${query}) TO STDOUT`, parseRow)
    this.task = task
    this.sqlName = sqlName
  }

  /** It releases the table that was read before. */
  static async open(
    database: Database,
    task: Task,
    shape: Shape,
    { order, partitions }: RowChoice,
  ): Promise<TableRows> {
    await database.query('ROLLBACK TO unlocked')
    await lock(database, shape)
    const listOf = (names: readonly string[]): string => names.map((name) => database.escapeIdentifier(name)).join()
    const conditions = [shape.rowFilter ?? 'true']
    if (shape.kind === 'p') conditions.push(...(await partitionConditionsOf(database, shape, partitions)))
    if (order?.lastKey !== undefined)
      conditions.push(`(${listOf(shape.key)}) > (${order.lastKey.map((text) => database.escapeLiteral(text))})`)
    const names = listOf(sentColumnsOf(shape).map(({ name }) => name))
    const from = `${shape.kind === 'p' ? '' : 'ONLY'} ${shape.sqlName} WHERE (${conditions.join(') AND (')})`
    const query = `SELECT ${names} FROM ${from} ${order === undefined ? '' : `ORDER BY ${listOf(shape.key)}`}`
    return new TableRows(database, task, shape.sqlName, query)
  }

  /** Returns undefined if the next row has not arrived yet. */
  next(): Row | undefined {
    return this.reader.next()
  }

  /** Resolves to false at the end, and to undefined if nothing has come within `waitMs`. */
  async moreWithin(waitMs: number): Promise<boolean | undefined> {
    let timer: NodeJS.Timeout | undefined
    const timeout = new Promise<undefined>((resolve) => (timer = setTimeout(() => resolve(undefined), waitMs)))
    const more = this.reader.more().catch((error: Error & { code?: string }) => {
      if (!error.code?.startsWith('22')) throw error
      throw failure(
        `a row of ${this.sqlName} can't be read: ${error.message}`,
        'Correct it, and restart the connector.',
      )
    })
    return Promise.race([more, timeout]).finally(() => clearTimeout(timer))
  }

  /** Waits for a row. Resolves to false at the end. */
  async more(): Promise<boolean> {
    const timeout = this.task.settings['snapshot.timeout']!
    const hasMore = await this.moreWithin(millisecondsOf(timeout))
    if (hasMore !== undefined) return hasMore
    throw failure(`the snapshot of ${this.sqlName} took longer than ${timeout} for a row`, 'Raise snapshot.timeout.')
  }
}

/** Keeps the table as it is from now on. One that was rewritten or replaced would look empty to an older snapshot. */
async function lock(database: Database, shape: Shape): Promise<void> {
  await database.query(`SELECT FROM ${shape.kind === 'p' ? '' : 'ONLY'} ${shape.sqlName} LIMIT 0`)
  const changed = await select(
    database,
    `SELECT FROM pg_class c WHERE oid = ANY ($1) AND relkind = 'r' AND (relfilenode IS DISTINCT
      FROM pg_relation_filenode(oid)
       OR oid <> $3 AND $3 NOT IN (SELECT relid::oid FROM pg_partition_ancestors(oid)))
     UNION ALL SELECT WHERE to_regclass($2)::oid IS DISTINCT FROM $3::oid`,
    leavesOf(shape).map(({ id }) => id),
    shape.sqlName,
    shape.id,
  )
  if (changed.length > 0) throw new Error(`${shape.sqlName} was rewritten during the snapshot`)
}

/** Leaves out partitions that were attached after the snapshot. Their bounds let PostgreSQL skip the others. */
async function partitionConditionsOf(database: Database, shape: Shape, chosen?: readonly number[]): Promise<string[]> {
  const ids = shape.partitions.map(({ id }) => id).filter((id) => chosen?.includes(id) ?? true)
  const sql = `SELECT coalesce(pg_get_partition_constraintdef(id), 'true') AS bound FROM unnest($1::oid[]) id`
  const bounds = chosen === undefined ? [] : await select<{ bound: string }>(database, sql, ids)
  return [`tableoid = ANY ('{${ids}}')`, bounds.map(({ bound }) => bound).join(' OR ') || 'true']
}

/** Compares two keys in the order of the table's own types and collations. */
export async function isKeyUpTo(
  database: Database,
  sqlName: string,
  names: readonly string[],
  [key, lastKey]: readonly (readonly (string | null)[])[],
): Promise<boolean> {
  const list = names.map((name) => database.escapeIdentifier(name)).join()
  const places = (first: number): string => names.map((_, index) => `$${first + index}`).join()
  const rows = `SELECT ${list} FROM ONLY ${sqlName} WHERE false UNION ALL SELECT ${places(1)}`
  const sql = `SELECT FROM (${rows}) one WHERE (${list}) <= (${places(names.length + 1)})`
  return (await select(database, sql, ...key!, ...lastKey!)).length > 0
}

function parseRow(bytes: Buffer): Row {
  if (bytes.length > maxRowBytes) return oversizedRow
  const line = bytes.toString('utf8', 0, bytes.length - 1)
  return line.includes('\\') ? line.split('\t').map(unescaped) : line.split('\t')
}

function unescaped(text: string): string | null {
  return text === '\\N' ? null : text.replace(/\\(.)/g, (_, letter: string) => escapes[letter] ?? letter)
}
