/**
 * Looks up tables, keys and types. Users' names go in as parameters, and PostgreSQL itself quotes what comes back.
 * Runs on: main. Touches: the database's catalog.
 */
import { collisionKeyOf, maxTopicNameLength } from '#core/cluster/metadata/topic-name.js'
import { failure, type Task } from '../connector.js'
import { itemsOf } from '../settings.js'
import { type Database, select } from './database.js'
import type { Column } from './pgoutput.js'
import type { ColumnType } from './values.js'

export interface Table {
  readonly id: number
  readonly schema: string
  readonly name: string
  /** With its schema, and quoted for SQL. */
  readonly sqlName: string
  readonly isPartitioned: boolean
  readonly isOutbox: boolean
}

const outboxColumns = ['aggregatetype', 'aggregateid', 'payload']
/** The table $1, or its partitions. */
export const leavesSql = `pg_class c WHERE relkind = 'r'
  AND (c.oid = $1::oid OR c.oid IN (SELECT relid FROM pg_partition_tree($1::oid)))`
const keyIndexSql = `indimmediate AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END`

export function topicNameOf(text: string): string {
  return text.replace(/[^\w.-]/g, '_').slice(0, maxTopicNameLength)
}

export function prefixOf({ settings, name }: Task): string {
  return settings['topic.prefix'] || name
}

export function topicOf(task: Task, { schema, name }: Table): string {
  return topicNameOf(`${prefixOf(task)}.${schema}.${name}`)
}

/** An outbox gets none, because it would hide the events that were inserted and deleted before it. */
export function getsSnapshot({ settings }: Task, table: Table): boolean {
  return !table.isOutbox && settings['snapshot.mode'] === 'initial'
}

export async function findTables(database: Database, { settings }: Task): Promise<Table[]> {
  const tables: Table[] = []
  for (const key of ['tables', 'outbox.table']) {
    for (const given of itemsOf(settings[key]!)) {
      const [table] = await select<Omit<Table, 'isOutbox'>>(
        database,
        `SELECT c.oid AS id, nspname AS schema, relname AS name, format('%I.%I', nspname, relname) AS "sqlName",
           relkind = 'p' AS "isPartitioned"
         FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
         WHERE c.oid = to_regclass($1) AND relkind IN ('r', 'p')`,
        given,
      ).catch((error: Error & { code?: string }) => {
        if (!error.code?.startsWith('426')) throw error
        throw failure(`${given} is not the name of a table`, 'Write it as in SQL, such as public."Order Items".')
      })
      // This is transient, because the application may create its tables after the worker has started.
      if (table === undefined)
        throw new Error(`there is no table ${given}. Create it, or correct ${key}; capitals need double quotes.`)
      tables.push({ ...table, isOutbox: key === 'outbox.table' })
    }
  }
  return tables
}

export async function checkTables(database: Database, task: Task, tables: readonly Table[]): Promise<void> {
  const topics = new Map<string, Table>()
  for (const table of tables) {
    const topic = collisionKeyOf(topicOf(task, table))
    const other = topics.get(topic)
    if (other !== undefined) {
      throw failure(
        `${other.sqlName} and ${table.sqlName} would share the topic ${topicOf(task, table)}`,
        'Name each table once, or give one a connector of its own.',
      )
    }
    topics.set(topic, table)
    const [keyless] = await select<{ name: string }>(
      database,
      `SELECT c.oid::regclass::text AS name FROM ${leavesSql} AND relreplident <> 'f'
       AND (relreplident = 'n' OR NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND ${keyIndexSql}))`,
      table.id,
    )
    if (keyless !== undefined) {
      throw failure(
        `${keyless.name} has no replica identity, so PostgreSQL would refuse your updates once it is published`,
        `Add a primary key, or run ALTER TABLE ${keyless.name} REPLICA IDENTITY FULL.`,
      )
    }
    if (table.isOutbox) checkOutbox(table, await columnsOf(database, table.id))
  }
}

export function checkOutbox({ sqlName }: Table, columns: readonly Column[]): void {
  const missing = outboxColumns.find((wanted) => !columns.some(({ name }) => name === wanted))
  if (missing !== undefined)
    throw failure(`the outbox ${sqlName} has no column ${missing}`, `It needs ${outboxColumns.join(', ')}.`)
}

/** Leaves out generated columns, as replication does. */
export function columnsOf(database: Database, tableId: number): Promise<Column[]> {
  return select(
    database,
    `SELECT attname AS name, atttypid AS "typeId", atttypmod AS modifier, true AS "isIdentity"
     FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped AND attgenerated = '' ORDER BY attnum`,
    tableId,
  )
}

export async function keyOf(database: Database, tableId: number): Promise<string[]> {
  const rows = await select<{ name: string }>(
    database,
    `SELECT attname AS name
     FROM pg_class c JOIN pg_index ON indrelid = c.oid, unnest(indkey) WITH ORDINALITY k(number, place), pg_attribute
     WHERE c.oid = $1 AND ${keyIndexSql} AND attrelid = c.oid AND attnum = number AND place <= indnkeyatts
     ORDER BY place`,
    tableId,
  )
  return rows.map(({ name }) => name)
}

/** Resolves domains and arrays. Enums, composites and types that were dropped count as text. */
export async function typeOf(database: Database, typeId: number, modifier: number): Promise<ColumnType> {
  const [type] = await select<{ name: string; base: number; modifier: number; element: number; isList: boolean }>(
    database,
    `SELECT typname AS name, typbasetype AS base, typtypmod AS modifier, typelem AS element,
       typoutput = 'array_out'::regproc AND typdelim = ',' AS "isList"
     FROM pg_type WHERE oid = $1 AND typtype IN ('b', 'd')`,
    typeId,
  )
  if (type === undefined) return { name: 'text', modifier }
  if (type.base !== 0) return typeOf(database, type.base, type.modifier)
  return {
    name: type.name,
    modifier,
    element: type.isList ? await typeOf(database, type.element, modifier) : undefined,
  }
}
