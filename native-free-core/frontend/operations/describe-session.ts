/**
 * DescribeSession: who the caller is, what it may do, and what the broker supports.
 * Runs on: front-end threads. Touches: nothing.
 */
import { auditTopicName, hasRegistry } from '#core/cluster/metadata/internal-topics.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { tracingLinkFeature } from '#core/wire/protocol/tracing.js'
import { everyTopic, type Principal } from '../auth/principal.js'
import type { Operation } from './operation.js'
import type { AclRow } from '#core/cluster/metadata/rows.js'
import { bitsOf, isWildcard, rightBits } from '#core/coordinators/common/acl-index.js'
import { featureOfRight, moreRightsFeature } from '#core/coordinators/common/listed-rights.js'

/** Features that a client can't assume the broker has. */
const features: readonly string[] = ['filters', 'groups', 'queues']

export const maxListedRights = 500
const listed = new WeakMap<Principal, readonly string[]>()

/** Leaves out the ACLs for names that the caller has no right to, because a denial would reveal what it hides. */
function listedRights(principal: Principal): readonly string[] {
  const known = listed.get(principal)
  if (known !== undefined) return known
  const isShown = (acl: AclRow): boolean => {
    if (acl.resource === 'cluster' || isWildcard(acl)) return true
    const needed = acl.permission === 'deny' ? rightBits.describe : bitsOf(acl)
    return (principal.rights[acl.resource].within(acl) & needed) !== 0
  }
  const all = principal.acls.flatMap(({ rows }) => rows)
  const isOfCluster = ({ resource }: AclRow): boolean => resource === 'cluster'
  const first = [...all.filter(isOfCluster), ...all.filter((acl) => !isOfCluster(acl))].slice(0, maxListedRights)
  const rights = [...new Set(first.filter(isShown).map(featureOfRight))]
  if (all.length > first.length) rights.push(moreRightsFeature)
  listed.set(principal, rights)
  return rights
}

export const describeSession: Operation<codecs.DescribeSessionRequest, codecs.DescribeSessionResponse> = {
  name: 'DescribeSession',
  read: codecs.readDescribeSessionRequest,
  write: codecs.writeDescribeSessionResponse,
  run(services, caller) {
    services.admission.admit(caller, 'DescribeSession')
    const { authorize, cluster, config, figures } = services.context
    const { principal, connectionId } = caller
    const offered = cluster.leaders === undefined ? [...features] : [...features, 'cluster']
    if (services.context.audit.topic && authorize(principal, 'read', 'topic', auditTopicName)) offered.push('audit')
    if (cluster.archive !== undefined && authorize(principal, 'describe', 'cluster', '')) offered.push('backups')
    if (hasRegistry(cluster.image())) offered.push('schemas')
    // Tickets go to the visitors of web pages, who shouldn't learn internal addresses.
    if (config.tracingLink !== '' && principal.ticket === undefined)
      offered.push(tracingLinkFeature + config.tracingLink)
    return {
      principal: principal.name,
      roles: principal.roles,
      topics: principal.isAdmin ? [everyTopic] : principal.topics,
      isAdmin: principal.isAdmin,
      seesBroker: authorize(principal, 'describe', 'cluster', ''),
      features: [...offered, ...listedRights(principal)],
      connectionId,
      brokerStartedMs: figures.startedMs,
    }
  },
}
