/**
 * Who may write to a topic that is being migrated: only copied batches get in, and only from those who could also end
 * the migration. Choosing offsets is more than a producer may do.
 * Runs on: Kafka worker. Touches: nothing.
 */
import { isMigrating } from '#core/base/config/topic-config.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { authorizeByRole, rowOf } from '#core/frontend/auth/authorize.js'
import { writeToMigratingTopic } from '#core/frontend/requests/operation-texts.js'
import { isCopied } from '#core/storage/log/copied-batch.js'
import type { PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import type { KafkaCaller } from '../api.js'

const { operation, resource } = rowOf('AlterTopicConfig')

export function refusalWhileMigrating({ principal }: KafkaCaller, place: PartitionPlace, batch: Uint8Array) {
  const { name, configs } = place.topic
  if (!isMigrating(configs)) return undefined
  const isCopy = isCopied(new DataView(batch.buffer, batch.byteOffset, batch.length), 0, batch.length)
  if (isCopy && authorizeByRole(principal, operation, resource, name)) return undefined
  return { code: errorTable.INVALID_TOPIC_EXCEPTION.code, explain: () => writeToMigratingTopic(place).message }
}
