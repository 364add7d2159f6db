/**
 * DescribeSession: who the caller is, what it may do, and what the broker supports.
 * Runs on: front-end threads. Touches: nothing.
 */
import * as codecs from '#core/wire/protocol/codecs.generated.js'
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
    const { authorize, cluster, figures } = services.context
    const { principal, connectionId } = caller
    return {
      principal: principal.name,
      roles: principal.roles,
      topics: principal.isAdmin ? [everyTopic] : principal.topics,
      isAdmin: principal.isAdmin,
      seesBroker: authorize(principal, 'describe', 'cluster', ''),
      features: cluster.leaders === undefined ? features : [...features, 'cluster'],
      connectionId,
      brokerStartedMs: figures.startedMs,
    }
  },
}
