/**
 * Looks up tables, keys and types. Users' names go in as parameters, and PostgreSQL itself quotes what comes back.
 * Runs on: main. Touches: the database's catalog.
 */
import { maxTopicNameLength } from '#core/cluster/metadata/topic-name.js'
import { failure, type Task } from '../connector.js'
import { type Database, select } from './database.js'
import type { ColumnType } from './values.js'

export interface Table {
  readonly id: number
  readonly schema: string
  readonly name: string
  /** With its schema, and quoted for SQL. */
  readonly sqlName: string
}

/** PostgreSQL's own objects have lower ids, and never change. */
const firstUserId = 16_384
const builtInTypes = new Map<string, ColumnType>()
const namesSql = `c.oid AS id, nspname AS schema, relname AS name, format('%I.%I', nspname, relname) AS "sqlName"`

/** The columns that identify a row of the table `c`: its replica identity's index, or else its primary key. */
export const keySql = `ARRAY(SELECT attname::text
  FROM pg_index, unnest(indkey) WITH ORDINALITY k(number, place), pg_attribute
  WHERE indrelid = c.oid AND indimmediate AND indisvalid AND attrelid = c.oid AND attnum = number
    AND place <= indnkeyatts AND CASE c.relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END
  ORDER BY place)`

export function topicNameOf(text: string): string {
  return text.replace(/[^\w.-]/g, '_').slice(0, maxTopicNameLength)
}

export function prefixOf({ settings, name }: Task): string {
  return settings['topic.prefix'] || name
}

export function topicOf(task: Task, { schema, name }: Table): string {
  return topicNameOf(`${prefixOf(task)}.${schema}.${name}`)
}

export async function findTable(database: Database, given: string): Promise<Table | undefined> {
  const [table] = await select<Table>(
    database,
    `SELECT ${namesSql} FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
     WHERE c.oid = to_regclass($1) AND relkind IN ('r', 'p')`,
    given,
  ).catch((error: Error & { code?: string }) => {
    if (!error.code?.startsWith('426')) throw error
    throw failure(`${given} is not the name of a table`, 'Write it as in SQL, such as public."Order Items".')
  })
  return table
}

/** The tables that inherit from these, at any depth, unless by way of another of them. Partitions don't count. */
export function findChildren(database: Database, ids: readonly number[]): Promise<(Table & { parentId: number })[]> {
  return select(
    database,
    `WITH RECURSIVE tree(root, id) AS (
       SELECT id, id FROM unnest($1::oid[]) id
       UNION SELECT root, inhrelid FROM tree JOIN pg_inherits ON inhparent = id JOIN pg_class c ON c.oid = inhrelid
       WHERE NOT relispartition AND relpersistence <> 't' AND inhrelid <> ALL ($1))
     SELECT ${namesSql}, root AS "parentId"
     FROM tree JOIN pg_class c ON c.oid = id JOIN pg_namespace n ON n.oid = relnamespace WHERE id <> root
       ORDER BY 1, 5`,
    ids,
  )
}

export async function keyOf(database: Database, tableId: number): Promise<string[]> {
  const sql = `SELECT ${keySql} AS key FROM pg_class c WHERE c.oid = $1`
  return (await select<{ key: string[] }>(database, sql, tableId))[0]?.key ?? []
}

/** Resolves domains and arrays. Enums and composites count as text. Undefined if the type was dropped. */
export async function typeOf(database: Database, typeId: number, modifier: number): Promise<ColumnType | undefined> {
  const known = builtInTypes.get(`${typeId}/${modifier}`)
  if (known !== undefined) return known
  const [row] = await select<{ name: string; base: number; modifier: number; element: number; members: string[] }>(
    database,
    `SELECT CASE WHEN typtype = 'b' THEN typname ELSE 'text' END AS name, typbasetype AS base, typtypmod AS modifier,
       CASE WHEN typoutput = 'array_out'::regproc AND typdelim = ',' THEN typelem ELSE 0 END AS element,
       ARRAY(SELECT enumlabel::text FROM pg_enum WHERE enumtypid = t.oid ORDER BY oid) ||
         ARRAY(SELECT array_agg(attnum ORDER BY attnum)::text FROM pg_attribute
           WHERE attrelid = typrelid AND attnum > 0 AND NOT attisdropped GROUP BY attrelid) AS members
     FROM pg_type t WHERE oid = $1`,
    typeId,
  )
  if (row === undefined) return undefined
  if (row.base !== 0) return typeOf(database, row.base, row.modifier)
  const element = row.element === 0 ? undefined : await typeOf(database, row.element, modifier)
  const type = { name: row.name, modifier, element, members: element?.members ?? row.members }
  if (typeId < firstUserId) builtInTypes.set(`${typeId}/${modifier}`, type)
  return type
}
