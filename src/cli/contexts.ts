/**
 * Contexts: named brokers with their connection settings, stored in a per-user file.
 * Runs on: main. Touches: contexts.json in $XDG_CONFIG_HOME/streambus (~/.config/streambus).
 */
import { chmodSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { nearestOf } from '#core/base/errors/nearest.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { configText } from '#src/broker/config/config-text.js'

export interface Context {
  /** HOST:PORT, with commas between several. */
  readonly server: string
  readonly token?: string | undefined
  /** Paths. */
  readonly tlsCa?: string | undefined
  readonly tlsCert?: string | undefined
  readonly tlsKey?: string | undefined
  /** The name to expect in the broker's certificate. */
  readonly tlsServerName?: string | undefined
}

export interface Contexts {
  readonly current: string | undefined
  readonly byName: ReadonlyMap<string, Context>
}

type Variables = Readonly<Record<string, string | undefined>>

const fields = ['server', 'token', 'tlsCa', 'tlsCert', 'tlsKey', 'tlsServerName'] as const
/** The token is a secret: only its owner may read the file. */
const fileMode = 0o600
const folderMode = 0o700

export function contextsFile(variables: Variables): string {
  const base = variables['XDG_CONFIG_HOME']
  return join(base === undefined || base === '' ? join(homeFolder(), '.config') : base, 'streambus', 'contexts.json')
}

/** A container's user may have neither HOME nor an entry in /etc/passwd. Container engines use the root for it too. */
function homeFolder(): string {
  try {
    return homedir()
  } catch {
    return '/'
  }
}

/** Returns no contexts if the file is missing. Throws INVALID_CONFIG with the file's name. */
export function readContexts(variables: Variables): Contexts {
  const path = contextsFile(variables)
  let bytes: Buffer
  try {
    bytes = readFileSync(path)
  } catch (cause) {
    const { code } = cause as { code?: string }
    if (code === 'ENOENT' || code === 'ENOTDIR') return { current: undefined, byName: new Map() }
    throw unreadable(path, `it can't be read (${code})`, cause)
  }
  return parse(path, configText(bytes, path))
}

function parse(path: string, text: string): Contexts {
  let document: unknown
  try {
    document = JSON.parse(text)
  } catch (cause) {
    throw unreadable(path, 'it is not JSON', cause)
  }
  const { current, contexts } = recordOf(path, document)
  if (current !== undefined && typeof current !== 'string') throw unreadable(path, 'current must be a string')
  const byName = new Map<string, Context>()
  for (const [name, context] of Object.entries(recordOf(path, contexts ?? {}))) {
    byName.set(name, contextOf(path, name, context))
  }
  return { current, byName }
}

function contextOf(path: string, name: string, value: unknown): Context {
  const given = recordOf(path, value)
  for (const field of fields) {
    const text = given[field]
    if (text === undefined ? field === 'server' : typeof text !== 'string') {
      throw unreadable(path, `${field} of the context ${visibleInLine(name)} must be a string`)
    }
  }
  return given as unknown as Context
}

function recordOf(path: string, value: unknown): Record<string, unknown> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Record<string, unknown>
  throw unreadable(path, 'it does not hold contexts')
}

function unreadable(path: string, why: string, cause?: unknown): StreamBusError {
  return new StreamBusError('INVALID_CONFIG', `${path}: ${why}`, {
    remedy: 'Fix the file, or remove it and add the contexts again.',
    cause,
  })
}

/** Replaces the file atomically, so that a reader sees either the old or the new one. */
export function writeContexts(variables: Variables, { current, byName }: Contexts): void {
  const path = contextsFile(variables)
  const temporary = `${path}.${process.pid}`
  const contexts = Object.fromEntries([...byName].sort(([a], [b]) => (a < b ? -1 : 1)))
  try {
    mkdirSync(join(path, '..'), { recursive: true, mode: folderMode })
    writeFileSync(temporary, `${JSON.stringify({ current, contexts }, undefined, 2)}\n`, { mode: fileMode })
    chmodSync(temporary, fileMode)
    renameSync(temporary, path)
  } catch (cause) {
    rmSync(temporary, { force: true })
    const { code } = cause as { code?: string }
    throw new StreamBusError('INVALID_CONFIG', `${path} can't be written (${code})`, {
      remedy: 'Check the permissions of the folder, or set XDG_CONFIG_HOME to another.',
      cause,
    })
  }
}

/** Throws USAGE for an unknown name, and suggests the nearest one. */
export function contextNamed(contexts: Contexts, name: string, typed: string): Context {
  const context = contexts.byName.get(name)
  if (context !== undefined) return context
  const names = [...contexts.byName.keys()]
  const nearest = nearestOf(name, names)
  const add = `${typed} context add ${name} --server HOST:PORT`
  throw new StreamBusError('USAGE', `there is no context "${visibleInLine(name)}"`, {
    remedy: nearest === undefined ? `Add it: ${add}` : `Did you mean "${nearest}"? Or add it: ${add}`,
  })
}
