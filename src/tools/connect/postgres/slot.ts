/**
 * Creates, checks and drops a connector's replication slot and publication.
 * Runs on: main. Touches: those two.
 */
import { failure, type Task } from '../connector.js'
import type { Table } from './catalog.js'
import { type Database, select, shortHashOf } from './database.js'
import { lsnOf } from './pgoutput.js'
import type { Position } from './position.js'

interface Slot {
  readonly lsn: string | null
  readonly isLost: boolean
  readonly isSuitable: boolean
  readonly readerPid: number | null
  readonly retainedBytes: number | null
}

interface Server {
  readonly source: string
  readonly version: number
  readonly walLevel: string
  readonly keepSize: string
  readonly lsn: string
}

const startOver =
  'Changes may be missing. To start over with a snapshot, delete the connector or its offsets. ' +
  'Readers then get every row again.'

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
       plugin = 'pgoutput' AND database = current_database() AS "isSuitable",
       (pg_current_wal_lsn() - restart_lsn)::float8 AS "retainedBytes"
     FROM pg_replication_slots WHERE slot_name = $1`,
    name,
  )
  return slot
}

async function serverOf(database: Database): Promise<Server> {
  const [server] = await select<Server>(
    database,
    `SELECT system_identifier || '/' || current_database() AS source, pg_current_wal_lsn() AS lsn,
       current_setting('server_version_num')::int / 10000 AS version, current_setting('wal_level') AS "walLevel",
       current_setting('max_slot_wal_keep_size', true) AS "keepSize"
     FROM pg_control_system()`,
  )
  return server!
}

/** An earlier owner that hangs is fenced at the broker, but it still holds the slot. */
async function endEarlierReader(database: Database, slot: string): Promise<void> {
  await select(
    database,
    `SELECT pg_terminate_backend(pid, 5000) FROM pg_replication_slots JOIN pg_stat_activity ON pid = active_pid
     WHERE slot_name = $1 AND application_name = current_setting('application_name') AND usename = current_user`,
    slot,
  )
}

/** Returns the position to continue from. Throws if the slot can't deliver everything after `stored`. */
export async function prepareSlot(
  database: Database,
  task: Task,
  tables: readonly Table[],
  stored: Position | undefined,
): Promise<Position> {
  const name = slotNameOf(task)
  const server = await serverOf(database)
  if (server.version < 14) throw failure(`PostgreSQL has version ${server.version}`, 'Use 14 or later.')
  if (server.walLevel !== 'logical')
    throw failure(
      `wal_level is ${server.walLevel}`,
      'Run ALTER SYSTEM SET wal_level = logical, and restart PostgreSQL. Then restart the connector.',
    )
  await endEarlierReader(database, name)
  const slot = await findSlot(database, name)
  if (stored !== undefined) checkContinuity(stored, server, name, slot)
  if (slot !== undefined && (!slot.isSuitable || slot.isLost))
    throw failure(`the slot ${name} exists, and can't be used for this database`, 'Drop it, or set slot.name.')
  if (slot?.readerPid) {
    const what = `process ${slot.readerPid} of PostgreSQL is reading the slot ${name}`
    // With a position, the slot is ours, and its last reader may still be ending.
    throw stored === undefined ? failure(what, 'Stop the program that it serves, or set slot.name.') : new Error(what)
  }
  // The publication must be older than the slot, which looks it up as of each change.
  await publish(database, publicationOf(task), tables, stored)
  if (server.keepSize === '-1')
    task.log("warning: set max_slot_wal_keep_size in PostgreSQL, or its disk can fill while this connector doesn't run")
  if (stored !== undefined) return stored
  if (slot === undefined) {
    task.log(`creating the slot ${name}, which waits for open transactions`)
    await select(database, `SELECT pg_create_logical_replication_slot($1, 'pgoutput')`, name)
  } else {
    task.log(`warning: the slot ${name} exists already, and this connector takes it over`)
  }
  return {
    version: 1,
    source: server.source,
    slot: name,
    lsn: (await findSlot(database, name))!.lsn!,
    changes: 0,
    tables: [],
  }
}

function checkContinuity(stored: Position, server: Server, name: string, slot: Slot | undefined): void {
  if (stored.source !== server.source || stored.slot !== name) {
    throw failure(
      `the position belongs to the slot ${stored.slot} of ${stored.source}, not to ${name} of ${server.source}`,
      'Restore database.url and slot.name, or delete the connector.',
    )
  }
  if (!slot?.lsn) throw failure(`the slot ${name} is gone`, startOver)
  if (slot.isLost) throw failure(`the slot ${name} has exceeded max_slot_wal_keep_size`, startOver)
  // Only stored positions are ever confirmed, so another program has moved or recreated such a slot.
  if (lsnOf(slot.lsn) > lsnOf(stored.lsn))
    throw failure(`the slot ${name} is at ${slot.lsn}, past the stored position ${stored.lsn}`, startOver)
  if (lsnOf(server.lsn) < lsnOf(stored.lsn))
    throw failure(`the database's log ends at ${server.lsn}, before the stored position ${stored.lsn}`, startOver)
}

export async function unpublished(database: Database, publication: string, tables: readonly Table[]): Promise<Table[]> {
  const sql = `SELECT format('%I.%I', schemaname, tablename) AS name FROM pg_publication_tables WHERE pubname = $1`
  const published = new Set((await select<{ name: string }>(database, sql, publication)).map(({ name }) => name))
  return tables.filter(({ sqlName }) => !published.has(sqlName))
}

async function publish(
  database: Database,
  name: string,
  tables: readonly Table[],
  stored: Position | undefined,
): Promise<void> {
  const quoted = database.escapeIdentifier(name)
  const [found] = await select<object>(database, 'SELECT FROM pg_publication WHERE pubname = $1', name)
  if (found === undefined && stored !== undefined) throw failure(`the publication ${name} is gone`, startOver)
  // After an error, the connection closes and nothing of this remains.
  await database.query('BEGIN')
  if (found === undefined) await database.query(`CREATE PUBLICATION ${quoted} WITH (publish_via_partition_root)`)
  for (const { id, sqlName } of await unpublished(database, name, tables)) {
    if (stored?.tables.some((table) => table.id === id))
      throw failure(`${sqlName} has left the publication ${name}`, startOver)
    await database.query(`ALTER PUBLICATION ${quoted} ADD TABLE ONLY ${sqlName}`)
  }
  const [hidden] = await unpublished(database, name, tables)
  if (hidden !== undefined) {
    throw failure(
      `the publication ${name} reports ${hidden.sqlName} under another name`,
      'Name a partitioned table without its partitions, and set publish_via_partition_root.',
    )
  }
  await database.query('COMMIT')
}

export async function dropSlot(database: Database, task: Task, stored: Position | undefined): Promise<void> {
  const name = stored?.slot ?? slotNameOf(task)
  if (stored !== undefined && stored.source !== (await serverOf(database)).source) {
    throw failure(`the slot ${name} is in another database, ${stored.source}`, 'Restore database.url.')
  }
  await endEarlierReader(database, name)
  const exists = (await findSlot(database, name)) !== undefined
  if (stored === undefined) {
    if (exists)
      task.log(`warning: the slot ${name} stays, because this connector never read it; drop it if nothing else does`)
    return
  }
  if (exists) await select(database, 'SELECT pg_drop_replication_slot($1)', name)
  if (!task.settings['publication.name'])
    await database.query(`DROP PUBLICATION IF EXISTS ${database.escapeIdentifier(name)}`)
}
