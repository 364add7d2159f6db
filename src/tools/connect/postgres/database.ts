/**
 * Connections to PostgreSQL, which print values in the same form whatever the server's defaults are.
 * Runs on: main. Touches: the database.
 */
import { createHash } from 'node:crypto'
import type { Client, ClientConfig } from 'pg'
import { isTransient, reasonOf, type Task } from '../connector.js'

export interface Database extends Client {
  /** The decimals of the database's own currency, which the session's settings hide. */
  moneyScale: number
}

const sessionSettings = Object.entries({
  DateStyle: 'ISO',
  TimeZone: 'UTC',
  IntervalStyle: 'iso_8601',
  bytea_output: 'hex',
  extra_float_digits: '3',
  lc_monetary: 'C',
  statement_timeout: '0',
  lock_timeout: '0',
  transaction_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  idle_session_timeout: '0',
  standard_conforming_strings: 'on',
  default_transaction_read_only: 'off',
  jit: 'off',
  wal_sender_timeout: '60s',
  synchronize_seqscans: 'off',
  // A policy then fails the snapshot, instead of hiding rows from it.
  row_security: 'off',
})
  .map(([name, value]) => `('${name}', '${value}')`)
  .join()

/** Older servers lack some of the settings. SQL_ASCII holds any bytes, so a conversion to UTF-8 could fail for good. */
const sessionSql = `SELECT set_config(name, value, false) FROM (VALUES ${sessionSettings}) wanted(name, value)
  WHERE current_setting(name, true) IS NOT NULL
  UNION ALL SELECT set_config('client_encoding', 'SQL_ASCII', false)
    WHERE current_setting('server_encoding') = 'SQL_ASCII'`

/** Other parameters are refused, because they could name another host than the allowed one, or a file. */
export function checkDatabaseUrl(value: string): string | undefined {
  const form = 'postgres://USER:PASSWORD@HOST:PORT/DATABASE, with special characters percent-encoded'
  try {
    const url = new URL(value)
    const { host, user, database } = addressOf(url)
    if (!/^postgres(ql)?:$/.test(url.protocol) || !host || !user || !database || url.hash) return form
    // A part of the password would count as the host, which errors name.
    if (url.pathname.includes('@')) return form
    return /^(\?sslmode=(disable|require|verify-full|no-verify))?$/.test(url.search)
      ? undefined
      : 'no parameter but sslmode, with disable, require, verify-full or no-verify'
  } catch {
    return form
  }
}

function addressOf(url: URL): ClientConfig {
  const password = decodeURIComponent(url.password)
  return {
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: Number(url.port || 5432),
    user: decodeURIComponent(url.username),
    // With a function, the driver doesn't fall back on the worker's PGPASSWORD or .pgpass.
    password: () => password,
    database: decodeURIComponent(url.pathname.slice(1)),
  }
}

export function shortHashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 12)
}

/** The server that the first connection of each pinned task has reached. */
const pins = new WeakMap<Task, string | undefined>()

/**
 * Makes all connections of `task` reach one run of one server, or fail. After a failover, a new connection would
 * otherwise skip the checks that were made on the first, which may not have noticed anything yet.
 */
export function pinToOneServer(task: Task): void {
  pins.set(task, undefined)
}

async function checkPin(database: Database, task: Task): Promise<void> {
  if (!pins.has(task)) return
  const sql = 'SELECT pg_postmaster_start_time()::text || pg_is_in_recovery() AS stamp'
  const { stamp } = (await select<{ stamp: string }>(database, sql))[0]!
  if ((pins.get(task) ?? stamp) !== stamp)
    throw new Error('PostgreSQL has restarted, or another server has its address')
  pins.set(task, stamp)
}

export function withDatabase<Result>(task: Task, act: (database: Database) => Promise<Result>): Promise<Result> {
  return withConnection(task, {}, act)
}

export function withReplication<Result>(task: Task, act: (database: Database) => Promise<Result>): Promise<Result> {
  return withConnection(task, { replication: 'database' }, act)
}

/** The task's signal closes the connection, which rejects the query in progress. */
async function withConnection<Result>(
  task: Task,
  mode: object,
  act: (database: Database) => Promise<Result>,
): Promise<Result> {
  const { name, store, settings, signal } = task
  const { default: pg } = await import('pg')
  signal.throwIfAborted()
  const url = new URL(settings['database.url']!)
  const address = addressOf(url)
  const ca = settings['database.ca'] || undefined
  const sslMode = url.searchParams.get('sslmode') ?? (ca === undefined ? 'disable' : 'verify-full')
  const client = new pg.Client({
    ...address,
    ...mode,
    ssl: sslMode !== 'disable' && { ca, host: address.host, rejectUnauthorized: sslMode !== 'no-verify' },
    // It identifies the connections of this connector's earlier owners.
    application_name: `streambus ${shortHashOf(store.client.clusterId + store.idOf(name))} ${name}`.slice(0, 63),
    connectionTimeoutMillis: 10_000,
    keepAlive: true,
    keepAliveInitialDelayMillis: 30_000,
  })
  const database: Database = Object.assign(client, { moneyScale: 2 })
  // The current or the next query rejects as well.
  database.on('error', () => {})
  const destroy = (): void => void database.connection.stream.destroy()
  signal.addEventListener('abort', destroy)
  try {
    await database.connect().catch(explainUnreachable)
    Object.assign(database, (await select(database, 'SELECT scale(0::money::numeric) AS "moneyScale"'))[0])
    await database.query(sessionSql)
    await checkPin(database, task)
    return await act(database)
  } catch (error) {
    throw isCatalogRace(error) ? new Error(`${error.message}, perhaps because a table was altered meanwhile`) : error
  } finally {
    signal.removeEventListener('abort', destroy)
    void database.end()
    // A server that hangs would never close its side.
    setTimeout(destroy, 1000).unref()
  }
}

/** An error of the server has a severity, and speaks for itself. Those of the network don't name PostgreSQL. */
function explainUnreachable(error: unknown): never {
  if (!isTransient(error) || (error instanceof Error && 'severity' in error)) throw error
  throw new Error(`can't connect to PostgreSQL: ${reasonOf(error)}`)
}

export async function select<Row extends object>(
  database: Database,
  text: string,
  ...values: unknown[]
): Promise<Row[]> {
  return (await database.query<Row>(text, values)).rows
}

/** PostgreSQL looks names up in its current catalog, where DDL may have changed what a snapshot still shows. */
export function isCatalogRace(error: unknown): error is Error {
  return error instanceof Error && 'code' in error && /^(42703|42704|42P01|3F000|XX000)$/.test(String(error.code))
}
