/**
 * Reads what the catalog says about tables: everything that decides whether their changes arrive, and in which form.
 * Runs on: main. Touches: the database's catalog.
 *
 * A stamp is made of ids of catalog rows and of the transactions that wrote them. It differs after a change, even if a
 * second change has undone the first.
 */
import type { Task } from '../connector.js'
import { keySql, typeOf } from './catalog.js'
import { type Database, select } from './database.js'
import { publicationOf } from './slot.js'
import { type ColumnType, encodingOf, formOf } from './values.js'

/** How a table's rows appear in records. */
export interface Layout {
  readonly key: readonly string[]
  readonly columns: readonly { readonly name: string; readonly form: string }[]
}

/** A table, or one of its partitions. */
export interface Storage {
  readonly id: number
  readonly sqlName: string
  readonly kind: 'r' | 'p' | 'f'
  readonly isLogged: boolean
  /** Default, index, full or nothing. */
  readonly identity: 'd' | 'i' | 'f' | 'n'
  readonly key: readonly string[]
  readonly generated: readonly string[]
  /** See ShapeColumn. */
  readonly hasMissing: boolean
  /** It differs after TRUNCATE, and after any rewrite. */
  readonly file: number
  /** The stamp of its way up to the followed table. */
  readonly link: string
  /** The transaction that created it. */
  readonly birth: string
}

export interface ShapeColumn {
  readonly number: number
  readonly name: string
  readonly type: ColumnType
  readonly form: string
  /** Records have it. */
  readonly isSent: boolean
  /** Rows from before it was added have a default that they never stored. */
  readonly hasMissing: boolean
  readonly stamp: string
}

export interface Shape extends Storage, Layout {
  readonly version: 1
  readonly columns: readonly ShapeColumn[]
  /** The highest number of a column, dropped or not. */
  readonly columnCount: number
  /** Columns that older records may have. */
  readonly formerNames: readonly string[]
  readonly hasDeferredKey: boolean
  readonly keyStamp: number | null
  readonly partitions: readonly Storage[]
  /** The stamp of its place in the publication. Null if it isn't published under its own name. */
  readonly published: string | null
  /** The publication lists it, so it stays there whatever else changes. */
  readonly isListed: boolean
  readonly isPublishedFromBirth: boolean
  readonly rowFilter: string | null
  readonly publication: Publication
  /** Transactions with a lower id had ended when this was read. */
  readonly horizon: string
  readonly readMs: number
}

export interface Publication {
  readonly name: string
  readonly major: number
  /** Null if it doesn't exist. The rest then describes the one that the connector would create. */
  readonly stamp: string | null
  readonly operations: readonly string[]
  readonly sendsGenerated: boolean
  /** A partition's changes come under its root's name. */
  readonly isViaRoot: boolean
}

interface ColumnRow extends Omit<ShapeColumn, 'type' | 'form' | 'isSent'> {
  readonly typeId: number
  readonly modifier: number
  readonly generated: '' | 's' | 'v'
}

type Row = Omit<Shape, 'columns'> & { readonly columns: readonly ColumnRow[] | null; readonly list: number[] | null }

const storageSql = `c.oid::int8 AS id, c.relkind AS kind, c.relpersistence = 'p' AS "isLogged", c.relreplident
  AS identity,
  format('%s.%I', c.relnamespace::regnamespace, c.relname) AS "sqlName", ${keySql} AS key, c.relfilenode::int8 AS file,
  ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = c.oid AND attgenerated <> '' ORDER BY attnum)
    AS generated,
  EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND atthasmissing AND NOT attisdropped) AS "hasMissing",
  (SELECT xmin FROM pg_attribute WHERE attrelid = c.oid AND attnum = -1) AS birth`

function shapesSql(major: number): string {
  const schemaSql = `(SELECT n.oid || '/' || d.xmin FROM pg_publication_namespace n, pg_depend d
    WHERE pnpubid = p.oid AND pnnspid = c.relnamespace AND objid = c.oid AND classid = c.tableoid
      AND refobjid = pnnspid)`
  return `WITH RECURSIVE tree(root, id, link) AS (
      SELECT oid, oid, '' FROM pg_class WHERE oid = ANY ($1) AND relkind = 'p'
      UNION ALL SELECT root, inhrelid, link || '/' || i.xmin FROM tree JOIN pg_inherits i ON inhparent = id),
    shown AS MATERIALIZED (SELECT * FROM pg_publication_tables WHERE pubname = $2)
  SELECT to_json(shape) AS row FROM (SELECT ${storageSql},
    coalesce((SELECT string_agg(xmin::text, '/' ORDER BY inhseqno) FROM pg_inherits
      WHERE inhrelid = c.oid), '') AS link,
    (SELECT json_agg(json_build_object('number', attnum, 'name', attname, 'typeId', atttypid::int8,
       'modifier', atttypmod, 'generated', attgenerated, 'stamp', xmin, 'hasMissing', atthasmissing
         OR c.relkind = 'p' AND attname = ANY (ARRAY(SELECT attname FROM tree JOIN pg_attribute ON attrelid = id
           WHERE root = c.oid AND atthasmissing))) ORDER BY attnum)
     FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) AS columns,
    c.relnatts AS "columnCount",
    EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND NOT indimmediate) AS "hasDeferredKey",
    (SELECT oid::int8 FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p') AS "keyStamp",
    ARRAY(SELECT to_json(part) FROM (SELECT ${storageSql.replaceAll(/\bc\./g, 'l.')}, link
      FROM tree JOIN pg_class l ON l.oid = id WHERE root = c.oid AND l.relkind <> 'p' ORDER BY id) part) AS partitions,
    CASE WHEN s.pubname IS NOT NULL THEN concat_ws('/', r.oid, ${major < 15 ? 'NULL' : schemaSql}) END AS published,
    r.oid IS NOT NULL AS "isListed", to_json(s) -> 'rowfilter' AS "rowFilter", to_json(r) -> 'prattrs' AS list,
    coalesce(p.puballtables OR r.xmin = (SELECT xmin FROM pg_attribute WHERE attrelid = c.oid AND attnum = -1), false)
      AS "isPublishedFromBirth",
    pg_snapshot_xmin(pg_current_snapshot())::xid AS horizon
  FROM pg_class c JOIN pg_namespace cn ON cn.oid = c.relnamespace
    LEFT JOIN pg_publication p ON p.pubname = $2
    LEFT JOIN pg_publication_rel r ON prpubid = p.oid AND prrelid = c.oid
    LEFT JOIN shown s ON s.schemaname = cn.nspname AND s.tablename = c.relname
  WHERE c.oid = ANY ($1)) shape`
}

export async function readPublication(database: Database, task: Task): Promise<Publication> {
  const name = publicationOf(task)
  const [found] = await select<{ major: number; stamp: string | null; row: Record<string, unknown> | null }>(
    database,
    `SELECT current_setting('server_version_num')::int / 10000 AS major, p.oid || '/' || p.xmin AS stamp,
       to_json(p) AS row FROM (SELECT) one LEFT JOIN pg_publication p ON pubname = $1`,
    name,
  )
  const { major, stamp, row } = found!
  const operations = ['insert', 'update', 'delete', 'truncate'].filter((one) => stamp === null || row?.[`pub${one}`])
  const sendsGenerated = stamp === null ? major >= 18 : row?.['pubgencols'] === 's'
  return { name, major, stamp, operations, sendsGenerated, isViaRoot: stamp === null || row?.['pubviaroot'] === true }
}

/** Leaves out tables that are gone. Call it within a transaction that has one snapshot. */
export async function readShapes(database: Database, task: Task, ids: readonly number[]): Promise<Map<number, Shape>> {
  const readMs = Date.now()
  const publication = await readPublication(database, task)
  const types = new Map<string, ColumnType>()
  const shapes = new Map<number, Shape>()
  for (const { row } of await select<{ row: Row }>(database, shapesSql(publication.major), ids, publication.name)) {
    const { list, ...rest } = row
    const columns: ShapeColumn[] = []
    for (const { typeId, modifier, generated, ...column } of row.columns ?? []) {
      const type = types.get(`${typeId}/${modifier}`) ?? (await typeOf(database, typeId, modifier))!
      types.set(`${typeId}/${modifier}`, type)
      const isSent =
        list?.map(Number).includes(column.number) ??
        (generated === '' || (generated === 's' && publication.sendsGenerated))
      columns.push({ ...column, type, form: formOf(type, encodingOf(task.settings, database)), isSent })
    }
    shapes.set(row.id, { ...rest, version: 1, columns, formerNames: [], publication, readMs })
  }
  return shapes
}

export function sentColumnsOf({ columns }: Shape): ShapeColumn[] {
  return columns.filter(({ isSent }) => isSent)
}

/** The tables that hold the rows. */
export function leavesOf(shape: Shape): readonly Storage[] {
  return shape.kind === 'p' ? shape.partitions : [shape]
}
