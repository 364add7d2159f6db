/**
 * Finds the rule that allows or refuses an operation, for `streambus acl explain` and for refusals.
 * Runs on: front-end threads. Touches: nothing.
 */
import { isGuardedTopicName } from '#core/cluster/metadata/internal-topics.js'
import { type AclRow, clusterResourceName } from '#core/cluster/metadata/rows.js'
import { type AclOperation, type AclResource, bitsOf, rightBits } from '#core/coordinators/common/acl-index.js'
import { type Principal, rightsOfRole } from './principal.js'
import { scopeOf } from '#core/coordinators/common/listed-rights.js'

export interface Explanation {
  readonly isAllowed: boolean
  /** `default` means that no rule matches, which refuses. */
  readonly decidedBy: 'admin' | 'role' | 'acl' | 'default'
  readonly acl?: AclRow
  /** The rule in words, such as `the role consume allows it`. */
  readonly reason: string
}

/** `principal` must come from `withAcls`. The name of the cluster is ignored. */
export function explain(
  principal: Principal,
  operation: Exclude<AclOperation, 'all'>,
  resource: AclResource,
  name = '',
): Explanation {
  if (principal.isAdmin) return { isAllowed: true, decidedBy: 'admin', reason: 'the role admin allows everything' }
  if (resource === 'topic' && operation === 'create') {
    const onCluster = explain(principal, operation, 'cluster')
    if (onCluster.isAllowed) return onCluster
  }
  const own = explainByName(principal, operation, resource, name)
  if (own.isAllowed || resource !== 'topic' || operation !== 'delete' || !principal.mayAdminister('delete')) return own
  return { ...own, reason: `${own.reason}; a permission on the cluster still allows deleting the whole topic` }
}

function explainByName(
  principal: Principal,
  operation: AclOperation,
  resource: AclResource,
  name: string,
): Explanation {
  const bit = rightBits[operation]
  const rights = principal.rights[resource]
  const acls = rights
    .matching(resource === 'cluster' ? clusterResourceName : name)
    .filter((acl) => (bitsOf(acl) & bit) !== 0)
  const denial = acls.find(({ permission }) => permission === 'deny')
  if (denial !== undefined) return byAcl(denial, operation)
  if ((rights.byRole(name) & bit) !== 0) {
    const role = principal.roles.find((one) => (rightsOfRole(one, resource) & bit) !== 0)!
    return { isAllowed: true, decidedBy: 'role', reason: `the role ${role} allows it` }
  }
  if (acls[0] !== undefined) return byAcl(acls[0], operation)
  const isOwn = resource === 'topic' && isGuardedTopicName(name)
  const hint = isOwn ? "; StreamBus's own topics need an ACL with their whole name" : ''
  return { isAllowed: false, decidedBy: 'default', reason: `no role or ACL allows it${hint}` }
}

function byAcl(acl: AclRow, asked: AclOperation): Explanation {
  const { principal, permission, operation } = acl
  const isAllowed = permission === 'allow'
  const implied = operation === asked || operation === 'all' ? '' : `, which implies ${asked}`
  const reason = `an ACL of ${principal} ${isAllowed ? 'allows' : 'denies'} ${operation} on ${scopeOf(acl)}${implied}`
  return { isAllowed, decidedBy: 'acl', acl, reason }
}
