/**
 * DescribeSession: who the caller is, what it may do, and what the broker supports.
 * Runs on: front-end threads. Touches: nothing.
 */
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { tracingLinkFeature } from '#core/wire/protocol/tracing.js'
import { everyTopic } from '../auth/principal.js'
import type { Operation } from './operation.js'

/** Features that a client can't assume the broker has. */
const features: readonly string[] = ['filters', 'groups']

export const describeSession: Operation<codecs.DescribeSessionRequest, codecs.DescribeSessionResponse> = {
  name: 'DescribeSession',
  read: codecs.readDescribeSessionRequest,
  write: codecs.writeDescribeSessionResponse,
  run(services, caller) {
    services.admission.admit(caller, 'DescribeSession')
    const { authorize, cluster, config, figures } = services.context
    const { principal, connectionId } = caller
    const offered = cluster.leaders === undefined ? [...features] : [...features, 'cluster']
    // Tickets go to the visitors of web pages, who shouldn't learn internal addresses.
    if (config.tracingLink !== '' && principal.ticket === undefined)
      offered.push(tracingLinkFeature + config.tracingLink)
    return {
      principal: principal.name,
      roles: principal.roles,
      topics: principal.isAdmin ? [everyTopic] : principal.topics,
      isAdmin: principal.isAdmin,
      seesBroker: authorize(principal, 'describe', 'cluster', ''),
      features: offered,
      connectionId,
      brokerStartedMs: figures.startedMs,
    }
  },
}
