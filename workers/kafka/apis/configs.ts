/**
 * DescribeConfigs, AlterConfigs and IncrementalAlterConfigs.
 * Runs on: Kafka worker. Touches: the metadata, through main.
 */
import { describeKafkaSettings, type DescribedSetting } from '#core/base/config/kafka-topic-config.js'
import { kafkaSettingOf, kafkaTopicSettings } from '#core/base/config/kafka-topic-settings.js'
import { topicRowOf } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { rowOf, topicConfigsRow } from '#core/frontend/auth/authorize.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { checkTopicName } from '#core/cluster/metadata/topic-name.js'
import type { ConfigEntry } from '#core/wire/protocol/codecs.generated.js'
import { listenerApi, type ListenerCall } from '../api.js'
import { failureOf, success, outcomeOf } from '../kafka-errors.js'
import { alterGroupSettings, queueSettings } from '../share/group-settings.js'
import { brokerSettings, checkBrokerEdits, groupSettings } from './broker-settings.js'
import { alterClusterSettings, clusterSettings, type SettingEdit } from './cluster-settings.js'
import { distinct, mapWithYields } from './lookup.js'
import { unknownTopic } from '#core/frontend/requests/operation-texts.js'
import type { MessageRow } from '#core/wire/protocol/message-table.js'

type Described = kafka.DescribeConfigsResponseDescribeConfigsResourceResult

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

const ResourceType = { topic: 2, broker: 4, group: 32 } as const
const Source = { topic: 1, allBrokers: 3, brokerFile: 4, default: 5, group: 8 } as const
const Edit = { set: 0, delete: 1, append: 2, subtract: 3 } as const
const typeNumbers: Readonly<Record<string, number>> = { boolean: 1, string: 2, int: 3, long: 5, double: 6, list: 7 }
/** Roughly the memory of one described setting. */
const settingBytes = 256

function described({ name, value, isDefault, type, documentation }: DescribedSetting, source: number): Described {
  return {
    name,
    value: type === 'boolean' ? value.toLowerCase() : value,
    readOnly: source === Source.brokerFile,
    configSource: isDefault ? Source.default : source,
    isSensitive: false,
    synonyms: [],
    configType: typeNumbers[type] ?? 0,
    documentation,
  }
}

export function describedConfig({ caller }: ListenerCall, entries: TopicImage['configs']): Described[] {
  const settings = describeKafkaSettings(entries)
  caller.hold(settings.length * settingBytes)
  // Report StreamBus's own settings as coming from the broker's file, which tools leave alone. Otherwise Strimzi would
  // delete them, and MirrorMaker 2 would pass them on to Kafka.
  return settings.map((one) =>
    described(one, kafkaSettingOf(one.name) === undefined ? Source.brokerFile : Source.topic),
  )
}

function topicOf(
  { broker, caller }: ListenerCall,
  { resourceType, resourceName }: Resource,
  row: MessageRow,
): TopicImage {
  if (resourceType !== ResourceType.topic) {
    const how = 'For a broker, use its configuration file or `streambus broker config set`'
    throw new StreamBusError('INVALID_REQUEST', `Kafka's tools can configure only topics and groups here. ${how}`)
  }
  checkTopicName(resourceName)
  broker.services.admission.rights.enforce(caller, row, resourceName)
  const topic = broker.image().topicByName(resourceName)
  if (topic === undefined) throw unknownTopic(resourceName)
  return topic
}

async function configOfGroup(call: ListenerCall, group: string): Promise<Described[]> {
  const fixed = groupSettings(call, group).map((one) => described(one, Source.brokerFile))
  const ofQueue = await queueSettings(call, group)
  call.caller.hold(ofQueue.length * settingBytes)
  return [...fixed, ...ofQueue.map((one) => described(one, Source.group))]
}

function configOf(call: ListenerCall, resource: Resource): Described[] | Promise<Described[]> {
  if (resource.resourceType === ResourceType.group) return configOfGroup(call, resource.resourceName)
  if (resource.resourceType !== ResourceType.broker)
    return describedConfig(call, topicOf(call, resource, topicConfigsRow).configs)
  const { broker, caller } = call
  broker.services.admission.admit(caller, 'DescribeBrokerConfig')
  const ofCluster = clusterSettings(call).map((one) => described(one, Source.allBrokers))
  // The empty name asks for the cluster-wide settings.
  if (resource.resourceName === '') return ofCluster
  const id = String(broker.config.brokerId)
  if (resource.resourceName === id) {
    return brokerSettings(broker).map(
      (one) =>
        ofCluster.find(({ name, value }) => name === one.name && value === one.value) ??
        described(one, Source.brokerFile),
    )
  }
  throw new StreamBusError('INVALID_REQUEST', `this is broker ${id}; ask broker ${resource.resourceName} itself`)
}

export const describeConfigs = listenerApi(kafka.describeConfigsMessage, {
  note: "All of Kafka's settings of topics and share groups, and the broker settings that tools look for.",
  async handle({ resources, includeDocumentation, includeSynonyms }, call) {
    const asked = distinct(resources, ({ resourceType, resourceName }) => `${resourceType} ${resourceName}`)
    const results = await mapWithYields(call, asked, async (resource) => {
      try {
        const keys = new Set(resource.configurationKeys)
        const configs = (await configOf(call, resource)).filter(({ name }) => keys.size === 0 || keys.has(name))
        for (const one of configs) {
          if (!includeDocumentation) one.documentation = null
          if (includeSynonyms) one.synonyms = [{ name: one.name, value: one.value, source: one.configSource }]
        }
        return { ...resource, ...success, configs }
      } catch (error) {
        return { ...resource, ...failureOf(error, 'admin'), configs: [] }
      }
    })
    return { throttleTimeMs: 0, results }
  },
})

/** In the entries, an empty value means the default. */
async function alter<Asked extends Resource & { configs: SettingEdit[] }>(
  call: ListenerCall,
  api: 'AlterConfigs' | 'IncrementalAlterConfigs',
  { resources, validateOnly }: { resources: Asked[]; validateOnly: boolean },
  entriesOf: (asked: Asked, topic: TopicImage) => ConfigEntry[],
): Promise<kafka.AlterConfigsResponse> {
  const { topicAdmin } = call.broker.services
  const alterOne = async (asked: Asked): Promise<void> => {
    if (asked.resourceType === ResourceType.broker) {
      if (asked.resourceName !== '') return checkBrokerEdits(call, asked.configs)
      return alterClusterSettings(call, asked.configs, { api, validateOnly })
    }
    if (asked.resourceType === ResourceType.group) return alterGroupSettings(call, asked, { api, validateOnly })
    const topic = topicOf(call, asked, rowOf('AlterTopicConfig'))
    if (distinct(asked.configs, ({ name }) => name).length < asked.configs.length) {
      throw new StreamBusError('INVALID_REQUEST', `the request names a setting of ${topic.name} twice; name each once`)
    }
    await topicAdmin.alterConfigs(call.caller, { name: topic.name, configs: entriesOf(asked, topic), validateOnly })
  }
  const responses = await mapWithYields(call, resources, async (one) => ({
    ...one,
    ...(await outcomeOf(alterOne(one))),
  }))
  return { throttleTimeMs: 0, responses }
}

export const alterConfigs = listenerApi(kafka.alterConfigsMessage, {
  note: "Topics, share groups, and all brokers' default. Resets Kafka's settings that it omits, and keeps the others.",
  handle: (request, call) =>
    alter(call, 'AlterConfigs', request, ({ configs }, topic) => {
      const replaced = Object.keys(topic.configs).filter((name) => Object.hasOwn(kafkaTopicSettings, name))
      const given = configs.map(({ name, value }) => ({
        name,
        value: value === null ? '' : unlessBlank(name, value),
      }))
      return [...replaced.map((name) => ({ name, value: '' })), ...given]
    }),
})

export const incrementalAlterConfigs = listenerApi(kafka.incrementalAlterConfigsMessage, {
  note: 'Topics, share groups, and three settings as the default for all brokers.',
  handle: (request, call) =>
    alter(call, 'IncrementalAlterConfigs', request, ({ configs }, topic) => {
      const settings = describeKafkaSettings(topic.configs)
      // As in Kafka, deleting a setting that doesn't exist is not an error.
      const edits = configs.filter(({ name, configOperation }) => configOperation !== Edit.delete || isSetting(name))
      return edits.map((edit) => ({ name: edit.name, value: valueAfter(edit, settings) }))
    }),
})

const isSetting = (name: string): boolean => (topicRowOf(name) ?? kafkaSettingOf(name)) !== undefined

function valueAfter(edit: kafka.IncrementalAlterConfigsRequestAlterableConfig, all: DescribedSetting[]): string {
  const { name, configOperation, value } = edit
  if (configOperation === Edit.delete) return ''
  if (value === null || configOperation < Edit.set || configOperation > Edit.subtract) {
    throw new StreamBusError('INVALID_REQUEST', `the change of ${name} lacks a value or a known operation`)
  }
  if (configOperation === Edit.set) return unlessBlank(name, value)
  const setting = all.find((one) => one.name === name)
  if (setting?.type !== 'list') throw new StreamBusError('INVALID_CONFIG', `${name} is not a list; set it instead`)
  const items = new Set(itemsOf(setting.value))
  for (const item of itemsOf(value)) items[configOperation === Edit.append ? 'add' : 'delete'](item)
  return unlessBlank(name, [...items].join())
}

function itemsOf(list: string): string[] {
  return list.match(/[^,\s]+/g) ?? []
}

/**
 * Rejects a blank value. Here it would mean the default, which may delete records; in Kafka it is an error or an empty
 * list.
 */
function unlessBlank(name: string, value: string): string {
  if (value.trim() !== '' || kafkaSettingOf(name)?.defaultValue === '') return value
  const how =
    name === 'cleanup.policy' ? 'To keep all records, set retention.ms=-1' : 'To get the default, delete the setting'
  throw new StreamBusError('INVALID_CONFIG', `${name} can't be empty. ${how}`)
}
