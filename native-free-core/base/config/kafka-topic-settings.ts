/**
 * The topic settings of Kafka 4.3 and the values that Kafka accepts, so that a tool can copy any topic's configuration.
 * Runs on: every thread. Touches: nothing. Source: Kafka's topic configuration reference.
 */
export interface KafkaSetting {
  readonly type: 'boolean' | 'string' | 'int' | 'long' | 'double' | 'list'
  /** Only settings that the topic table lacks have a default here. Of those, only compression.type has an effect. */
  readonly defaultValue?: string
  readonly min?: number
  readonly max?: number
  readonly choices?: readonly string[]
}

const maxLong = '9223372036854775807'
const off = { type: 'boolean', defaultValue: 'false', choices: ['true', 'false'] } as const
const either = { type: 'boolean', choices: ['true', 'false'] } as const
const throttledReplicas = { type: 'list', defaultValue: '' } as const
/** Every thread keeps a topic's settings in memory. */
const maxTextLength = 1024

export const kafkaTopicSettings: Readonly<Record<string, KafkaSetting>> = {
  'cleanup.policy': { type: 'list' },
  'compression.gzip.level': { type: 'int', defaultValue: '-1', min: -1, max: 9 },
  'compression.lz4.level': { type: 'int', defaultValue: '9', min: 1, max: 17 },
  'compression.type': {
    type: 'string',
    defaultValue: 'producer',
    choices: ['producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'],
  },
  'compression.zstd.level': { type: 'int', defaultValue: '3', min: -131_072, max: 22 },
  'delete.retention.ms': { type: 'long', min: 0 },
  'file.delete.delay.ms': { type: 'long', defaultValue: '60000', min: 0 },
  'flush.messages': { type: 'long', defaultValue: maxLong, min: 1 },
  'flush.ms': { type: 'long', min: 0 },
  'follower.replication.throttled.replicas': throttledReplicas,
  'index.interval.bytes': { type: 'int', min: 0 },
  'leader.replication.throttled.replicas': throttledReplicas,
  'local.retention.bytes': { type: 'long', min: -2 },
  'local.retention.ms': { type: 'long', min: -2 },
  'max.compaction.lag.ms': { type: 'long', min: 1 },
  'max.message.bytes': { type: 'int', min: 0 },
  'message.timestamp.after.max.ms': { type: 'long', min: 0 },
  'message.timestamp.before.max.ms': { type: 'long', min: 0 },
  'message.timestamp.type': { type: 'string' },
  'min.cleanable.dirty.ratio': { type: 'double' },
  'min.compaction.lag.ms': { type: 'long', min: 0 },
  'min.insync.replicas': { type: 'int', min: 1 },
  preallocate: off,
  'remote.log.copy.disable': either,
  'remote.log.delete.on.disable': either,
  'remote.storage.enable': either,
  'retention.bytes': { type: 'long' },
  'retention.ms': { type: 'long', min: -1 },
  'segment.bytes': { type: 'int', min: 1_048_576 },
  'segment.index.bytes': { type: 'int', min: 4 },
  'segment.jitter.ms': { type: 'long', defaultValue: '0', min: 0 },
  'segment.ms': { type: 'long', min: 1 },
  'unclean.leader.election.enable': off,
}

export function kafkaSettingOf(name: string): KafkaSetting | undefined {
  return Object.hasOwn(kafkaTopicSettings, name) ? kafkaTopicSettings[name] : undefined
}

/** Validates an integer setting, or any setting that has no effect. */
export function isKafkaValue(setting: KafkaSetting, text: string): boolean {
  if (text.length > maxTextLength) return false
  if (setting.choices !== undefined) return setting.choices.includes(text.toLowerCase())
  if (setting.type === 'list') return /^[\d:,* ]*$/.test(text)
  const [least, most] = rangeOf(setting)
  return /^-?\d+$/.test(text) && BigInt(text) >= least && BigInt(text) <= most
}

export function kafkaExpectationOf(setting: KafkaSetting): string {
  if (setting.type === 'list') return `* or PARTITION:BROKER,... in up to ${maxTextLength} characters`
  return setting.choices?.join(', ') ?? rangeOf(setting).join(' to ')
}

function rangeOf({ type, min, max }: KafkaSetting): [bigint, bigint] {
  const most = BigInt(type === 'long' ? maxLong : 2 ** 31 - 1)
  return [BigInt(min ?? -most - 1n), BigInt(max ?? most)]
}
