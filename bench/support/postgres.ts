/**
 * A real PostgreSQL with logical replication, in a temporary folder.
 * Runs on: main. Touches: processes, a temporary folder, loopback.
 */
import { type ChildProcess, execFileSync, type SpawnOptions } from 'node:child_process'
import { appendFileSync, chownSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import pg from 'pg'
import { freePort } from '#src/tools/bench/free-port.js'
import { end, isRunning, runTool, Said, start } from './processes.js'
import { until } from './until.js'

const debianFolder = '/usr/lib/postgresql'

export interface PostgresOptions {
  /** Without it, the system's version runs. */
  readonly major?: number | undefined
  /** Arguments of the server. */
  readonly settings?: readonly string[]
  /** Leaves max_slot_wal_keep_size unset, as in a new installation. */
  readonly lacksLogLimit?: boolean
}

export function hasPostgres(): boolean {
  return folderOf(undefined) !== undefined
}

function folderOf(major: number | undefined): string | undefined {
  const versions = existsSync(debianFolder) ? readdirSync(debianFolder).reverse() : []
  const installed = [debianFolder, '/opt/streambus-postgres', join(homedir(), '.cache/streambus-postgres')]
  const folders =
    major === undefined
      ? [...process.env['PATH']!.split(delimiter), ...versions.map((one) => join(debianFolder, one, 'bin'))]
      : installed.map((one) => join(one, `${major}`, 'bin'))
  return folders.find((one) => existsSync(join(one, 'initdb')))
}

function programOf(name: string, major: number | undefined): string {
  const folder = folderOf(major)
  if (folder === undefined) throw new Error(`PostgreSQL is not installed: tools/ci/install-postgres.sh ${major ?? ''}`)
  return join(folder, name)
}

export class Postgres {
  port: number
  readonly folder = mkdtempSync(join(tmpdir(), 'streambus-postgres-'))
  private readonly options: SpawnOptions = { cwd: this.folder }
  private readonly given: PostgresOptions
  private child: ChildProcess | undefined

  private constructor(port: number, given: PostgresOptions) {
    this.port = port
    this.given = given
    if (process.getuid?.() !== 0) return
    // PostgreSQL refuses to run as root.
    const idOf = (flag: string): number => Number(execFileSync('id', [flag, 'nobody']))
    chownSync(this.folder, (this.options.uid = idOf('-u')), (this.options.gid = idOf('-g')))
  }

  static async create(given: PostgresOptions = {}): Promise<Postgres> {
    const postgres = await Postgres.initialise(await freePort(), given)
    await postgres.start()
    return postgres
  }

  private static async initialise(port: number, given: PostgresOptions, ...more: string[]): Promise<Postgres> {
    const postgres = new Postgres(port, given)
    const args = ['-D', '.', '-U', 'postgres', '-A', 'trust', '-E', 'UTF8', '--no-locale', '--no-sync', ...more]
    await runTool(programOf('initdb', given.major), args, postgres.options)
    if (!given.lacksLogLimit)
      appendFileSync(join(postgres.folder, 'postgresql.conf'), 'max_slot_wal_keep_size = 10GB\n')
    return postgres
  }

  /** Copies this server, which must be stopped. The copy has not started. */
  async copyAsStandby(port: number, settings: readonly string[] = []): Promise<Postgres> {
    const standby = new Postgres(port, { ...this.given, settings: [...(this.given.settings ?? []), ...settings] })
    await runTool('cp', ['-a', '.', standby.folder], this.options)
    writeFileSync(join(standby.folder, 'standby.signal'), '')
    return standby
  }

  /** Runs pg_upgrade on this server, which must be stopped. The new one has its port, and has not started. */
  async upgradeTo(major: number): Promise<Postgres> {
    const newer = await Postgres.initialise(this.port, { ...this.given, major }, '--no-data-checksums')
    const older = dirname(programOf('initdb', this.given.major))
    const port = `${await freePort()}`
    const args = ['-b', older, '-d', this.folder, '-D', newer.folder, '-U', 'postgres', '-p', port, '-P', port, '-N']
    await runTool(
      programOf('pg_upgrade', major),
      [...args, '-o', '--wal_level=logical', '-O', '--wal_level=logical'],
      newer.options,
    )
    return newer
  }

  url(database: string = 'postgres'): string {
    return `postgres://postgres@127.0.0.1:${this.port}/${database}`
  }

  async start(): Promise<void> {
    const settings = ['--wal_level=logical', '--max_replication_slots=90', '--max_wal_senders=90']
    const args = [
      '-D',
      '.',
      '-h',
      '127.0.0.1',
      '-p',
      `${this.port}`,
      '-k',
      '',
      ...settings,
      ...(this.given.settings ?? []),
    ]
    let said: Said | undefined
    await until('PostgreSQL answers', async () => {
      // After a kill, it refuses to start until the last of its old processes is gone.
      if (this.child === undefined || !isRunning(this.child)) {
        this.child = start(programOf('postgres', this.given.major), args, this.options)
        said = new Said(this.child)
      }
      return (await this.query('SELECT 1').catch(() => [])).length > 0
    }).catch((error: Error) => Promise.reject(new Error(`${error.message}\n${said?.text}`)))
  }

  /** Runs statements on a new connection. Returns the rows of the last one. */
  async query(text: string, database?: string): Promise<pg.QueryResultRow[]> {
    // The query rejects with the same error.
    const client = new pg.Client(this.url(database)).on('error', () => {})
    await client.connect()
    try {
      return [await client.query<pg.QueryResultRow>(text)].flat().at(-1)!.rows
    } finally {
      await client.end()
    }
  }

  /** Sends SIGKILL to the server and all its processes. */
  async kill(): Promise<void> {
    const child = this.child!
    child.kill('SIGSTOP')
    const children = await runTool('ps', ['-o', 'pid=', '--ppid', `${child.pid}`])
    for (const pid of children.trim().split(/\s+/)) process.kill(Number(pid), 'SIGKILL')
    await end(child, 'SIGKILL')
  }

  /** Shuts down in order, which waits for the readers of slots. */
  stop(): Promise<void> {
    return end(this.child!, 'SIGINT')
  }

  async close(): Promise<void> {
    await end(this.child!, 'SIGQUIT')
    rmSync(this.folder, { recursive: true, force: true })
  }
}
