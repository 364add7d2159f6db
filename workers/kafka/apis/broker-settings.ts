/**
 * The broker's configuration under the names that Kafka's tools look for.
 * Runs on: Kafka worker. Touches: nothing.
 */
import { defaultFactor } from '#core/cluster/placement/copy-rules.js'
import { type BrokerConfig, brokerConfigOf } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { brokerKeysByKafkaName, topicDefaultNames } from '#core/base/config/kafka-broker-names.js'
import { type DescribedSetting, describeKafkaSettings } from '#core/base/config/kafka-topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { groupConfigsRow } from '#core/frontend/auth/authorize.js'
import { addressText } from '#core/frontend/workers/advertised.js'
import type { ListenerCall } from '../api.js'
import type { KafkaThread } from '../kafka-thread.js'

const deleteOperation = 1

/** As in Kafka's sample configuration, the first listener is named after its security protocol. */
function listenerSettings({ config, cluster: { own, ports }, settings }: KafkaThread): Record<string, string> {
  const protocol = `${settings.tokens ? 'SASL_' : ''}${settings.tls ? 'SSL' : 'PLAINTEXT'}`
  const listeners = [{ name: protocol, port: ports.internal, address: own!.internal }]
  if (own!.external) listeners.push({ name: 'EXTERNAL', port: ports.external, address: own!.external })
  return {
    'advertised.listeners': listeners.map(({ name, address }) => `${name}://${addressText(address)}`).join(),
    'listener.security.protocol.map': listeners.map(({ name }) => `${name}:${protocol}`).join(),
    listeners: listeners.map(({ name, port }) => `${name}://${addressText({ host: config.host, port })}`).join(),
  }
}

/**
 * Kafka's tools can't set anything on one broker, so a deletion succeeds without doing anything.
 * kafka-reassign-partitions deletes its throttles after each --verify and --cancel. Throws INVALID_REQUEST for any
 * other change.
 */
export function checkBrokerEdits(
  { broker, caller }: ListenerCall,
  edits: readonly { readonly name: string; readonly configOperation?: number }[],
): void {
  broker.services.admission.admit(caller, 'AlterBrokerConfig')
  const edit = edits.find(({ configOperation }) => configOperation !== deleteOperation)
  if (edit === undefined) return
  const how = edit.name.endsWith('.throttled.rate')
    ? "Leave out the throttle: each broker's catchUpBytesPerSecond limits moves"
    : 'Use its configuration file or `streambus broker config set`, or --entity-default for all brokers'
  throw new StreamBusError('INVALID_REQUEST', `Kafka's tools can't set ${edit.name.slice(0, 100)} on a broker. ${how}`)
}

function valuesOf(config: BrokerConfig): Record<string, string | number | boolean> {
  return {
    ...Object.fromEntries(Object.entries(brokerKeysByKafkaName).map(([name, key]) => [name, config[key]])),
    'connections.max.idle.ms': fixedLimits.kafkaIdleMs,
    'delete.topic.enable': true,
    // Rounded up: 0 is not valid in Kafka.
    'offsets.retention.minutes': Math.ceil(config.offsetsRetentionMs / 60_000),
  }
}

const defaultValues = valuesOf(brokerConfigOf())

/** Returns the type that Kafka gives the setting, provided that the value fits in it. */
function typeOf(name: string, value: string | number | boolean): DescribedSetting['type'] {
  if (typeof value === 'boolean') return 'boolean'
  if (typeof value === 'string') return /(listeners|dirs)$/.test(name) ? 'list' : 'string'
  return name === 'connections.max.idle.ms' || value >= 2 ** 31 ? 'long' : 'int'
}

export function brokerSettings(thread: KafkaThread): DescribedSetting[] {
  const { config, cluster, settings } = thread
  const own = Object.entries({
    ...listenerSettings(thread),
    ...valuesOf(config),
    'broker.id': config.brokerId,
    'default.replication.factor': defaultFactor(cluster.image()),
    'log.dirs': settings.dataFolder,
    'node.id': config.brokerId,
  }).map(([name, value]): DescribedSetting => {
    const isDefault = value === defaultValues[name]
    return { name, value: String(value), isDefault, type: typeOf(name, value), documentation: '' }
  })
  const defaults = describeKafkaSettings({}).filter(({ name }) => name in topicDefaultNames)
  return [...own, ...defaults.map((setting) => ({ ...setting, name: topicDefaultNames[setting.name]! }))]
}

/** All consumer groups have the same settings, whether they exist or not. */
export function groupSettings({ broker, caller }: ListenerCall, groupId: string): DescribedSetting[] {
  broker.services.admission.rights.enforce(caller, groupConfigsRow, groupId)
  const value = String(fixedLimits.consumerSessionMs)
  return [{ name: 'consumer.session.timeout.ms', value, isDefault: true, type: 'int', documentation: '' }]
}
