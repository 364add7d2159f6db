/**
 * Sends a batch to the audit topic, which it creates at the first entry.
 * Runs on: main. Touches: the metadata, the topic's leader.
 */
import { auditTopicName } from '#core/cluster/metadata/internal-topics.js'
import type { BaseServices } from '../front-end-services.js'
import { InternalTopics } from '../requests/internal-topics.js'
import { produceOwnBatch } from '../requests/own-batch.js'

export async function writeAuditBatch(services: BaseServices, bytes: Uint8Array): Promise<void> {
  const { cluster, config } = services.context
  const retention = {
    'retention.ms': String(config.auditRetentionMs),
    'retention.bytes': String(config.auditRetentionBytes),
  }
  const { partitionId } = (await new InternalTopics(cluster).ensure(auditTopicName, retention)).partitions[0]!
  await produceOwnBatch(services, partitionId, bytes)
}
