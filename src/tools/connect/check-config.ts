/**
 * Checks a connector's configuration against its class, and against what this worker allows.
 * Runs on: main. Touches: environment variables.
 */
import { isDeepStrictEqual } from 'node:util'
import { nearestOf } from '#core/base/errors/nearest.js'
import { type ConnectorClass, failure, isObject } from './connector.js'
import { adviceFor, conversionText, isDebezium } from './debezium.js'
import { postgres } from './postgres/postgres.js'
import type { Config, SettingRow, Settings } from './settings.js'
import { webhook } from './webhook.js'

export const connectorClasses: ReadonlyMap<string, ConnectorClass> = new Map(Object.entries({ postgres, webhook }))
export const maxConfigBytes = 64 * 1024

export interface Allowed {
  /** The worker's own file. Exactly these configurations may use any variable and host. */
  readonly configs: readonly Config[]
  readonly variables: readonly string[]
  /** HOST, or HOST:PORT. */
  readonly hosts: readonly string[]
}

/** Connect's tools send these with every connector. */
const commonKeys = ['name', 'connector.class', 'tasks.max']
const variable = /\$\{env:(\w+)\}/g
const usualPorts: Config = { 'http:': '80', 'https:': '443', 'postgres:': '5432', 'postgresql:': '5432' }
const seeGuide = 'docs/using/connect.md lists the settings.'

/** Turns parsed JSON or YAML into strings, which is how Connect keeps a configuration. */
export function configOf(name: unknown, given: unknown): Config {
  if (typeof name !== 'string' || !/^[a-z\d][\w.-]{0,99}$/i.test(name)) {
    throw failure(
      `a connector's name is ${JSON.stringify(name) ?? 'missing'}`,
      'Use up to 100 letters, digits, ".", "-" and "_", with a letter or digit first.',
    )
  }
  if (!isObject(given)) throw failure(`connector ${name} has no settings`, seeGuide)
  if ((given['name'] ?? name) !== name)
    throw failure(`connector ${name} has another name in its settings`, 'Leave it out.')
  const entries = Object.entries(given).map(([key, value]): [string, string] => {
    const items: unknown[] = [value ?? ''].flat()
    if (items.every((item) => typeof item !== 'object')) return [key, items.join(',')]
    throw failure(`connector ${name}: ${key} is nested`, 'Write each key in full, such as database.url.')
  })
  const config = { ...Object.fromEntries(entries), name }
  if (Buffer.byteLength(JSON.stringify(config)) <= maxConfigBytes) return config
  throw failure(`the settings of ${name} exceed ${maxConfigBytes} bytes`, 'Divide it into several connectors.')
}

/** Returns a problem for each wrong key. None quotes a secret, or the value of a variable. */
export function problemsOf(config: Config, allowed: Allowed): Map<string, string> {
  const className = config['connector.class'] || 'missing'
  const kind = connectorClasses.get(className)
  if (isDebezium(className)) return new Map([['connector.class', `is Debezium's; ${conversionText(config)}`]])
  if (kind === undefined) return new Map([['connector.class', `is ${className}; use postgres or webhook`]])
  const problems = new Map<string, string>()
  const known = [...commonKeys, ...Object.keys(kind.rows)]
  for (const key of Object.keys(config).filter((one) => !known.includes(one))) {
    const nearest = nearestOf(key, known)
    const hint = (kind === postgres ? adviceFor(key) : undefined) ?? (nearest && `did you mean ${nearest}?`)
    problems.set(key, `is unknown${hint === undefined ? '' : ` (${hint})`}`)
  }
  const limits = allowed.configs.some((own) => isDeepStrictEqual(own, config)) ? undefined : allowed
  for (const [key, row] of Object.entries(kind.rows)) {
    const problem = problemOf(config[key] ?? '', row, limits)
    if (problem !== undefined) problems.set(key, problem)
  }
  const conflict = problems.size === 0 ? kind.conflict(settingsOf(config, kind)) : undefined
  return conflict === undefined ? problems : new Map([conflict])
}

function problemOf(text: string, row: SettingRow, limits: Allowed | undefined): string | undefined {
  if (text === '') return row.defaultValue === undefined ? 'is missing' : undefined
  if (text.replace(variable, '').includes('${')) return 'has an unknown placeholder; use ${env:NAME}'
  for (const [, name = ''] of text.matchAll(variable)) {
    if (limits?.variables.includes(name) === false) return `needs a worker with --allow-env ${name}`
    if (!process.env[name]) return `needs the variable ${name}, which is not set`
  }
  const expected = row.check?.(resolved(text))
  if (expected !== undefined) return `is ${row.kind === undefined ? JSON.stringify(text) : 'invalid'}; use ${expected}`
  if (row.kind !== 'url' || limits === undefined) return undefined
  const { hostname, port, protocol } = new URL(resolved(text))
  const names = [hostname, `${hostname}:${port || usualPorts[protocol]}`].map((name) => name.toLowerCase())
  if (limits.hosts.some((host) => names.includes(host.toLowerCase()))) return undefined
  return `needs a worker with --allow-host ${text.includes('${') ? 'for its host' : names[1]}`
}

function resolved(text: string): string {
  return text.replace(variable, (_, name: string) => process.env[name]!)
}

function settingsOf(config: Config, { rows }: ConnectorClass): Settings {
  return Object.fromEntries(Object.entries(rows).map(([key, row]) => [key, resolved(config[key] || row.defaultValue!)]))
}

/** Throws USAGE with all problems. */
export function checkConfig(config: Config, allowed: Allowed): { kind: ConnectorClass; settings: Settings } {
  const problems = Array.from(problemsOf(config, allowed), (problem) => problem.join(' '))
  if (problems.length > 0) throw failure(`connector ${config['name']}: ${problems.join('; ')}`, seeGuide)
  const kind = connectorClasses.get(config['connector.class']!)!
  return { kind, settings: settingsOf(config, kind) }
}

/** The keys of a checked configuration that hold a secret itself, instead of a variable. */
export function plainSecretsOf(config: Config, { rows }: ConnectorClass): string[] {
  return Object.keys(rows).filter((key) => {
    const [text, { kind }] = [config[key], rows[key]!]
    return text && !text.includes('${') && (kind === 'secret' || (kind === 'url' && new URL(text).password !== ''))
  })
}
