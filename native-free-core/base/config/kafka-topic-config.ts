/**
 * A topic's configuration as Kafka's tools see it: every setting of Kafka, with the value that was set.
 * Runs on: front-end threads. Touches: nothing.
 */
import { type KafkaSetting, kafkaTopicSettings } from './kafka-topic-settings.js'
import { impliedDefaultsOf, topicRowOf } from './topic-config.js'

export interface DescribedSetting {
  readonly name: string
  readonly value: string
  readonly isDefault: boolean
  readonly type: KafkaSetting['type']
  readonly documentation: string
}

const withoutEffect = "Stored for Kafka's tools. It has no effect in StreamBus."
const ofCompression = 'The codec of the stored batches, on brokers with applyCompressionType.'

/** Settings that Kafka lacks appear only where they were set. */
export function describeKafkaSettings(entries: Readonly<Record<string, string>>): DescribedSetting[] {
  const implied = impliedDefaultsOf(entries)
  return Object.keys({ ...kafkaTopicSettings, ...entries }).map((name) => {
    const setting = kafkaTopicSettings[name]
    const row = topicRowOf(name)
    const ownDefault = row?.defaultValue === Number.MAX_SAFE_INTEGER ? 2n ** 63n - 1n : row?.defaultValue
    return {
      name,
      value: entries[name] ?? implied[name] ?? setting?.defaultValue ?? String(ownDefault),
      isDefault: entries[name] === undefined,
      type: setting?.type ?? 'string',
      documentation: row?.description ?? (name === 'compression.type' ? ofCompression : withoutEffect),
    }
  })
}
