/**
 * Refuses to tier a topic on a broker without an archive.
 * Runs on: front-end threads. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { isTiered } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'

export function checkArchiveSetting({ archiveUrl }: Pick<BrokerConfig, 'archiveUrl'>, command: MetadataCommand): void {
  if (archiveUrl !== '' || !('configs' in command) || !isTiered(command.configs)) return
  throw new StreamBusError(
    'INVALID_CONFIG',
    'topic configuration remote.storage.enable is "true", but the broker has no archive; set archiveUrl first',
  )
}
