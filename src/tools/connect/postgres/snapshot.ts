/**
 * Copies the rows that tables have when a connector first sees them.
 * Runs on: main. Touches: those tables and their topics, a temporary slot.
 *
 * Each table is one transaction at the broker, so an interrupted copy leaves nothing visible. The next attempt takes a
 * newer snapshot, and the stream skips that table's changes up to there. The connector's own slot stays where it is.
 */
import { randomBytes } from 'node:crypto'
import { countText } from '#core/base/text/quantities.js'
import { type Producer, StreamBusError, type Transaction } from '#src/client/index.js'
import { failure, type Task } from '../connector.js'
import { millisecondsOf } from '../settings.js'
import { columnsOf, keyOf, leavesSql, type Table } from './catalog.js'
import { CopyReader } from './copy-reader.js'
import { type Database, select, withDatabase, withReplication } from './database.js'
import { Output } from './output.js'
import { lsnOf, type Row } from './pgoutput.js'
import { type Position, withPosition } from './position.js'
import { publicationOf } from './slot.js'
import { formatOf } from './table-format.js'

const progressMs = 5000
const escapes: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }

export function newTablesOf(tables: readonly Table[], position: Position): Table[] {
  return tables.filter((table) => !position.tables.some(({ id }) => id === table.id))
}

export async function takeSnapshot(task: Task, tables: readonly Table[]): Promise<void> {
  const timeout = task.settings['snapshot.timeout']!
  await withPosition(task, millisecondsOf(timeout), async (producer, position) => {
    if (position !== undefined)
      await withDatabase(task, (database) =>
        copyTables(database, task, producer, position, newTablesOf(tables, position)),
      )
  }).catch((error: unknown) => {
    if (StreamBusError.from(error).name !== 'INVALID_TRANSACTION_TIMEOUT') throw error
    throw failure(
      `snapshot.timeout is ${timeout}, which exceeds the broker's maxTransactionTimeoutMs`,
      'Change one of them.',
    )
  })
}

async function copyTables(
  database: Database,
  task: Task,
  producer: Producer,
  start: Position,
  tables: readonly Table[],
): Promise<void> {
  const fromLsn = await beginSnapshot(database, task)
  const timeout = task.settings['snapshot.timeout']!
  let position = start
  for (const table of tables) {
    const { id, sqlName } = table
    const startedMs = performance.now()
    position = { ...position, tables: [...position.tables, { id, sqlName, key: await keyOf(database, id), fromLsn }] }
    try {
      const count = await producer.transaction(async (tx) => {
        const copied = await copyTable(database, task, tx, table, lsnOf(fromLsn))
        tx.write(task.store.positionRecord(task.name, position))
        return copied
      })
      task.log(`snapshot of ${sqlName}: done, ${countText(count)} ${count === 1 ? 'row' : 'rows'}`)
    } catch (error) {
      if (performance.now() - startedMs < millisecondsOf(timeout)) throw error
      throw failure(
        `the snapshot of ${sqlName} took longer than ${timeout}`,
        "Raise snapshot.timeout, and the broker's maxTransactionTimeoutMs.",
      )
    }
  }
}

/** Begins a transaction that sees exactly the commits before the returned position. */
function beginSnapshot(database: Database, task: Task): Promise<string> {
  return withReplication(task, async (replication) => {
    const name = `streambus_snapshot_${randomBytes(8).toString('hex')}`
    const [slot] = await select<{ consistent_point: string; snapshot_name: string }>(
      replication,
      `CREATE_REPLICATION_SLOT ${name} TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT`,
    )
    await database.query('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY')
    await database.query(`SET TRANSACTION SNAPSHOT ${database.escapeLiteral(slot!.snapshot_name)}`)
    return slot!.consistent_point
  })
}

/** Keeps the table as it is from now on. One that was rewritten or replaced would look empty to an older snapshot. */
async function lock(database: Database, { id, sqlName }: Table): Promise<void> {
  await database.query(`SELECT FROM ${sqlName} LIMIT 0`)
  const sql = `SELECT FROM ${leavesSql}
    AND (relfilenode IS DISTINCT FROM pg_relation_filenode(c.oid) OR to_regclass($2) <> $1::oid)`
  if ((await select(database, sql, id, sqlName)).length > 0)
    throw new Error(`${sqlName} was rewritten during the snapshot`)
}

async function copyTable(database: Database, task: Task, tx: Transaction, table: Table, lsn: bigint): Promise<number> {
  await lock(database, table)
  // Since version 15, a publication can leave out columns and rows.
  const [found] = await select<{ published: { attnames?: string[] | null; rowfilter?: string | null } }>(
    database,
    `SELECT to_json(p) AS published FROM pg_publication_tables p
     WHERE pubname = $1 AND schemaname = $2 AND tablename = $3`,
    publicationOf(task),
    table.schema,
    table.name,
  )
  if (found === undefined) throw new Error(`${table.sqlName} left the publication during the snapshot`)
  const { attnames, rowfilter } = found.published
  const columns = (await columnsOf(database, table.id)).filter(({ name }) => attnames?.includes(name) ?? true)
  const format = await formatOf(database, task, table, { ...table, tableId: table.id, isFull: true, columns }, [])
  const names = columns.map(({ name }) => database.escapeIdentifier(name)).join()
  const from = `${table.isPartitioned ? '' : 'ONLY'} ${table.sqlName} WHERE ${rowfilter ?? 'true'}`
  const rows = new CopyReader(database, `COPY (SELECT ${names} FROM ${from}) TO STDOUT`, parseRow)
  const origin = { lsn, timeUs: Date.now() * 1000, transactionId: null }
  const output = new Output(task)
  const progress = setInterval(
    () => task.log(`snapshot of ${table.sqlName}: ${countText(output.recordCount)} rows so far`),
    progressMs,
  )
  try {
    while (await rows.more()) {
      for (let row = rows.next(); row !== undefined; row = rows.next()) {
        const wait = output.write(tx, format.recordsOf(undefined, row, origin))
        if (wait !== undefined) await wait
      }
    }
    return output.recordCount
  } finally {
    clearInterval(progress)
  }
}

function parseRow(bytes: Buffer): Row {
  const line = bytes.toString('utf8', 0, bytes.length - 1)
  return line.includes('\\') ? line.split('\t').map(unescaped) : line.split('\t')
}

function unescaped(text: string): string | null {
  return text === '\\N' ? null : text.replace(/\\(.)/g, (_, letter: string) => escapes[letter] ?? letter)
}
