/**
 * Keeps dead letters from expiring in a topic that was created without a retention of its own.
 * Runs on: front-end threads. Touches: metadata, the audit log.
 */
import { topicConfigOf } from '#core/base/config/topic-config.js'
import { audited, type Requester } from '../auth/audit.js'
import type { BaseServices } from '../front-end-services.js'

const configs = { 'retention.ms': '-1' }

/**
 * A letter is unfinished work. A retention that somebody has chosen stays, and a missing topic is ignored. The caller
 * has checked that the topic's letters may be written.
 */
export async function keepLetters({ context }: BaseServices, requester: Requester, name: string): Promise<void> {
  const topic = context.cluster.image().topicByName(name)
  if (topic === undefined || topic.isInternal === true || 'retention.ms' in topic.configs) return
  if (topicConfigOf(topic.configs).totalRetentionMs < 0) return
  const what = { operation: 'KeepDeadLetters', resource: 'topic', resourceName: name, details: { configs } } as const
  await audited(context.audit, requester, { ...what, isAllowed: true }, () =>
    context.cluster.change({ type: 'alterTopicConfig', version: 1, name, configs }),
  )
}
