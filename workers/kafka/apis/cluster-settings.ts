/**
 * The cluster's settings as Kafka's default for all brokers: the broker resource with the empty name.
 * Runs on: Kafka worker. Touches: the metadata, through main.
 * Settings without a Kafka name stay hidden, so that no tool deletes them as drift.
 */
import { type BrokerConfigKey, brokerConfigRows } from '#core/base/config/broker-config.js'
import { expectationOf } from '#core/base/config/config-row.js'
import type { DescribedSetting } from '#core/base/config/kafka-topic-config.js'
import { isQuantityUnit, parseQuantity } from '#core/base/config/quantity.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RowChange } from '#core/cluster/metadata/rows.js'
import type { ListenerCall } from '../api.js'

export interface SettingEdit {
  readonly name: string
  readonly value: string | null
  /** Absent in AlterConfigs. */
  readonly configOperation?: number
}

/** The settings of broker-settings.ts that need no restart. */
const liveKeysByKafkaName: ReadonlyMap<string, BrokerConfigKey> = new Map([
  ['fetch.max.bytes', 'maxFetchBytes'],
  ['max.connections', 'maxConnections'],
  ['producer.id.expiration.ms', 'producerIdExpirationMs'],
])
const Edit = { set: 0, delete: 1 } as const

export function clusterSettings({ broker }: ListenerCall): DescribedSetting[] {
  return [...liveKeysByKafkaName].flatMap(([name, key]): DescribedSetting[] => {
    const text = broker.image().rows.settings.get(key)?.value
    if (text === undefined) return []
    const { unit } = brokerConfigRows[key]
    const value = (isQuantityUnit(unit) ? parseQuantity(text, unit) : undefined) ?? Number(text)
    const type = value < 2 ** 31 ? 'int' : 'long'
    return [{ name, value: String(value), isDefault: false, type, documentation: '' }]
  })
}

/** AlterConfigs also deletes the settings that it leaves out. */
export async function alterClusterSettings(
  { broker, caller }: ListenerCall,
  edits: readonly SettingEdit[],
  { api, validateOnly }: { readonly api: 'AlterConfigs' | 'IncrementalAlterConfigs'; readonly validateOnly: boolean },
): Promise<void> {
  const { rowAdmin } = broker.services
  rowAdmin.requireRight(caller, 'settings', 'change', api)
  const named = new Set(edits.map(({ name }) => name))
  if (named.size < edits.length) {
    throw new StreamBusError('INVALID_REQUEST', 'the request names a setting twice; name each once')
  }
  const leftOut = api === 'AlterConfigs' ? [...liveKeysByKafkaName.keys()].filter((name) => !named.has(name)) : []
  const changes = [...edits, ...leftOut.map((name) => ({ name, value: null }))].flatMap(changesOf)
  // Deleting nothing changes no row.
  const isEmpty = changes.every(({ action }) => action === 'delete') && broker.image().rows.settings.size === 0
  if (!isEmpty) await rowAdmin.change(caller, changes, api, { validateOnly })
}

/** Checks the value here, so that errors use Kafka's name, and `validateOnly` finds them. */
function changesOf({ name, value, configOperation }: SettingEdit): RowChange[] {
  const key = liveKeysByKafkaName.get(name)
  const operation = configOperation ?? (value === null ? Edit.delete : Edit.set)
  if (operation === Edit.delete) {
    return key === undefined ? [] : [{ table: 'settings', action: 'delete', row: { name: key, value: '' } }]
  }
  if (key === undefined) {
    const what = `Kafka's tools can't set ${name.slice(0, 100)}, only ${[...liveKeysByKafkaName.keys()].join(', ')}`
    throw new StreamBusError('INVALID_REQUEST', `${what}. For others, see \`streambus broker config set --cluster\``)
  }
  if (operation !== Edit.set) throw new StreamBusError('INVALID_CONFIG', `${name} is not a list; set it instead`)
  const row = brokerConfigRows[key]
  const text = value?.trim() ?? ''
  if (!/^\d+$/.test(text) || Number(text) < row.min! || Number(text) > row.max!) {
    throw new StreamBusError('INVALID_CONFIG', `${name} is "${text.slice(0, 40)}"; expected ${expectationOf(row)}`)
  }
  return [{ table: 'settings', action: 'set', row: { name: key, value: text } }]
}
