/**
 * Finds, creates and drops a connector's replication slot.
 * Runs on: main. Touches: that slot; when the connector is deleted, also its publication.
 */
import { failure, type Task } from '../connector.js'
import { type Database, select, shortHashOf } from './database.js'
import type { Position } from './position.js'

export interface Slot {
  readonly lsn: string | null
  readonly isLost: boolean
  readonly isSuitable: boolean
  /** Standbys of version 17 and later keep a copy of it. */
  readonly isFailover: boolean
  readonly readerPid: number | null
  readonly retainedBytes: number | null
}

export interface Server {
  readonly source: string
  readonly major: number
  readonly walLevel: string
  readonly encoding: string
  readonly lsn: string
}

function usualNameOf({ store, name }: Task): string {
  const isPlain = store.group === 'streambus-connect' && /^[a-z\d_]{1,40}$/.test(name)
  if (isPlain) return `streambus_${name}`
  return `streambus_${name.toLowerCase().replace(/\W/g, '_').slice(0, 40)}_${shortHashOf(store.idOf(name))}`
}

export function slotNameOf(task: Task): string {
  return task.settings['slot.name'] || usualNameOf(task)
}

export function publicationOf(task: Task): string {
  return task.settings['publication.name'] || slotNameOf(task)
}

export async function findSlot(database: Database, name: string): Promise<Slot | undefined> {
  const [slot] = await select<Slot>(
    database,
    `SELECT confirmed_flush_lsn AS lsn, wal_status = 'lost' AS "isLost", active_pid AS "readerPid",
       plugin = 'pgoutput' AND database = current_database() AS "isSuitable", to_json(s) -> 'failover' AS "isFailover",
       CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_lsn() - restart_lsn END::float8 AS "retainedBytes"
     FROM pg_replication_slots s WHERE slot_name = $1`,
    name,
  )
  return slot
}

/** Throws a transient error for a standby, which a cluster manager may be about to promote. */
export async function primaryOf(database: Database): Promise<Server> {
  const [server] = await select<Server>(
    database,
    `SELECT system_identifier || '/' || current_database() AS source,
       CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_lsn() END AS lsn,
       current_setting('server_version_num')::int / 10000 AS major, current_setting('wal_level') AS "walLevel",
       current_setting('server_encoding') AS encoding
     FROM pg_control_system()`,
  )
  if (server!.lsn !== null) return server!
  throw new Error('PostgreSQL is in recovery, as a standby is. Promote it, or point database.url at the primary.')
}

/** An earlier owner that hangs is fenced at the broker, but it still holds the slot. */
export async function endEarlierReader(database: Database, slot: string): Promise<void> {
  await select(
    database,
    `SELECT pg_terminate_backend(pid, 5000) FROM pg_replication_slots JOIN pg_stat_activity ON pid = active_pid
     WHERE slot_name = $1 AND application_name = current_setting('application_name') AND usename = current_user`,
    slot,
  )
}

export async function createSlot(database: Database, task: Task, { major }: Server): Promise<void> {
  task.log(`creating the slot ${slotNameOf(task)}, which waits for open transactions`)
  const failover = major >= 17 ? ', failover => true' : ''
  await select(database, `SELECT pg_create_logical_replication_slot($1, 'pgoutput'${failover})`, slotNameOf(task))
}

export async function dropSlot(database: Database, task: Task, stored: Position | undefined): Promise<void> {
  const name = stored?.slot ?? slotNameOf(task)
  const server = await primaryOf(database)
  const slot = await findSlot(database, name)
  // After an upgrade without the slot, nothing is left behind in the old server either.
  if (stored !== undefined && stored.source !== server.source && !isUpgradeOf(stored, server))
    throw failure(`the slot ${name} is in another database, ${stored.source}`, 'Restore database.url.')
  await endEarlierReader(database, name)
  if (stored === undefined) {
    if (slot !== undefined)
      task.log(`warning: the slot ${name} stays, because this connector never read it; drop it if nothing else does`)
    return
  }
  if (slot !== undefined) await select(database, 'SELECT pg_drop_replication_slot($1)', name)
  if (!task.settings['publication.name'])
    await database.query(`DROP PUBLICATION IF EXISTS ${database.escapeIdentifier(name)}`)
}

/** Whether the server can be the result of pg_upgrade, which gives it a new system identifier. */
export function isUpgradeOf({ source, major }: Position, server: Server): boolean {
  const databaseOf = (text: string): string => text.slice(text.indexOf('/'))
  return major !== undefined && server.major > major && databaseOf(source) === databaseOf(server.source)
}

/** Says why PostgreSQL sends nothing, if it waits for a standby that isn't there. It would wait without end. */
export async function standbyTroubleOf(database: Database): Promise<string | undefined> {
  const [absent] = await select<{ name: string }>(
    database,
    `SELECT name FROM regexp_split_to_table(current_setting('synchronized_standby_slots', true), '[ ,"]+') name
     WHERE name <> '' AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = lower(name) AND active)`,
  )
  return (
    absent &&
    `PostgreSQL holds changes back until a standby uses the slot ${absent.name}. ` +
      'Start that standby, or remove the slot from synchronized_standby_slots and reload.'
  )
}
