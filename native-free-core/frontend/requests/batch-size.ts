/**
 * Refuses a max.message.bytes that the broker can't honour, and explains which limit a batch has hit.
 * Runs on: front-end threads. Touches: nothing.
 */
import { batchesPerSetting, largestBatchBytes, largestBatchIn } from '#core/base/config/batch-limits.js'
import type { BrokerConfig, BrokerConfigKey } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { effectiveTopicConfig, isMigrating } from '#core/base/config/topic-config.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { MetadataImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'

type TopicConfigs = TopicImage['configs']

export interface SizedBroker {
  readonly config: BrokerConfig
  readonly shardCount: number
  readonly image: MetadataImage
}

interface BatchLimit {
  readonly sizeBytes: number
  /** Says what sets the limit and how to raise it. Both go into the message, because only that reaches every client. */
  readonly explain: (wantedBytes: number) => string
}

const MiB = 1 << 20
const setting = 'max.message.bytes'
const defaultBytes = Number(effectiveTopicConfig({})[setting])
const limitsByConfigs = new WeakMap<TopicConfigs, number>()
const jsonBytesByImage = new WeakMap<MetadataImage, { readonly version: number; readonly sizeBytes: number }>()

export function maxMessageBytesOf({ configs }: Pick<TopicImage, 'configs'>): number {
  let sizeBytes = limitsByConfigs.get(configs)
  if (sizeBytes === undefined)
    limitsByConfigs.set(configs, (sizeBytes = Number(effectiveTopicConfig(configs)[setting])))
  return sizeBytes
}

/** The longest JSON text of one of the topic's records. Base64 adds a third. */
export function jsonBytesOf(topic: TopicImage | undefined, usualBytes: number = fixedLimits.jsonFrameBytes): number {
  const sizeBytes = topic === undefined ? 0 : maxMessageBytesOf(topic)
  return sizeBytes > defaultBytes ? Math.max(usualBytes, Math.ceil(1.5 * sizeBytes)) : usualBytes
}

/** Like `jsonBytesOf`, for a request whose topic is not known yet. */
export function jsonBytesOfAny(image: MetadataImage): number {
  let known = jsonBytesByImage.get(image)
  if (known?.version !== image.version) {
    let sizeBytes: number = fixedLimits.jsonFrameBytes
    for (const topic of image.topics) sizeBytes = jsonBytesOf(topic, sizeBytes)
    jsonBytesByImage.set(image, (known = { version: image.version, sizeBytes }))
  }
  return known.sizeBytes
}

/**
 * The shard enforces the limit for all sizes. This check only keeps a large batch that it would refuse out of its ring.
 */
export function isFarTooLarge(topic: TopicImage, sizeBytes: number): boolean {
  if (sizeBytes <= defaultBytes) return false
  return sizeBytes > (isMigrating(topic.configs) ? largestBatchBytes : maxMessageBytesOf(topic))
}

/** Why a batch for the topic was refused. `where` names its partition. */
export function batchTooLarge(broker: SizedBroker, topic: TopicImage, where: string): StreamBusError {
  const ownBytes = isMigrating(topic.configs) ? largestBatchBytes : maxMessageBytesOf(topic)
  const limit = storageLimit(broker, topic.configs)
  if (limit.sizeBytes < ownBytes) {
    const what = `the record batch is larger than the broker can store, although the topic's ${setting} is ${ownBytes}`
    const message = `${where}: ${what}. ${limit.explain(ownBytes)}`
    const error = new StreamBusError('MESSAGE_TOO_LARGE', message, { remedy: 'Send smaller batches until then.' })
    return withReason(error, { reason: 'BROKER_LIMIT' })
  }
  const highest = ownBytes === largestBatchBytes ? ', the highest there is' : ''
  const what = 'The record batch is larger than the topic accepts'
  const message = `${where}: ${what}. Its ${setting} is ${ownBytes}${highest}.`
  return new StreamBusError('MESSAGE_TOO_LARGE', message, highest === '' ? {} : { remedy: 'Send smaller batches.' })
}

/**
 * Throws INVALID_CONFIG. A topic may keep the limit that it already has, so that its other settings can still change.
 */
export function checkBatchLimit(broker: SizedBroker, command: MetadataCommand): void {
  if (!('configs' in command) || isForDeadLetters(command)) return
  const { image } = broker
  const topic = command.name === undefined ? image.topicById(command.topicId!) : image.topicByName(command.name)
  // The metadata has a better error for creating a topic that exists, or altering one that doesn't.
  if ((topic === undefined) === (command.type === 'alterTopicConfig')) return
  const before = topic?.configs ?? {}
  const merged = Object.entries({ ...before, ...command.configs })
  const configs = Object.fromEntries(merged.filter(([, text]) => text !== ''))
  const wantedBytes = maxMessageBytesOf({ configs })
  // The metadata refuses a value that is out of range, and no setting would help.
  if (wantedBytes > largestBatchBytes) return
  const isKept = wantedBytes <= maxMessageBytesOf({ configs: before })
  if (wantedBytes <= defaultBytes || (isKept && journalKeyOf(configs) === journalKeyOf(before))) return
  const limits = [storageLimit(broker, configs), ...(isKept ? [] : transportLimits(broker.config))]
  const reasons = limits.filter(({ sizeBytes }) => sizeBytes < wantedBytes).map(({ explain }) => explain(wantedBytes))
  if (reasons.length === 0) return
  const message = `${setting} is ${wantedBytes}, which is more than the broker can honour. ${reasons.join('. ')}`
  throw new StreamBusError('INVALID_CONFIG', message, { remedy: `Or choose a lower ${setting}.` })
}

/** Clients create their dead-letter topic with exactly these settings, and would stop if it were refused. */
function isForDeadLetters({ type, configs }: Extract<MetadataCommand, { configs: unknown }>): boolean {
  const isSame = configs['retention.ms'] === '-1' && configs[setting] === String(largestBatchBytes)
  return type === 'createTopic' && isSame && Object.keys(configs).length === 2
}

function journalKeyOf(configs: TopicConfigs): keyof typeof batchesPerSetting {
  return effectiveTopicConfig(configs)['flush'] === 'commit' ? 'journalMemoryBytes' : 'volatileMemoryBytes'
}

function storageLimit({ config, shardCount }: SizedBroker, configs: TopicConfigs): BatchLimit {
  const key = journalKeyOf(configs)
  return limitOf(key, largestBatchIn(config, key, shardCount), batchesPerSetting[key])
}

function transportLimits(config: BrokerConfig): BatchLimit[] {
  const ofShare = (key: BrokerConfigKey, factor: number): BatchLimit =>
    limitOf(key, Math.floor(Number(config[key]) / factor), factor)
  const ofKafka =
    config.kafkaPort < 0 ? [] : [ofShare('maxKafkaRequestBytes', 1.01), ofShare('maxKafkaBufferBytes', 1.25)]
  return [ofShare('maxFrameBytes', 1), ofShare('maxInFlightBytes', 1.25), ...ofKafka]
}

/** The setting must be `factor` times the size of a batch. */
function limitOf(key: BrokerConfigKey, sizeBytes: number, factor: number): BatchLimit {
  const explain = (wantedBytes: number): string =>
    `The broker's ${key} allows batches of up to ${sizeBytes} bytes; ` +
    `raise it to ${Math.ceil((factor * wantedBytes) / MiB)}MiB`
  return { sizeBytes, explain }
}
