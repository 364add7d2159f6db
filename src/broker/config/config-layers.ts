/**
 * Builds a broker's configuration from layers, each checked separately: defaults, a file, the environment, options.
 * Runs on: main, the command line. Touches: nothing. Never: YAML, which a broker in a program has no need to load.
 * All errors are found in one pass. Each names its place, its value and what was expected.
 */
import {
  type BrokerConfig,
  type BrokerConfigKey,
  brokerConfigOf,
  brokerConfigRows,
} from '#core/base/config/broker-config.js'
import { type ConfigRow, quantityExpectationOf } from '#core/base/config/config-row.js'
import { isQuantityUnit, parseQuantity } from '#core/base/config/quantity.js'
import { unitAdvice } from '#core/base/config/unit-advice.js'
import { checkArchiveSettings } from './archive-settings.js'
import { ConfigError, type ConfigProblem } from './config-problems.js'
import { environmentNameOf, readVariables, type Variables } from './config-variables.js'
import { FieldCheck, type Fields, type Values } from './field-check.js'
import { listenHostOf } from './listen-host.js'
import { checkOidcSettings } from './oidc-settings.js'
import { checkTracingSettings } from './tracing-settings.js'

export const configKeys = Object.keys(brokerConfigRows) as BrokerConfigKey[]
const fields: Fields = Object.fromEntries(
  Object.entries(brokerConfigRows).map(([key, row]) => [
    key,
    {
      rule: ruleOf(row),
      expected: quantityExpectationOf(row),
      advice: (given: unknown) => (typeof given === 'string' ? unitAdvice(given, row.unit) : ''),
    },
  ]),
)

function ruleOf(row: ConfigRow): Record<string, unknown> {
  switch (row.type) {
    case 'ratio':
      return { type: 'number', min: 0, max: 1, optional: true }
    case 'integer':
      return { type: 'number', integer: true, min: row.min, max: row.max, optional: true }
    case 'boolean':
      return { type: 'boolean', optional: true }
    case 'choice':
      return { type: 'enum', values: [...(row.choices ?? [])], optional: true }
    case 'strings':
      return { type: 'array', items: 'string', optional: true }
    case 'string':
      // An empty string is allowed only if it is the default.
      return { type: 'string', empty: row.defaultValue === '', optional: true }
  }
}

type Place = Pick<ConfigProblem, 'place' | 'excerpt'>
/** Returns where a key or its value was set, for error messages. */
type PlaceOf = (key: string, part: 'key' | 'value') => Place

/** The layer that a value came from. */
export interface ConfigOrigin {
  readonly layer: 'default' | 'file' | 'environment' | 'option'
  /** Such as `config/broker.yaml:2` or `STREAMBUS_PORT`. For the other layers it is the layer's name. */
  readonly text: string
}

export interface LoadedConfig {
  readonly config: BrokerConfig
  readonly origins: Readonly<Record<BrokerConfigKey, ConfigOrigin>>
  readonly file: string | undefined
}

export interface Layer {
  readonly layer: ConfigOrigin['layer']
  readonly values: Values
  readonly placeOf: PlaceOf
}

/** Builds an embedded broker's configuration from defaults and options. Throws INVALID_CONFIG with every problem. */
export function readOptions(options: Partial<BrokerConfig>): LoadedConfig {
  return combine(undefined, [optionLayer(options)], [])
}

/** Builds the configuration of a process that has no file, from defaults, the environment and overrides. */
export function readConfigWithoutFile(environment: Variables, overrides: Partial<BrokerConfig> = {}): LoadedConfig {
  const problems: ConfigProblem[] = []
  return combine(undefined, [environmentLayer(environment, problems), optionLayer(overrides)], problems)
}

/** Later layers take precedence. Throws INVALID_CONFIG with every problem, including those already in `problems`. */
export function combine(file: string | undefined, layers: readonly Layer[], problems: ConfigProblem[]): LoadedConfig {
  for (const { values, placeOf } of layers) check(values, placeOf, problems)
  if (problems.length > 0) throw new ConfigError(inOrder(problems))
  const given = brokerConfigOf(Object.assign({}, ...layers.map(({ values }) => values)) as Partial<BrokerConfig>)
  const config = { ...given, host: listenHostOf(given.host) }
  const lastFirst = [...layers].reverse()
  const giver = (key: string): Layer | undefined => lastFirst.find(({ values }) => values[key] !== undefined)
  checkTogether(config, (key) => giver(key)?.placeOf(key, 'value') ?? { place: '' }, problems)
  if (problems.length > 0) throw new ConfigError(problems)
  const origins = Object.fromEntries(configKeys.map((key) => [key, originOf(key, giver(key))]))
  return { config, origins: origins as LoadedConfig['origins'], file }
}

/** Sorts problems by their line in the file. Problems from elsewhere come last. */
function inOrder(problems: readonly ConfigProblem[]): ConfigProblem[] {
  const lineOf = ({ excerpt }: ConfigProblem): number => excerpt?.line ?? Number.MAX_SAFE_INTEGER
  return [...problems].sort((one, other) => lineOf(one) - lineOf(other))
}

/**
 * Converts strings such as 64MiB, and the numbers and booleans that templates put in quotes. Leaves other strings
 * alone.
 */
export function withUnit(key: string, value: unknown): unknown {
  const row = rowOf(key)
  return typeof value !== 'string' || row === undefined || row.type === 'strings' ? value : valueOfText(value, row)
}

export function environmentLayer(environment: Variables, problems: ConfigProblem[]): Layer {
  const { texts, problems: found } = readVariables(environment, configKeys)
  problems.push(...found)
  const values = [...texts].map(([key, text]) => [key, valueOfText(text, brokerConfigRows[key])])
  return {
    layer: 'environment',
    values: Object.fromEntries(values) as Values,
    placeOf: (key) => ({ place: environmentNameOf(key) }),
  }
}

export function optionLayer(overrides: Partial<BrokerConfig>): Layer {
  return { layer: 'option', values: overrides, placeOf: (key) => ({ place: `option ${key}` }) }
}

function originOf(key: string, giver: Layer | undefined): ConfigOrigin {
  if (giver === undefined) return { layer: 'default', text: 'default' }
  const { layer, placeOf } = giver
  if (layer === 'option') return { layer, text: 'option' }
  return { layer, text: placeOf(key, 'key').place.replace(/(:\d+):\d+$/, '$1') }
}

/** Checks for an own property, because every object inherits "constructor". */
function rowOf(key: string): ConfigRow | undefined {
  return Object.hasOwn(brokerConfigRows, key) ? brokerConfigRows[key as BrokerConfigKey] : undefined
}

/** Parses a value from the environment or the command line. Returns the text unchanged if it can't be parsed. */
export function valueOfText(text: string, row: ConfigRow): unknown {
  if (row.type === 'integer') {
    if (/^-?\d+$/.test(text)) return Number(text)
    return isQuantityUnit(row.unit) ? (parseQuantity(text, row.unit) ?? text) : text
  }
  if (row.type === 'boolean' && (text === 'true' || text === 'false')) return text === 'true'
  if (row.type !== 'strings') return text
  const items = text.split(',').map((item) => item.trim())
  return items.filter((item) => item !== '')
}

/** Finds unknown keys and wrong values of one layer. */
export function check(values: Values, placeOf: PlaceOf, problems: ConfigProblem[]): void {
  new FieldCheck(([key], part) => placeOf(String(key), part), problems).fields([], values, fields)
}

/** Checks the constraints that a single row can't express. */
export function checkTogether(
  config: BrokerConfig,
  placeOf: (key: BrokerConfigKey) => Place,
  problems: ConfigProblem[],
): void {
  checkArchiveSettings(config, placeOf, problems)
  checkOidcSettings(config, placeOf, problems)
  checkTracingSettings(config, placeOf, problems)
  if (config.kafkaExternalPort >= 0 && config.kafkaPort < 0) {
    const message = 'kafkaExternalPort is a second port for Kafka clients; set kafkaPort too'
    problems.push({ ...placeOf('kafkaExternalPort'), message })
  }
  for (const key of ['requestRingBytes', 'replyRingBytes'] as const) {
    if (Number.isInteger(Math.log2(config[key]))) continue
    const label = 'expected a power of two'
    problems.push({ ...placeOf(key), message: `${key} is ${config[key]}; ${label}`, label })
  }
}
