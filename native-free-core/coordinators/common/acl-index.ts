/**
 * The ACLs of one `User:` or `Group:`, indexed by the names that they match. The rules are those of Kafka's authorizer.
 * Runs on: front-end threads, shard workers and the console. Touches: nothing.
 */
import { isConnectorsTopicName, isGuardedTopicName } from '#core/cluster/metadata/internal-topics.js'
import type { AclRow } from '#core/cluster/metadata/rows.js'

export type AclResource = AclRow['resource']
export type AclOperation = AclRow['operation']

/** What rights need of `image.rows`. */
export interface AclSource {
  readonly acls: { readonly version: number; readonly size: number }
  aclsOf(principal: string): Iterable<AclRow>
  aclVersionOf(principal: string): number
}

/** Matches every name, as a token's prefix or an ACL's literal name. No topic can have it as its name. */
export const wildcard = '*'

export const rightBits = {
  none: 0,
  read: 1,
  write: 2,
  describe: 4,
  create: 8,
  delete: 16,
  alter: 32,
  describeConfigs: 64,
  alterConfigs: 128,
  idempotentWrite: 256,
  clusterAction: 512,
  all: 1023,
} as const satisfies Record<AclOperation | 'none', number>

const impliesDescribe = rightBits.read | rightBits.write | rightBits.delete | rightBits.alter

/** Returns the rights that an ACL allows or denies. A denial implies nothing. */
export function bitsOf({ permission, operation }: AclRow): number {
  const bits = rightBits[operation]
  if (permission === 'deny') return bits
  if (operation === 'alterConfigs') return bits | rightBits.describeConfigs
  return (bits & impliesDescribe) === 0 ? bits : bits | rightBits.describe
}

export function isWildcard({ pattern, name }: AclRow): boolean {
  return pattern === 'literal' && name === wildcard
}

/** Returns the rights that remain of `byRole` and the allowing ACLs, after the denying ones. */
export function rightsAfter(byRole: number, acls: readonly AclRow[]): number {
  let allowed = byRole
  let denied = 0
  for (const acl of acls) {
    if (acl.permission === 'allow') allowed |= bitsOf(acl)
    else denied |= bitsOf(acl)
  }
  return allowed & ~denied
}

interface Patterns {
  readonly literal: Map<string, AclRow[]>
  readonly prefixed: Map<string, AclRow[]>
  /** A name costs one look-up for each of these, however many ACLs there are. */
  readonly prefixLengths: Set<number>
}

/** All principals of a thread share the indexes, so those of `User:*` and of groups are built once. */
const indexesBySource = new WeakMap<AclSource, Map<string, AclIndex>>()

export class AclIndex {
  readonly principal: string
  readonly version: number
  readonly rows: readonly AclRow[]
  private readonly byResource: Partial<Record<AclResource, Patterns>> = {}

  constructor(principal: string, version: number, rows: readonly AclRow[]) {
    this.principal = principal
    this.version = version
    this.rows = rows
    for (const row of rows) this.add(row)
  }

  /** Returns undefined if the principal has no ACLs. */
  static of(source: AclSource, principal: string): AclIndex | undefined {
    const version = source.aclVersionOf(principal)
    const indexes = indexesBySource.get(source) ?? new Map<string, AclIndex>()
    const known = indexes.get(principal)
    if (known?.version === version) return known
    const rows = [...source.aclsOf(principal)]
    // There can be more indexes than ACLs only if some belong to principals that are gone.
    if (indexes.size > source.acls.size) indexes.clear()
    indexes.delete(principal)
    if (rows.length === 0) return undefined
    const index = new AclIndex(principal, version, rows)
    indexesBySource.set(source, indexes.set(principal, index))
    return index
  }

  has(resource: AclResource): boolean {
    return this.byResource[resource] !== undefined
  }

  /** Returns the ACLs that apply to a name. One of the broker's own topics is allowed only by its whole name. */
  matching(resource: AclResource, name: string): AclRow[] {
    const found = [...(this.byResource[resource]?.literal.get(name) ?? []), ...this.covering(resource, name)]
    if (found.length === 0 || resource !== 'topic' || !isGuardedTopicName(name)) return found
    // Workers get their topics by a prefix.
    const isNamed = (acl: AclRow): boolean => (isConnectorsTopicName(name) ? acl.name !== wildcard : acl.name === name)
    return found.filter((acl) => acl.permission === 'deny' || isNamed(acl))
  }

  /** Returns the ACLs that apply to every name with this prefix. */
  covering(resource: AclResource, prefix: string): AclRow[] {
    const patterns = this.byResource[resource]
    if (patterns === undefined) return []
    const found: AclRow[] = []
    for (const length of patterns.prefixLengths) {
      const rows = length > prefix.length ? undefined : patterns.prefixed.get(prefix.slice(0, length))
      if (rows !== undefined) found.push(...rows)
    }
    return found
  }

  private add(row: AclRow): void {
    const patterns = (this.byResource[row.resource] ??= {
      literal: new Map<string, AclRow[]>(),
      prefixed: new Map<string, AclRow[]>(),
      prefixLengths: new Set<number>(),
    })
    // The wildcard is the empty prefix.
    const name = isWildcard(row) ? '' : row.name
    const byName = isWildcard(row) ? patterns.prefixed : patterns[row.pattern]
    if (byName === patterns.prefixed) patterns.prefixLengths.add(name.length)
    const rows = byName.get(name)
    if (rows === undefined) byName.set(name, [row])
    else rows.push(row)
  }
}
