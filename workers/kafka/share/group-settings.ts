/**
 * The settings of a group in Kafka's config APIs. They are those of the queue with its name, which need not exist.
 * Runs on: Kafka worker. Touches: coordinators.
 */
import type { DescribedSetting } from '#core/base/config/kafka-topic-config.js'
import { type QueueEntries, queueSettingRows } from '#core/base/config/queue-config.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { rowOf } from '#core/frontend/auth/authorize.js'
import type { ListenerCall } from '../api.js'
import type { SettingEdit } from '../apis/cluster-settings.js'
import { distinct, isAuthorized } from '../apis/lookup.js'
import { patiently } from './patience.js'

const types = { integer: 'int', boolean: 'boolean', text: 'string' } as const
const Edit = { set: 0, delete: 1 } as const
/** AlterConfigs resets Kafka's settings that it omits, and keeps StreamBus's own. */
const resets = Object.keys(queueSettingRows).flatMap((name) => (name.startsWith('queue.') ? [] : [[name, ''] as const]))

/** Empty for a name that no queue can have. */
export async function queueSettings({ broker, caller }: ListenerCall, group: string): Promise<DescribedSetting[]> {
  if (group === '' || group.length > queueLimits.nameCharacters) return []
  const entries = await patiently(broker, () => broker.services.queues.admin.settings(caller, group))
  const shown = broker.services.queues.admin.inForce(caller, entries)
  const rows = Object.entries(queueSettingRows).filter(([name]) => name in shown)
  return rows.map(([name, row]) => ({
    name,
    value: entries[name] ?? row.defaultValue,
    isDefault: entries[name] === undefined,
    type: types[row.type],
    documentation: row.description,
  }))
}

export async function configuredGroups(call: ListenerCall): Promise<string[]> {
  const { broker, caller } = call
  if (!isAuthorized(call, rowOf('ListQueues'))) return []
  return patiently(broker, () => broker.services.queues.admin.configured(caller))
}

export async function alterGroupSettings(
  { broker, caller }: ListenerCall,
  { resourceName: group, configs }: { readonly resourceName: string; readonly configs: readonly SettingEdit[] },
  { api, validateOnly }: { readonly api: 'AlterConfigs' | 'IncrementalAlterConfigs'; readonly validateOnly: boolean },
): Promise<void> {
  const { admission, queues } = broker.services
  admission.rights.enforce(caller, rowOf('ConfigureQueue'), group)
  if (group === '') throw new StreamBusError('INVALID_REQUEST', 'groups have no common settings; name a group')
  if (distinct(configs, ({ name }) => name).length < configs.length) {
    throw new StreamBusError('INVALID_REQUEST', 'the request names a setting of the group twice; name each once')
  }
  const entries: QueueEntries = Object.fromEntries([
    ...(api === 'AlterConfigs' ? resets : []),
    ...configs.flatMap(entryOf),
  ])
  // Storing nothing must not make older releases refuse the cluster's data.
  const isVoid = queues.link.topic === undefined && Object.values(entries).every((value) => value === '')
  await patiently(broker, () => queues.admin.configure(caller, group, entries, validateOnly || isVoid))
}

/** An empty value resets the setting. As in Kafka, deleting one that doesn't exist is not an error. */
function entryOf({ name, value, configOperation = Edit.set }: SettingEdit): (readonly [string, string])[] {
  const row = Object.hasOwn(queueSettingRows, name) ? queueSettingRows[name] : undefined
  if (configOperation === Edit.delete) return row === undefined ? [] : [[name, '']]
  const isBlank = !value?.trim() && row?.defaultValue !== ''
  if (configOperation === Edit.set && !isBlank) return [[name, value?.trim() ?? '']]
  const what = isBlank ? "can't be empty. To get the default, delete the setting" : 'is not a list; set it instead'
  throw new StreamBusError('INVALID_CONFIG', `${name.slice(0, 100)} ${what}`)
}
