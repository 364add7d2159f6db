/**
 * Sends a batch to the audit topic, which it creates at the first entry.
 * Runs on: main. Touches: the metadata, the topic's leader.
 */
import { auditTopicName } from '#core/cluster/metadata/internal-topics.js'
import { brokerAccount } from '../fair/account.js'
import type { BaseServices } from '../requests/front-end-services.js'
import { InternalTopics } from '../requests/internal-topics.js'
import type { ProduceOutcome } from '../shards/produce-target.js'

export async function writeAuditBatch(services: BaseServices, bytes: Uint8Array): Promise<void> {
  const { cluster, config, router, loop } = services.context
  const retention = {
    'retention.ms': String(config.auditRetentionMs),
    'retention.bytes': String(config.auditRetentionBytes),
  }
  const { partitionId } = (await new InternalTopics(cluster).ensure(auditTopicName, retention)).partitions[0]!
  const code = await new Promise<number>((resolve) => {
    const owner = { account: brokerAccount, produced: (outcome: ProduceOutcome) => resolve(outcome.code) }
    const batch = { token: 0, partitionId, acks: -1, bytes, start: 0, length: bytes.length, startedMs: loop.nowMs() }
    const refusal = (router.forwarder ?? router.shardFor(partitionId).proxy).produce(owner, batch)
    if (refusal !== 0) resolve(refusal)
    router.flushShards()
  })
  if (code !== 0) throw services.refusalOf(code, partitionId, -1)
}
