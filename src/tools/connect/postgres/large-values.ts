/**
 * Reads from the table the large values that PostgreSQL has left out of an update, for lack of REPLICA IDENTITY FULL.
 * Runs on: main. Touches: one row of that table.
 *
 * A later change may have replaced such a value meanwhile. That change is still to come, so the topic ends up right.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { isTransient, reasonOf } from '../connector.js'
import { type Database, select } from './database.js'
import type { Relation, Row } from './pgoutput.js'
import type { Shape } from './shape.js'
import { visibilityOf } from './table-rows.js'

export interface Update {
  readonly shape: Shape | undefined
  readonly relation: Relation
  readonly key: readonly string[]
  readonly row: Row
  readonly transactionId: number
}

/** There is no row if a later change has deleted it, or changed its key. */
export type Reread = { readonly row: Row | undefined } | { readonly problem: string }

interface Answer {
  readonly snapshot: string
  readonly texts: (string | null)[] | null
  readonly typeIds: string | null
}

/** No record can be larger. */
const maxLength = 64 << 20
const pollMs = 20

export async function reread(database: Database, update: Update, signal: AbortSignal): Promise<Reread> {
  const { shape, relation, key, row, transactionId } = update
  const keyTexts = key.map((name) => row[relation.columns.findIndex((column) => column.name === name)])
  if (shape === undefined || key.length === 0 || keyTexts.includes(undefined)) return { problem: 'its key is unknown' }
  const missing = relation.columns.filter((_, index) => row[index] === undefined)
  const names = missing.map(({ name }) => database.escapeIdentifier(name))
  const texts = names.map(
    (name) => `CASE WHEN num_nulls(${name}) = 0 THEN left(format('%s', ${name}), ${maxLength}) END`,
  )
  const sql = `SELECT pg_current_snapshot()::text AS snapshot, found.* FROM (SELECT) one LEFT JOIN (
    SELECT ARRAY[${texts}] AS texts, concat_ws(',', ${names.map((name) => `pg_typeof(${name})::oid`)}) AS "typeIds"
    FROM ${shape.kind === 'p' ? '' : 'ONLY'} ${shape.sqlName}
    WHERE ${key.map((name, index) => `${database.escapeIdentifier(name)} = $${index + 1}`).join(' AND ')} LIMIT 1
    ) found ON true`
  try {
    for (; ; await delay(pollMs, undefined, { signal })) {
      const { snapshot, texts, typeIds } = (await select<Answer>(database, sql, ...keyTexts))[0]!
      // A commit is in the log before others see it, and for long if it waits for a synchronous standby.
      if (!visibilityOf(snapshot)(transactionId)) continue
      if (texts === null) return { row: undefined }
      if (typeIds !== missing.map(({ typeId }) => typeId).join()) return { problem: 'their type has changed' }
      if (texts.some((text) => text !== null && text.length >= maxLength)) return { problem: 'they are too large' }
      return { row: row.map((text) => (text === undefined ? texts.shift() : text)) }
    }
  } catch (error) {
    if (!(error instanceof Error && 'severity' in error) || isTransient(error)) throw error
    return { problem: reasonOf(error) }
  }
}

/** Whether any row of the table has a value that is stored out of line, or had one since the last vacuum. */
export async function hasLargeValues(database: Database, ids: readonly number[]): Promise<boolean> {
  const sql = 'SELECT FROM pg_class WHERE oid = ANY ($1) AND pg_relation_size(nullif(reltoastrelid, 0)) > 0 LIMIT 1'
  return (await select(database, sql, ids)).length > 0
}
