/**
 * Changes a topic for a caller: checks the right, writes the audit log, and can stop short of the change.
 * Runs on: Kafka worker. Touches: the metadata, through main.
 */
import { rowOf } from '#core/frontend/auth/authorize.js'
import { checkBatchLimit } from '#core/frontend/requests/batch-size.js'
import { checkFeatureLevel } from '#core/cluster/metadata/feature-level.js'
import { encodeCommand, type MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { MetadataState } from '#core/cluster/metadata/metadata-state.js'
import { checkTopicName } from '#core/cluster/metadata/topic-name.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ListenerCall } from '../api.js'
import { failureOf, type KafkaOutcome, success } from '../kafka-errors.js'

export interface TopicChange {
  /** The message of StreamBus's protocol that does the same. */
  readonly operation: string
  readonly command: MetadataCommand & { readonly name: string }
  /** For the audit log. */
  readonly details: Readonly<Record<string, unknown>>
  readonly validateOnly: boolean
}

export async function changeTopic({ broker, caller }: ListenerCall, change: TopicChange): Promise<void> {
  const { operation, command, details } = change
  checkTopicName(command.name)
  broker.services.requireRight(caller, rowOf(operation), command.name)
  if (change.validateOnly) {
    rehearse(broker.image(), command)
    return checkBatchLimit(
      { config: broker.config, shardCount: broker.router.proxies.length, image: broker.image() },
      command,
    )
  }
  await broker.services.administer(caller, operation, command.name, details, () => broker.cluster.change(command))
}

/** Runs the command on a copy of the metadata. */
function rehearse(image: MetadataImage, command: MetadataCommand): void {
  checkFeatureLevel(image, command)
  const result = new MetadataState(new MetadataImage(image)).apply(encodeCommand(command), image.version + 1)
  if (!result.ok) throw new StreamBusError(result.error, result.message)
}

export function outcomeOf(work: Promise<unknown>): Promise<KafkaOutcome> {
  return work.then(
    () => success,
    (error: unknown) => failureOf(error, 'admin'),
  )
}
