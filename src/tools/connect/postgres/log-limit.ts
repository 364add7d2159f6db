/**
 * Sees to it that PostgreSQL has a limit for the log that it keeps for slots. Nothing else protects its disk while no
 * worker runs.
 * Runs on: main. Touches: the server's setting max_slot_wal_keep_size.
 */
import { failure, isTransient, reasonOf, type Task } from '../connector.js'
import { type Database, select } from './database.js'
import { slotNameOf } from './slot.js'

export interface MissingLimit {
  /** In PostgreSQL's notation. */
  readonly size: string
  /** Why the connector must not set it. */
  readonly obstacle: string | undefined
}

/** A server's max_wal_size is the only hint at the size of its disk. */
const walSizeFactor = 10

/** Undefined if somebody has chosen a value, be it -1 for none. */
export async function findMissingLimit(database: Database, task: Task): Promise<MissingLimit | undefined> {
  const [row] = await select<{ sizeMiB: number; isSuperuser: boolean; slot: string | null }>(
    database,
    `SELECT size AS "sizeMiB", current_setting('is_superuser')::bool AS "isSuperuser",
       (SELECT min(slot_name::text) FROM pg_replication_slots
        WHERE slot_name <> $1 OR pg_current_wal_lsn() - restart_lsn > size * 2 ^ 19) AS slot
     FROM (SELECT ${walSizeFactor} * setting::int AS size FROM pg_settings WHERE name = 'max_wal_size') wal, pg_settings
     WHERE name = 'max_slot_wal_keep_size' AND source = 'default'`,
    slotNameOf(task),
  )
  if (row === undefined) return undefined
  const obstacles = [
    (task.settings['outbox.table'] || task.settings['outbox.messages']) && "an outbox's events beyond it are lost",
    row.slot !== null && `the slot ${row.slot} could be lost by it`,
    !row.isSuperuser && 'only a superuser can set it',
  ]
  return { size: `${row.sizeMiB}MB`, obstacle: obstacles.find((one): one is string => Boolean(one)) }
}

export function missingLimitError({ size, obstacle }: MissingLimit): Error {
  return failure(
    "max_slot_wal_keep_size isn't set, so PostgreSQL's disk could fill while the connector doesn't run. " +
      `The limit is left to you, because ${obstacle}`,
    `Choose a size that fits the disk, or -1 for no limit. Run ALTER SYSTEM SET max_slot_wal_keep_size = '${size}', ` +
      'and SELECT pg_reload_conf(). Then restart the connector.',
  )
}

/** Returns what is still missing. */
export async function setLimit(database: Database, task: Task, limit: MissingLimit): Promise<MissingLimit | undefined> {
  if (limit.obstacle !== undefined) return limit
  try {
    await database.query(`ALTER SYSTEM SET max_slot_wal_keep_size = '${limit.size}'`)
    await database.query('SELECT pg_reload_conf()')
  } catch (error) {
    if (isTransient(error)) throw error
    return { ...limit, obstacle: `PostgreSQL says "${reasonOf(error)}"` }
  }
  task.log(`set max_slot_wal_keep_size to ${limit.size} in PostgreSQL; lower it if its disk has less room`)
  return undefined
}
