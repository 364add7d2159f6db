/**
 * Checks a connector's configuration against its class, and against what this worker allows.
 * Runs on: main. Touches: environment variables.
 */
import { isDeepStrictEqual } from 'node:util'
import { nearestOf } from '#core/base/errors/nearest.js'
import { type ConnectorClass, failure, isObject } from './connector.js'
import { adviceFor, conversionText, isDebezium } from './debezium.js'
import { postgres } from './postgres/postgres.js'
import { fileReference, plainSecretsOf, variable, withSecrets } from './secrets.js'
import type { Config, SettingRow, SettingRows, Settings } from './settings.js'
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
const usualPorts: Config = { 'http:': '80', 'https:': '443', 'postgres:': '5432', 'postgresql:': '5432' }
const seeGuide = 'docs/reference/connector-settings.md lists the settings.'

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

/** Empty for an unknown class. */
export function rowsIn(config: Config): SettingRows {
  return connectorClasses.get(config['connector.class'] ?? '')?.rows ?? {}
}

/** Whether the worker's file has exactly this configuration. */
export function isOwn(config: Config, { configs }: Allowed): boolean {
  return configs.some((own) => isDeepStrictEqual(own, config))
}

/** Returns a problem for each wrong key. None quotes a secret, or the value of a variable. */
export function problemsOf(given: Config, allowed: Allowed): Map<string, string> {
  const config = withSecrets(given, rowsIn(given), allowed.configs)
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
  const limits = isOwn(config, allowed) ? undefined : allowed
  for (const [key, row] of Object.entries(kind.rows)) {
    const problem = problemOf(config[key] ?? '', row, limits)
    if (problem !== undefined) problems.set(key, problem)
  }
  const conflict = problems.size === 0 ? kind.conflict(settingsOf(config, kind)) : undefined
  return conflict === undefined ? problems : new Map([conflict])
}

/** Adds the secrets that storing the configuration would give away. Those that `before` has are stored already. */
export function problemsOfChange(config: Config, before: Config | undefined, allowed: Allowed): Map<string, string> {
  const keys = isOwn(config, allowed) ? [] : plainSecretsOf(config, rowsIn(config))
  const problem = 'has a secret, which would be stored in a topic; use ${env:NAME}, and a worker with --allow-env NAME'
  const added = keys.filter((key) => config[key] !== before?.[key])
  return new Map([...added.map((key) => [key, problem] as const), ...problemsOf(config, allowed)])
}

function problemOf(text: string, row: SettingRow, limits: Allowed | undefined): string | undefined {
  if (text === '') return row.defaultValue === undefined ? 'is missing' : undefined
  if (text === fileReference) return 'needs a worker with the --config that has it, for the same address'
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

/** Throws USAGE with all problems, if there are any. */
export function refuseProblems(config: Config, problems: ReadonlyMap<string, string>): void {
  // A URL under the wrong key is quoted like any other value.
  const text = Array.from(problems, (problem) => problem.join(' ').replace(/(\/\/[^:/]*:)\S+@/g, '$1...@')).join('; ')
  if (text !== '') throw failure(`connector ${config['name']}: ${text}`, seeGuide)
}

export function checkConfig(config: Config, allowed: Allowed): { kind: ConnectorClass; settings: Settings } {
  refuseProblems(config, problemsOf(config, allowed))
  const kind = connectorClasses.get(config['connector.class']!)!
  return { kind, settings: settingsOf(withSecrets(config, kind.rows, allowed.configs), kind) }
}
