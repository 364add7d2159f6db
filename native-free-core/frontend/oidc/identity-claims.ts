/**
 * Reads the name and the groups from a verified token's claims, and finds the roles of those groups.
 * Runs on: front-end threads. Touches: nothing.
 */
import { oidcLimits } from '#core/base/config/oidc-limits.js'
import { everyTopic, type Role, roleNames } from '../auth/principal.js'
import type { IssuerSettings } from './issuer-settings.js'
import type { Claims } from './oidc-platform.js'
import { quoted, refused } from './refusals.js'

/** Throws SASL_AUTHENTICATION_FAILED. */
export function nameOf(claims: Claims, { nameClaim, namePrefix }: IssuerSettings): string {
  if (nameClaim === 'email' && [false, 'false'].some((no) => no === claims['email_verified'])) {
    throw refused("the provider hasn't verified its email address")
  }
  return prefixed(namePrefix, claimAt(claims, nameClaim), `its claim ${nameClaim}`)
}

/** Throws SASL_AUTHENTICATION_FAILED unless it can return every group, because a denial may name any of them. */
export function groupsOf(claims: Claims, { groupsClaim, groupPrefix }: IssuerSettings): string[] {
  const groups = [claimAt(claims, groupsClaim) ?? []].flat()
  const remedy = 'Let the provider send only the groups that matter to StreamBus.'
  if (claimAt(claims['_claim_names'], groupsClaim) !== undefined) {
    throw refused(`the provider left out the claim ${groupsClaim}, and refers to another source`, remedy)
  }
  if (groups.length > oidcLimits.groups) {
    throw refused(`it has ${groups.length} groups; at most ${oidcLimits.groups} are accepted`, remedy)
  }
  return [...new Set(groups.map((group) => prefixed(groupPrefix, group, `a group in its claim ${groupsClaim}`)))]
}

export function rolesOf(memberOf: readonly string[], { roles, groupPrefix }: IssuerSettings): Role[] {
  return roleNames.filter((role) => roles[role]?.some((group) => memberOf.includes(groupPrefix + group)))
}

/** An issuer's roles cover all topics. */
export function rightsOf(memberOf: readonly string[], settings: IssuerSettings): { roles: Role[]; topics: string[] } {
  const roles = rolesOf(memberOf, settings)
  return { roles, topics: roles.includes('produce') || roles.includes('consume') ? [everyTopic] : [] }
}

function prefixed(prefix: string, value: unknown, what: string): string {
  const maxLength = oidcLimits.nameCharacters - prefix.length
  if (typeof value === 'string' && value.length <= maxLength && /^\P{C}+$/u.test(value)) return prefix + value
  throw refused(`${what} is ${quoted(value)}; expected 1 to ${maxLength} printable characters`)
}

/** A dot leads into an object, as in `realm_access.roles`, unless a claim has that very name. */
function claimAt(claims: unknown, path: string): unknown {
  return fieldOf(claims, path) ?? path.split('.').reduce(fieldOf, claims)
}

function fieldOf(object: unknown, name: string): unknown {
  return typeof object === 'object' && object !== null && Object.hasOwn(object, name)
    ? Reflect.get(object, name)
    : undefined
}
