/**
 * The names of topics, groups or transactional ids that a principal may use. Front ends send a grant with each request
 * to a coordinator, and only this file knows that it is a list of prefixes and of references to ACLs.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isGuardedTopicName } from '#core/cluster/metadata/internal-topics.js'
import { AclIndex, type AclResource, type AclSource, rightBits, rightsAfter, wildcard } from './acl-index.js'
import { list, type Shape, text } from './shapes.js'

/** Begins a reference. No token's prefix has a control character. */
const referenceMark = '\t'
/** It names users and their rights, so a token's prefix must be the whole name. */
const auditTopic = '__streambus_audit'

/** Stands for the ACLs of a principal, at this version or a later one. */
type Reference = readonly [operation: 'read' | 'describe', resource: AclResource, principal: string, version: number]

/** Has the current ACLs of the thread that asks a grant. */
export interface AclView {
  readonly rows?: AclSource | undefined
}

export class Grant {
  static readonly all = new Grant([wildcard])
  static readonly none = new Grant([])
  private readonly strings: readonly string[]
  private readonly prefixes: readonly string[]
  private readonly references: readonly Reference[]
  private readonly view: AclView | undefined
  private resolved: Grant | undefined

  private constructor(strings: readonly string[], view?: AclView) {
    const isReference = (line: string): boolean => line.startsWith(referenceMark)
    this.strings = strings
    // Only `withAcls` writes references.
    this.references = strings.filter(isReference).map((line) => JSON.parse(line) as Reference)
    this.prefixes = this.hasAcls ? strings.filter((line) => !isReference(line)) : strings
    this.view = view
  }

  /** Takes the prefixes of a token, or what `toStrings` returned. */
  static fromStrings(strings: readonly string[]): Grant {
    return new Grant(strings)
  }

  /** These strings are stored and sent between brokers, so their meaning can't change. See ../README.md. */
  toStrings(): readonly string[] {
    return this.strings
  }

  /** Adds references to ACLs. The result allows nothing until a coordinator has called `resolvedIn`. */
  withAcls(acls: readonly AclIndex[], operation: Reference[0], resource: AclResource): Grant {
    const lines = acls
      .filter((index) => index.has(resource))
      .map(({ principal, version }) => referenceMark + JSON.stringify([operation, resource, principal, version]))
    return lines.length === 0 ? this : new Grant([...this.strings, ...lines])
  }

  /** Returns the grant for another cluster, which counts the versions of its ACLs differently. */
  withoutVersions(): Grant {
    const lines = this.references.map(([operation, resource, who]) => JSON.stringify([operation, resource, who, 0]))
    return new Grant([...this.prefixes, ...lines.map((line) => referenceMark + line)])
  }

  get hasAcls(): boolean {
    return this.references.length > 0
  }

  /** Returns the grant that looks its references up in `view`. */
  resolvedIn(view: AclView): Grant {
    if (!this.hasAcls) return this
    if (this.resolved?.view !== view) this.resolved = new Grant(this.strings, view)
    return this.resolved
  }

  /** The same for the grant of a request. While the view lags, it throws an error that makes clients try again. */
  requireIn(view: AclView): Grant {
    const resolved = this.resolvedIn(view)
    if (!resolved.isAhead) return resolved
    throw new StreamBusError('COORDINATOR_NOT_AVAILABLE', "the coordinator hasn't received the newest ACLs yet")
  }

  /** True while the view lacks ACLs that the sender had. One of them may be a denial, so nothing is allowed. */
  private get isAhead(): boolean {
    for (const reference of this.references) if (reference[3] > (this.view?.rows?.acls.version ?? -1)) return true
    return false
  }

  /** Front ends check the rights to the broker's own topics with `allowsStrictly` before a coordinator asks this. */
  allows(name: string): boolean {
    const byPrefix = this.prefixes.some((prefix) => prefix === wildcard || name.startsWith(prefix))
    return this.hasAcls ? this.decide(name, byPrefix ? rightBits.all : 0) : byPrefix
  }

  /** Like `allows`, except that the broker's own topics need a prefix that names them. The wildcard isn't enough. */
  allowsStrictly(topic: string): boolean {
    if (!isGuardedTopicName(topic)) return this.allows(topic)
    const byPrefix = this.prefixes.some((prefix) =>
      topic.startsWith(auditTopic) ? topic === prefix : topic.startsWith(prefix),
    )
    return this.hasAcls ? this.decide(topic, byPrefix ? rightBits.all : 0) : byPrefix
  }

  /** Like `allows`, unless an ACL denies describing the name. */
  allowsAndShows(name: string): boolean {
    return this.allows(name) && (!this.hasAcls || this.decide(name, rightBits.all, 'describe'))
  }

  private decide(name: string, byRole: number, operation = this.references[0]![0]): boolean {
    const rows = this.view?.rows
    if (rows === undefined || this.isAhead) return false
    const acls = this.references.flatMap(([, resource, who]) => AclIndex.of(rows, who)?.matching(resource, name) ?? [])
    return (rightsAfter(byRole, acls) & rightBits[operation]) !== 0
  }

  /** False if there are ACLs, which may deny some names. */
  get allowsAll(): boolean {
    return !this.hasAcls && this.prefixes.includes(wildcard)
  }

  /**
   * Returns sorted prefixes that don't overlap, and together match the allowed names that begin with `wanted`.
   * The grant must have no ACLs.
   */
  prefixesWithin(wanted: string): string[] {
    if (this.allows(wanted)) return [wanted]
    const found: string[] = []
    for (const prefix of [...this.prefixes].sort()) {
      const isCovered = found.length > 0 && prefix.startsWith(found.at(-1)!)
      if (prefix.startsWith(wanted) && !isCovered) found.push(prefix)
    }
    return found
  }

  /** Every heartbeat calls this, so it allocates nothing. */
  equals(other: Grant): boolean {
    const { strings } = this
    if (strings.length !== other.strings.length) return false
    for (let index = 0; index < strings.length; index++) if (strings[index] !== other.strings[index]) return false
    return true
  }

  /** Groups compare the facts of members as JSON. */
  toJSON(): readonly string[] {
    return this.strings
  }
}

const texts = list(text)

/** A grant as a field of a message to a coordinator. */
export const grant: Shape<Grant> = {
  read: (from) => Grant.fromStrings(texts.read(from)),
  write: (to, value) => texts.write(to, value.toStrings()),
}
