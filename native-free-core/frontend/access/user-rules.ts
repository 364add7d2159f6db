/**
 * Refuses a user that could be mistaken for somebody else, or whose fields would have no effect.
 * Runs on: front-end threads. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { UserRow } from '#core/cluster/metadata/rows.js'
import type { Authenticator } from '../auth/authenticator.js'
import { anonymous, nobody } from '../auth/principal.js'
import { credentialsOf } from '../auth/user-index.js'
import { invalid, shown } from '../validation/problem.js'

/** These have a meaning of their own in ACLs, paths or the audit log. */
const reservedNames = [anonymous.name, nobody.name, '*', '.', '..']

export function checkName(name: string, authenticator: Authenticator): void {
  if (reservedNames.includes(name)) throw invalid(`the name ${shown(name)} is reserved. Choose another.`)
  if (name !== name.trim()) throw invalid(`the name ${shown(name)} begins or ends with a space. Remove it.`)
  if (/^(User|Group):/.test(name)) throw invalid(`${shown(name)} is how ACLs name a principal. Give the name alone.`)
  if (!authenticator.isFileAdmin(name)) return
  throw invalid(`${shown(name)} is an admin in the broker's tokens file. Change it there, or choose another name.`)
}

export function needsPrefixes(roles: readonly string[] = []): boolean {
  return !roles.includes('admin') && (roles.includes('produce') || roles.includes('consume'))
}

export function checkRoles(user: UserRow): void {
  const { name, roles = [], topics, groups } = user
  if (name.includes(':') && (roles.length > 0 || credentialsOf(user).size > 0)) {
    throw invalid(
      `${shown(name)} has a colon, so it gets its login and its roles from an OpenID provider. ` +
        'Give it ACLs, or choose a name without a colon.',
    )
  }
  const isLimited = needsPrefixes(roles)
  if (isLimited && topics === undefined) {
    throw invalid(`${shown(name)} has the roles ${roles.join(', ')}, but no topics. Add prefixes, or * for all topics.`)
  }
  if (isLimited || (topics ?? groups) === undefined) return
  const has = roles.length === 0 ? 'no role' : `the roles ${roles.join(', ')}`
  throw invalid(
    `prefixes limit the roles produce and consume, but ${shown(name)} has ${has}. ` +
      'Change the roles, or clear its topics and groups.',
  )
}

/** Checks only new credentials, so that an existing conflict can't block a revocation. */
export function checkCredentials(users: readonly UserRow[], authenticator: Authenticator): void {
  const claimed = new Map<string, string>()
  for (const user of users) {
    for (const credential of credentialsOf(user).keys()) {
      const owners = authenticator.ownersOf(credential)
      const owner = owners.includes(user.name) ? user.name : (owners[0] ?? claimed.get(credential) ?? user.name)
      claimed.set(credential, user.name)
      if (owner === user.name) continue
      const what = credential.startsWith('certificate') ? `the ${credential}` : `a token of ${shown(user.name)}`
      throw new StreamBusError('DUPLICATE_RESOURCE', `${what} already belongs to ${shown(owner)}`)
    }
  }
}
