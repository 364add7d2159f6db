/**
 * Holds back what a broker of an older release can't do while the cluster is being upgraded. Levels up to
 * `oldestFeatureLevel` need no check, because older brokers are refused as peers. The level never decreases.
 * Runs on: main. Touches: nothing.
 */
import { queueSettingIn } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataCommand } from './metadata-command.js'
import type { MetadataImage } from './metadata-image.js'

const releaseOfLevel = { 10: '0.27', 11: '0.28' }

export function hasLevel10({ cluster }: MetadataImage): boolean {
  return cluster === undefined || cluster.featureLevel >= 10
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

/** Older releases don't check settings when they replay a command, so these need a version that stops them. */
export function inRequiredVersion(command: MetadataCommand): MetadataCommand {
  if (command.type !== 'createTopic' && command.type !== 'alterTopicConfig') return command
  return queueSettingIn(command.configs) === undefined ? command : { ...command, version: 3 }
}
