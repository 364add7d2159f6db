/**
 * Starts other programs, among them a temporary PostgreSQL, and ends everything in reverse order.
 */
import { execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'

const run = promisify(execFile)

/** Fires on Ctrl-C, or with the error of a part that has failed. */
export const ending = new AbortController()
/** @type {(() => unknown)[]} */
export const cleanups = []

/**
 * Returns a function that ends the program alone. If it ends in any other way, everything ends.
 * @type {(name: string, command: string[], options: import('node:child_process').SpawnOptions) => () => unknown}
 */
export function startProgram(name, [file, ...args], options) {
  // In a process group of its own, it doesn't get the terminal's Ctrl-C before its turn.
  const child = spawn(file, args, { ...options, detached: true })
  let output = ''
  let isWanted = true
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text) => (output = (output + text).slice(-2000)))
  const closed = once(child, 'close').then(
    () => isWanted && ending.abort(new Error(`${name} has ended:\n${output}`)),
    (error) => ending.abort(error),
  )
  const stop = () => {
    isWanted = false
    return child.kill('SIGINT') && closed
  }
  cleanups.push(stop)
  return stop
}

/** @type {(name: string) => string} */
function postgresProgram(name) {
  const debian = '/usr/lib/postgresql'
  const versions = existsSync(debian) ? readdirSync(debian).reverse() : []
  const folders = [...process.env.PATH.split(delimiter), ...versions.map((version) => join(debian, version, 'bin'))]
  const found = folders.map((folder) => join(folder, name)).find(existsSync)
  if (found === undefined)
    throw new Error(`${name} was not found. Install PostgreSQL, and put its programs on the PATH.`)
  return found
}

/** @type {() => Promise<number>} */
async function freePort() {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  await once(server.close(), 'close')
  return port
}

/** @type {() => Promise<{ url: string, sql: (text: string) => Promise<unknown>, stop: () => unknown }>} */
export async function startPostgres() {
  const [initdb, postgres, psql] = ['initdb', 'postgres', 'psql'].map(postgresProgram)
  const options = { cwd: mkdtempSync(join(tmpdir(), 'streambus-orders-')) }
  cleanups.push(() => rmSync(options.cwd, { recursive: true, force: true }))
  if (process.getuid?.() === 0) {
    // PostgreSQL refuses to run as root.
    const [uid, gid] = ['-u', '-g'].map((flag) => Number(execFileSync('id', [flag, 'nobody'])))
    chownSync(options.cwd, uid, gid)
    Object.assign(options, { uid, gid })
  }
  await run(initdb, ['-D', '.', '-U', 'shop', '-A', 'trust', '-E', 'UTF8', '--no-locale', '--no-sync'], options)
  const port = await freePort()
  const settings = ['--wal_level=logical', '--max_slot_wal_keep_size=1GB']
  const stop = startProgram(
    'PostgreSQL',
    [postgres, '-D', '.', '-h', '127.0.0.1', '-p', `${port}`, '-k', '', ...settings],
    options,
  )
  const url = `postgres://shop@127.0.0.1:${port}/postgres`
  /** @type {(text: string) => Promise<unknown>} */
  const sql = (text) => run(psql, ['-X', '-c', text, url])
  while (!(await sql('SELECT 1').catch(() => false))) await delay(100, undefined, { signal: ending.signal })
  return { url, sql, stop }
}
