/**
 * Warns of changes that succeed, but do less or more than they seem to.
 * Runs on: main. Touches: nothing.
 */
import type { Principal } from '../auth/principal.js'
import { issuerSettingsOf } from '../oidc/issuer-settings.js'
import type { OperationContext } from '../front-end-services.js'
import type { RequestedEdit, RowEdit } from './row-documents.js'

/** Call it after the change. */
export function warningsOf(context: OperationContext, edits: readonly RequestedEdit[], caller: Principal): string[] {
  // The right to set quotas doesn't include the right to learn which users exist.
  const seesUsers = caller.mayAdminister('describe')
  return [
    ...new Set(
      edits.flatMap((edit) => [
        ...ofUser(context, edit),
        ...ofAcl(context, edit),
        ...ofDenial(context, edit, caller),
        ...(seesUsers ? ofQuota(context, edit) : []),
      ]),
    ),
  ]
}

function* ofUser({ authenticator, cluster }: OperationContext, edit: RequestedEdit): Generator<string> {
  if (edit.table !== 'users' || edit.action === 'set') return
  const name = edit.action === 'edit' ? edit.name : edit.row.name
  const hasAcls = cluster.image().rows.aclVersionOf(`User:${name}`) > 0
  if (authenticator.fileEntriesOf(name).length > 0 && !('disabled' in edit)) {
    yield `the tokens file has an entry for ${name}, which keeps its token and its roles; delete it there`
  }
  if (edit.action === 'edit') {
    if (edit.password !== undefined && edit.password.length < 8)
      yield 'a password of under 8 characters is easy to guess'
    if (edit.disabled === true && name.includes(':')) {
      yield `the name ${name} can't be checked, because only its provider knows its users; check the spelling`
    }
    if (edit.expect === 'new' && hasAcls) yield `there already are ACLs for ${name}, and they apply to the new user`
  } else if (name.includes(':')) yield `an OpenID provider can still sign ${name} in; disable the user to prevent that`
  else if (hasAcls) yield `the ACLs of ${name} remain, and would apply to a new user of that name`
}

function* ofAcl(context: OperationContext, edit: RowEdit): Generator<string> {
  const { authenticator, cluster } = context
  if (edit.table !== 'acls' || edit.action !== 'set') return
  const { principal, permission, operation, resource } = edit.row
  if (permission === 'allow' && resource === 'cluster' && (operation === 'alter' || operation === 'all')) {
    yield `this lets ${principal} change users and ACLs, which is as good as the role admin`
  }
  const name = /^User:([^:*]+)$/.exec(principal)?.[1]
  if (name === undefined) return
  const user = cluster.image().rows.users.get(name)
  if (authenticator.isFileAdmin(name) || user?.roles?.includes('admin') === true) {
    yield `the user ${name} is an admin, so ACLs have no effect on it`
  } else yield* ofName(context, name, true)
}

function* ofQuota(context: OperationContext, edit: RowEdit): Generator<string> {
  const name = edit.table === 'quotas' && edit.action !== 'delete' ? edit.row.user : undefined
  if (typeof name !== 'string' || !context.authenticator.isRequired) return
  if (/^(User|Group):/.test(name)) yield `a quota takes the plain name of one user, so ${name} limits nobody`
  else if (!name.includes(':')) yield* ofName(context, name)
}

function* ofName(
  { authenticator, cluster, config }: OperationContext,
  name: string,
  mayBeGroup = false,
): Generator<string> {
  if (cluster.image().rows.users.get(name) !== undefined || authenticator.fileEntriesOf(name).length > 0) return
  const [issuer] = issuerSettingsOf(config.oidcIssuers)
  const user = issuer ? `; for the provider's user, write ${issuer.namePrefix}${name}` : ''
  const group = issuer && mayBeGroup ? `, and for its group, Group:${issuer.groupPrefix}${name}` : ''
  yield `there is no user ${name} yet${user}${group}`
}

function* ofDenial({ authorize, cluster }: OperationContext, edit: RowEdit, caller: Principal): Generator<string> {
  if (edit.table !== 'acls' || edit.action !== 'set') return
  const { permission, resource, pattern, name } = edit.row
  if (permission !== 'deny' || resource !== 'topic' || pattern !== 'literal' || name === '*') return
  if (!authorize(caller, 'describe', 'topic', name) || cluster.image().topicByName(name) !== undefined) return
  yield `there is no topic ${name} yet; to deny all names that begin with it, use a prefixed pattern (--prefix)`
}
