/**
 * `config check`, `config explain`, `config print`: a broker's configuration without a broker.
 * Runs on: main. Touches: the configuration file, the environment, stdout; see also start-dry-run.ts.
 */
import {
  type BrokerConfig,
  type BrokerConfigKey,
  brokerConfigOf,
  brokerConfigRows,
} from '#core/base/config/broker-config.js'
import {
  type ConfigRow,
  type ConfigValue,
  hiddenValue,
  quantityExpectationOf,
  valueText,
} from '#core/base/config/config-row.js'
import { topicConfigRows } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { environmentNameOf } from '#src/broker/config/config-variables.js'
import { configKeys, type ConfigOrigin, type LoadedConfig } from '#src/broker/config/config-layers.js'
import { readConfig } from '#src/broker/config/load-config.js'
import { nearestOf } from '#core/base/errors/nearest.js'
import type { Invocation } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { countOf, notice, printFacts, printHeading, printJson, printLine, printTable, printStderr } from '../output.js'

/** Throws an error that lists everything that a start on this machine would refuse. */
export async function checkConfig({ isJson }: Invocation, file: string | undefined): Promise<void> {
  const { config, origins } = readConfig(file, process.env)
  const [{ dryRunStart }, { machine }] = await Promise.all([
    import('../doctor/start-dry-run.js'),
    import('../doctor/probes.js'),
  ])
  const { refusals, warnings, running } = await dryRunStart(machine, config)
  for (const warning of warnings) notice({ isJson }, `warning: ${warning}`)
  if (running?.isAnother === true) {
    notice({ isJson }, `warning: a broker with another data folder has port ${config.port}; stop it before the start`)
  }
  if (refusals.length > 0) throw asOneError(refusals.map(({ error }) => error))
  const count = (layer: ConfigOrigin['layer']): number =>
    configKeys.filter((key) => origins[key].layer === layer).length
  const fromFile = count('file')
  const fromEnvironment = count('environment')
  if (isJson) return printJson({ file: file ?? null, keysFromFile: fromFile, keysFromEnvironment: fromEnvironment })
  const variables = `${countOf(fromEnvironment, 'key')} from the environment`
  printLine(
    file === undefined
      ? `no mistakes: ${variables}`
      : `${file} has no mistakes: ${countOf(fromFile, 'key')}, ${variables}`,
  )
}

/**
 * The combined error takes the first one's name. It always exits as a usage error, because the user must change
 * something.
 */
function asOneError(errors: readonly StreamBusError[]): StreamBusError {
  const { name, message, remedy } = errors[0]!
  const each = errors.map((error) => `${error.message}\n  ${error.remedy}`).join('\nerror: ')
  const error =
    errors.length === 1
      ? new StreamBusError(name, message, { remedy })
      : new StreamBusError(name, each, { remedy: 'The broker starts only when all of these are fixed.' })
  return Object.assign(error, { exitCode: ExitCode.usage })
}

/**
 * Explains a broker key, its environment variable or a topic entry, or lists all if `name` is undefined. An unknown
 * name throws USAGE with the nearest match.
 */
export function explainKey(invocation: Invocation, name: string | undefined): void {
  const { isJson, environment } = invocation
  if (name === undefined) return listKeys(invocation)
  const key = configKeys.find((candidate) => candidate === name || environmentNameOf(candidate) === name)
  if (key !== undefined) return explainBrokerKey(key, isJson, environment.typed)
  const row = Object.hasOwn(topicConfigRows, name) ? topicConfigRows[name as keyof typeof topicConfigRows] : undefined
  if (row === undefined) throw unknownKey(name)
  if (isJson) return printJson({ key: name, of: 'topic', ...jsonOf(row) })
  printLine(`${name}: ${row.description}\n`)
  printFacts([
    ['default', shown(row.defaultValue, row)],
    ['accepts', acceptsText(row)],
    ['set it with', `${environment.typed} topic alter TOPIC --config ${name}=VALUE`],
  ])
}

function listKeys({ isJson, environment: { typed } }: Invocation): void {
  const lists = { broker: Object.entries(brokerConfigRows), topic: Object.entries(topicConfigRows) }
  if (isJson) {
    const keys = ([of, rows]: [string, [string, ConfigRow][]]) =>
      rows.map(([key, row]) => ({ key, of, ...jsonOf(row) }))
    return printJson(Object.entries(lists).flatMap(keys))
  }
  for (const [of, rows] of Object.entries(lists)) {
    printHeading(`${of} configuration`)
    printTable(
      ['KEY', 'DEFAULT', 'MEANING'],
      rows.map(([key, row]) => [key, defaultText(row), row.description]),
    )
    printLine('')
  }
  printStderr(`More about one: ${typed} config explain KEY`)
}

function defaultText(row: ConfigRow): string {
  return row.defaultValue === Number.MAX_SAFE_INTEGER ? 'no limit' : valueText(row.defaultValue, row) || '-'
}

function acceptsText(row: ConfigRow): string {
  return row.max === Number.MAX_SAFE_INTEGER ? `${row.min} or more (${row.unit})` : quantityExpectationOf(row)
}

function explainBrokerKey(key: BrokerConfigKey, isJson: boolean, typed: string): void {
  const row = brokerConfigRows[key]
  const variable = environmentNameOf(key)
  if (isJson) return printJson({ key, of: 'broker', ...jsonOf(row), environment: variable, restart: row.restart })
  const sample = fileValue(row.defaultValue, row)
  printLine(`${key}: ${row.description}\n`)
  printFacts([
    ['default', shown(row.defaultValue, row)],
    ['accepts', acceptsText(row)],
    ['in the file', `${key}: ${sample}`],
    ['environment', variable],
    [
      'while running',
      row.restart ? 'no: it needs a restart' : `yes: ${typed} broker config set ${key}=VALUE, or the file and SIGHUP`,
    ],
  ])
}

function jsonOf({ type, defaultValue, min, max, choices, unit, description }: ConfigRow): Record<string, unknown> {
  return { type, default: defaultValue, min, max, choices, unit, description }
}

function unknownKey(name: string): StreamBusError {
  const known = [...configKeys, ...configKeys.map(environmentNameOf), ...Object.keys(topicConfigRows)]
  const near = nearestOf(name, known)
  return new StreamBusError('USAGE', `there is no configuration key "${name}"`, {
    remedy: `${near === undefined ? '' : `Did you mean ${near}? `}streambus config explain lists all keys.`,
  })
}

export interface PrintOptions {
  readonly defaults?: boolean
}

/** Prints YAML that a broker can read, with each value's source beside it. */
export function printConfig({ isJson }: Invocation, file: string | undefined, { defaults }: PrintOptions): void {
  if (defaults) return isJson ? printJson(brokerConfigOf()) : printDefaults()
  const loaded = readConfig(file, process.env)
  if (isJson) return printJson(Object.fromEntries(configKeys.map((key) => [key, entryOf(key, loaded)])))
  const lines = configKeys.map((key) => lineOf(key, loaded.config))
  const width = Math.max(...lines.map((line) => (line.length < 60 ? line.length : 0)))
  for (const [index, key] of configKeys.entries()) {
    printLine(`${lines[index]!.padEnd(width)}  # ${loaded.origins[key].text}`)
  }
}

function entryOf(key: BrokerConfigKey, { config, origins }: LoadedConfig): object {
  const isHidden = brokerConfigRows[key].secret && config[key] !== ''
  return { value: isHidden ? hiddenValue : config[key], from: origins[key].text }
}

/** Prints every key with its description, as a template for a configuration file. */
function printDefaults(): void {
  const defaults = brokerConfigOf()
  for (const key of configKeys) {
    const row = brokerConfigRows[key]
    const restart = row.restart ? '' : ' Changes while running.'
    printLine(`# ${row.description} (${quantityExpectationOf(row)}.${restart})`)
    printLine(`${lineOf(key, defaults)}\n`)
  }
}

/** Unset and secret values are printed as comments. */
function lineOf(key: BrokerConfigKey, config: BrokerConfig): string {
  const row = brokerConfigRows[key]
  const value = config[key]
  if (value === '') return `# ${key}:`
  return row.secret ? `# ${key}: ${hiddenValue}` : `${key}: ${fileValue(value, row)}`
}

/** Formats a value as YAML. JSON is valid YAML, and ambiguous strings are quoted. */
function fileValue(value: ConfigValue, row: ConfigRow): string {
  if (typeof value === 'object') return JSON.stringify(value)
  if (typeof value !== 'string' || plainText.test(value)) return valueText(value, row)
  return JSON.stringify(value)
}

const plainText = /^(?!(true|false|null)$)([A-Za-z./][\w./-]*|\d+\.\d+\.\d+\.\d+)$/i

function shown(value: ConfigValue, row: ConfigRow): string {
  if (value === Number.MAX_SAFE_INTEGER) return 'no limit'
  const text = valueText(value, row)
  if (text === '') return 'none'
  return typeof value === 'number' && text !== String(value) ? `${text} (${value} ${row.unit})` : text
}
