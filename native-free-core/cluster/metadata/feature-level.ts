/**
 * Refuses commands that would stop a broker of an older release while the cluster is being upgraded. The level never
 * decreases, so the broker that proposes a command can decide.
 * Runs on: main. Touches: nothing.
 */
import { effectiveTopicConfig, isTiered, queueSettingIn } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isAuditRetentionChange } from './audit-retention.js'
import type { MetadataCommand } from './metadata-command.js'
import type { MetadataImage } from './metadata-image.js'

const settingsOfLevel1 = new Set([
  'flush',
  'flush.ms',
  'index.interval.bytes',
  'max.message.bytes',
  'message.timestamp.type',
  'message.timestamp.before.max.ms',
  'message.timestamp.after.max.ms',
  'min.insync.replicas',
  'retention.bytes',
  'retention.ms',
  'segment.bytes',
  'segment.index.bytes',
  'segment.ms',
])

const releaseOfLevel = {
  2: '0.8',
  3: '0.9',
  4: '0.10',
  5: '0.14',
  6: '0.16',
  7: '0.18',
  8: '0.25',
  9: '0.26',
  10: '0.27',
  11: '0.28',
}

export function hasTransactions({ cluster }: MetadataImage): boolean {
  return cluster === undefined || cluster.featureLevel >= 3
}

export function hasLevel4({ cluster }: MetadataImage): boolean {
  return cluster === undefined || cluster.featureLevel >= 4
}

export function mayArchive({ cluster }: MetadataImage): boolean {
  return cluster === undefined || cluster.featureLevel >= 5
}

export function hasLevel6({ cluster }: MetadataImage): boolean {
  return cluster === undefined || cluster.featureLevel >= 6
}

export function hasLevel8({ cluster }: MetadataImage): boolean {
  return cluster === undefined || cluster.featureLevel >= 8
}

export function hasLevel9({ cluster }: MetadataImage): boolean {
  return cluster === undefined || cluster.featureLevel >= 9
}

export function hasLevel10({ cluster }: MetadataImage): boolean {
  return cluster === undefined || cluster.featureLevel >= 10
}

export function requireLevel2(image: MetadataImage, what: string): void {
  requireLevel(image, 2, what)
}

export function requireLevel(
  { cluster, brokers }: MetadataImage,
  level: keyof typeof releaseOfLevel,
  what: string,
): void {
  if (cluster === undefined || cluster.featureLevel >= level) return
  const old = brokers.filter(({ featureLevel = 0 }) => featureLevel < level).map(({ brokerId }) => brokerId)
  const release = releaseOfLevel[level]
  const message = `${what} needs release ${release} or later on every broker; upgrade broker ${old.join(', ')} first`
  throw new StreamBusError('INVALID_REQUEST', message, { remedy: 'Try again when every broker is upgraded.' })
}

function isOfLevel4(name: string, text: string): boolean {
  if (name === 'message.timestamp.type') return text === 'LogAppendTime'
  return name === 'delete.retention.ms' && text.startsWith('-')
}

/** Before level 4, brokers know only one order of the two cleanup policies. */
export function inKnownSpelling(image: MetadataImage, command: MetadataCommand): MetadataCommand {
  if (hasLevel4(image) || !('configs' in command) || command.configs['cleanup.policy'] !== 'delete,compact')
    return command
  return { ...command, configs: { ...command.configs, 'cleanup.policy': 'compact,delete' } }
}

/** Older releases don't check settings when they replay a command, so these need a version that stops them. */
export function inRequiredVersion(command: MetadataCommand): MetadataCommand {
  if (command.type !== 'createTopic' && command.type !== 'alterTopicConfig') return command
  return queueSettingIn(command.configs) === undefined ? command : { ...command, version: 3 }
}

export function checkFeatureLevel(image: MetadataImage, command: MetadataCommand): void {
  if (command.type === 'addPartitions') requireLevel2(image, 'adding partitions')
  if ('assignment' in command || 'assignments' in command) requireLevel(image, 4, 'assigning partitions to brokers')
  if (command.type === 'noteArchive' || command.type === 'markTopic') requireLevel(image, 5, 'the archive')
  if (command.type === 'changeRows') requireLevel(image, 6, 'storing users, ACLs, quotas or settings')
  if (command.type === 'useQueues') requireLevel(image, 8, 'a queue')
  if (command.type === 'unassignPartitions') requireLevel(image, 9, 'removing an assignment')
  if (isAuditRetentionChange(command)) requireLevel(image, 9, "changing the audit topic's retention")
  if (!('configs' in command)) return
  const queueSetting = queueSettingIn(command.configs)
  if (queueSetting !== undefined) requireLevel(image, 8, `topic configuration ${queueSetting}`)
  if ('backup.enable' in command.configs || isTiered(command.configs)) requireLevel(image, 5, 'the archive')
  if ('schema.validation' in command.configs) requireLevel(image, 7, 'checking schemas')
  if ('migrating' in command.configs) requireLevel(image, 3, 'a migration')
  const inForce = effectiveTopicConfig(command.configs)
  for (const [name, text] of Object.entries(command.configs)) {
    if (isOfLevel4(name, text)) requireLevel(image, 4, `topic configuration ${name}=${text}`)
    const isOld = name === 'cleanup.policy' ? text === 'delete' : settingsOfLevel1.has(name) && inForce[name] === text
    if (!isOld && text !== '') requireLevel2(image, `topic configuration ${name}=${text}`)
  }
}
