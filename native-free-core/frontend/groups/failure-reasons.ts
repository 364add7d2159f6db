/**
 * Hides why a record has failed from users who may not read its topic, because the reason may quote the record.
 * Runs on: front-end threads. Touches: nothing.
 */
import { objectOf } from '#core/base/text/json-shape.js'

export const hiddenReason = 'the reason may quote a topic that you may not read'

const isString = (value: unknown): boolean => typeof value === 'string'
const hasStopped = objectOf({ stopped: isString })
const hasFailed = objectOf({ failures: objectOf({ reason: isString }) })

/** Our consumers commit `{"stopped":"why"}`, and those of gRPC `{"failures":{"reason":"why"}}` too. */
export function withoutReasons(metadata: string): string {
  if (!/"(stopped|failures)":/.test(metadata)) return metadata
  try {
    const facts = JSON.parse(metadata) as { stopped?: string; failures?: { reason?: string } }
    if (!hasStopped(facts) && !hasFailed(facts)) return metadata
    if (hasStopped(facts)) facts.stopped = hiddenReason
    if (hasFailed(facts)) facts.failures!.reason = hiddenReason
    return JSON.stringify(facts)
  } catch {
    // Another program wrote this metadata.
    return metadata
  }
}
