/**
 * Converts Kafka's server.properties. It reads only the values of keys that it knows, and none of those is a secret.
 * Runs on: main. Touches: nothing.
 */
import { brokerConfigRows } from '#core/base/config/broker-config.js'
import { type ConfigRow, type ConfigValue, expectationOf, isRatio, valueText } from '#core/base/config/config-row.js'
import { topicRowOf } from '#core/base/config/topic-config.js'
import { nearestOf } from '#core/base/errors/nearest.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { propertiesOf } from '../migrate/kafka/client-config.js'
import { Conversion } from './conversion.js'
import { brokerMappings, otherKeys, sameValues, topicMappings } from './key-table.js'
import { convertListeners } from './listeners.js'

export function convertProperties(text: string, file: string): Conversion {
  const conversion = new Conversion(file, propertiesOf(text))
  convertAll(conversion, (key, value) => {
    // The rest of a broken value looks like a key, and may be part of a secret.
    if (/^[a-z][\w-]*(\.[\w-]+)+$/i.test(key) && value !== '') return key
    return `line ${text.split('\n').findIndex((one) => one.trimStart().split(/[=:\s]|\\$/, 1)[0] === key) + 1}`
  })
  return conversion
}

/** `labelOf` says how to list a key that is unknown. Throws if all are. */
export function convertAll(conversion: Conversion, labelOf: (key: string, value: string) => string): void {
  convertBrokerKeys(conversion)
  convertFolder(conversion)
  convertListeners(conversion)
  convertTopicDefaults(conversion)
  for (const [key, value] of conversion.properties) {
    if (conversion.keys.has(key) || accountForOther(conversion, key, value)) continue
    const label = labelOf(key, value)
    const known = [...brokerMappings, ...topicMappings].map(([one]) => one)
    const nearest = label === key ? nearestOf(key, known) : undefined
    const reason =
      nearest === undefined
        ? 'These have no effect here. Check what they were for.'
        : `Did you mean ${conversion.spelled(nearest)}?`
    conversion.keys.set(label, { fate: 'unknown', reason })
  }
  if ([...conversion.keys.values()].some(({ fate }) => fate !== 'unknown')) return
  throw new StreamBusError('USAGE', `${conversion.file} has no setting of a Kafka broker`, {
    remedy:
      'Pass a server.properties with lines such as node.id=1, a Compose file, or an env file with lines such as ' +
      "KAFKA_NODE_ID=1. For Kubernetes or `docker run`, save the output of `env` in the broker's container.",
  })
}

function accountForOther(conversion: Conversion, key: string, value: string): boolean {
  const plain = key.replace(/^listener\.name\.[^.]+\.([\w-]+\.(?=sasl\.|connections\.max\.reauth))?/, '')
  const rule = /^[\w.-]+$/.test(key) ? otherKeys.find(([pattern]) => pattern.test(plain)) : undefined
  if (sameValues.get(key) === value.toLowerCase())
    conversion.account(key, 'not needed', 'StreamBus always works this way.')
  else if (rule !== undefined) conversion.account(key, rule[1], rule[2])
  return conversion.keys.has(key)
}

function valueOf(conversion: Conversion, key: string, row: ConfigRow, factor: number = 1): ConfigValue {
  const text = conversion.text(key)!
  const word = text.replace(/\s*,\s*/g, ',')
  if (row.type === 'boolean' && /^(true|false)$/i.test(text)) return text.toLowerCase() === 'true'
  if (row.type === 'string' && !text.includes('=')) return text
  if (row.choices?.includes(word)) return word
  if (row.type === 'ratio' && isRatio(text)) return Number(text)
  const form = key.endsWith('per.second') ? /^\d+(\.\d+)?(E\d+)?$/i : /^[+-]?\d+$/
  if (row.type !== 'integer' || !form.test(text))
    throw conversion.invalid(
      key,
      `${row.type === 'integer' ? 'a whole number' : expectationOf(row)}, with nothing else on its line`,
    )
  const given = Math.min(Math.round(Number(text) * (Number(text) < 0 ? 1 : factor)), Number.MAX_SAFE_INTEGER)
  const value = Math.max(row.min!, Math.min(row.max!, given))
  if (value !== given)
    conversion.steps.push(`${key} is ${text}, which is out of range here. It becomes ${valueText(value, row)}.`)
  return value
}

/** Accounts for a key that is empty or overridden. `winners` has the key that gave each setting. */
function counts(conversion: Conversion, key: string, setting: string, winners: Map<string, string>): boolean {
  if (winners.has(setting)) conversion.account(key, 'not needed', `${winners.get(setting)} takes precedence.`)
  else if (conversion.text(key) === undefined) conversion.account(key, 'not needed', 'The value is empty.')
  else winners.set(setting, key)
  return winners.get(setting) === key
}

function convertBrokerKeys(conversion: Conversion): void {
  const winners = new Map<string, string>()
  for (const [key, setting, factor] of brokerMappings) {
    if (!counts(conversion, key, setting, winners)) continue
    const row = brokerConfigRows[setting]
    const number = Number(conversion.text(key))
    if (setting === 'brokerId' && (number < 0 || number > row.max!)) {
      conversion.account(key, 'to do', `Give each broker its own brokerId, from ${expectationOf(row)}.`)
    } else if (setting === 'maxConnectionsPerAddress' && number === 0) {
      conversion.account(key, 'to do', 'Kafka admitted only listed addresses. Use a firewall for that.')
    } else {
      conversion.config[setting] = valueOf(conversion, key, row, factor)
      conversion.account(key, 'converted', setting)
    }
  }
}

function convertFolder(conversion: Conversion): void {
  const winners = new Map<string, string>()
  for (const key of ['log.dirs', 'log.dir']) {
    if (!counts(conversion, key, 'dataFolder', winners)) continue
    const [first, ...others] = conversion.list(key)
    if (first === undefined || /[=\p{Cc}]/u.test(first)) throw conversion.invalid(key, 'folders, with / instead of \\')
    conversion.config.dataFolder = `${first.replace(/[/\\]+$/, '')}-streambus`
    conversion.account(key, 'converted', 'dataFolder')
    conversion.steps.push("dataFolder is a new folder beside Kafka's. Check that it is on the right disk.")
    if (others.length > 0)
      conversion.steps.push(
        `Kafka had ${others.length + 1} folders, and a broker here has one. Join the disks in one volume.`,
      )
  }
}

function convertTopicDefaults(conversion: Conversion): void {
  const winners = new Map<string, string>()
  for (const [key, setting, factor] of topicMappings) {
    const row = topicRowOf(setting)
    if (row === undefined || !counts(conversion, key, setting, winners)) continue
    const value = valueOf(conversion, key, row, factor)
    if (String(value) === String(row.defaultValue))
      conversion.account(key, 'not needed', 'Topics have the same default here.')
    else if (setting === 'min.insync.replicas')
      conversion.account(
        key,
        value === 2 ? 'not needed' : 'not supported',
        'A majority of the copies always acknowledges.',
      )
    else
      conversion.account(
        key,
        'to do',
        `Create topics with --config ${setting}=${valueText(value, row)}. Their defaults can't be changed.`,
      )
  }
}
