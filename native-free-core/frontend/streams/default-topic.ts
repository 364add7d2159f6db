/**
 * The topic `streams`, which is created together with its first stream.
 * Runs on: main. Touches: metadata through ClusterAccess, the audit log.
 */
import { defaultFactor } from '#core/cluster/placement/copy-rules.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { audited, type Requester } from '../auth/audit.js'
import type { OperationContext } from '../front-end-services.js'

export const defaultTopic = 'streams'

/** The right to create a stream in it is enough, because the requester chooses neither its name nor its settings. */
export async function createDefaultTopic({ cluster, audit }: OperationContext, requester: Requester): Promise<void> {
  const details = { partitions: 16, replicationFactor: defaultFactor(cluster.image()), configs: { kind: 'streams' } }
  const what = { operation: 'CreateTopic', resource: 'topic', resourceName: defaultTopic, details } as const
  const topic = { name: defaultTopic, topicId: cluster.newTopicId(), ...details }
  try {
    await audited(audit, requester, what, () => cluster.change({ type: 'createTopic', version: 1, ...topic }))
  } catch (error) {
    // Another broker created it first.
    if (StreamBusError.from(error).name !== 'TOPIC_ALREADY_EXISTS') throw error
  }
}
