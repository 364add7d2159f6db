/**
 * Who is at the other end of a connection, and what its roles let it do.
 * Runs on: front-end threads. Touches: nothing.
 *
 *              cluster                    topics that begin with one of its prefixes
 *   admin      everything                 everything (all topics)
 *   produce    write (a producer id)      write, describe
 *   consume                               read, describe
 *   metrics    describe (status, metrics)
 *
 * The holder of a ticket has no roles, so it can use nothing but streams. It has its signer's name, and shares its
 * signer's limits.
 *
 * Rights are bits, computed once per topic name and cached, so a produced batch costs one map look-up.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { anybody, nobodyKnown } from '#core/coordinators/common/shared-budget.js'
import { Grant, wildcard } from '#core/coordinators/common/grant.js'
import type { MessageRow } from '#core/wire/protocol/message-table.js'
import type { Ticket } from './read-ticket.js'
import type { StreamRight } from '#core/wire/protocol/ticket-claims.js'

export type Operation = MessageRow['operation']

export const roleNames = ['admin', 'produce', 'consume', 'metrics'] as const
export type Role = (typeof roleNames)[number]

/** Matches every user topic, and is not a valid topic name. Internal topics need a prefix that names them. */
export const everyTopic = wildcard

export interface PrincipalFacts {
  readonly name: string
  readonly roles: readonly Role[]
  /** Prefixes of topic names, or everyTopic; admin needs none. */
  readonly topics: readonly string[]
  /** Prefixes of consumer group names. If absent, the topic prefixes apply. */
  readonly groups?: readonly string[] | undefined
  /** Wall-clock time. Absent if the principal never expires. */
  readonly expiresAtMs?: number | undefined
}

export const rightBits = {
  none: 0,
  read: 1,
  write: 2,
  describe: 4,
  create: 8,
  delete: 16,
  alter: 32,
} as const satisfies Record<Operation, number>
const all = 63

const topicRightsOfRole: Readonly<Record<Role, number>> = {
  admin: all,
  produce: rightBits.write | rightBits.describe,
  consume: rightBits.read | rightBits.describe,
  metrics: 0,
}

const clusterRightsOfRole: Readonly<Record<Role, number>> = {
  admin: all,
  produce: rightBits.write,
  consume: 0,
  metrics: rightBits.describe,
}

/** Rights to names that begin with certain prefixes. */
class RightsByName {
  private readonly rights: number
  private readonly mayUse: (name: string) => boolean
  private readonly known = new Map<string, number>()

  constructor(rights: number, mayUse: (name: string) => boolean) {
    this.rights = rights
    this.mayUse = mayUse
  }

  /** An empty name asks for the rights to any name. */
  of(name: string): number {
    const known = this.known.get(name)
    if (known !== undefined) return known
    const rights = name === '' || this.mayUse(name) ? this.rights : 0
    // Don't cache long names: they are rare, and one in a request may be megabytes long.
    if (name.length > 255) return rights
    if (this.known.size >= fixedLimits.rememberedTopicNames) this.known.clear()
    this.known.set(name, rights)
    return rights
  }
}

interface HeldTicket extends Ticket {
  readonly signer: Principal
}

export class Principal {
  readonly name: string
  readonly roles: readonly Role[]
  readonly topics: readonly string[]
  /**
   * What it authenticated with, used to find it again after the tokens change. Empty if no authentication is required.
   */
  readonly credential: string
  readonly isAdmin: boolean
  readonly clusterRights: number
  /** If absent, the topic prefixes apply. */
  readonly groups: readonly string[] | undefined
  /** Wall-clock time. Undefined if the principal never expires. */
  readonly expiresAtMs: number | undefined
  readonly ticket: HeldTicket | undefined
  /** The topics that its roles apply to. An admin also has rights to the broker's own, whatever this says. */
  readonly topicGrant: Grant
  /** The groups and transactional ids that its roles apply to. */
  readonly groupGrant: Grant
  /** The topics that it may read. */
  readonly readable: Grant
  private readonly ofTopics: RightsByName
  private readonly ofGroups: RightsByName

  constructor({ name, roles, topics, groups, expiresAtMs }: PrincipalFacts, credential: string, ticket?: HeldTicket) {
    this.expiresAtMs = expiresAtMs
    this.ticket = ticket
    this.name = name
    this.roles = roles
    this.topics = topics
    this.groups = groups
    this.credential = credential
    this.isAdmin = roles.includes('admin')
    const rights = roles.reduce((bits, role) => bits | topicRightsOfRole[role], 0)
    this.topicGrant = this.isAdmin ? Grant.all : Grant.fromStrings(topics)
    this.groupGrant = this.isAdmin ? Grant.all : Grant.fromStrings(groups ?? topics)
    this.readable = (rights & rightBits.read) === 0 ? Grant.none : this.topicGrant
    this.ofTopics = new RightsByName(rights, (topic) => this.isAdmin || this.topicGrant.allowsStrictly(topic))
    this.ofGroups = new RightsByName(rights, (group) => this.groupGrant.allows(group))
    this.clusterRights = roles.reduce((bits, role) => bits | clusterRightsOfRole[role], 0)
  }

  /** Returns a mask of `rightBits`. No topic has the empty name, so that asks for the rights to any topic. */
  topicRights(name: string): number {
    return this.ofTopics.of(name)
  }

  /** The same for consumer groups, one of which can have the empty name. Undefined asks for rights to any. */
  groupRights(name: string | undefined): number {
    return name === '' && !this.groupGrant.allows(name) ? 0 : this.ofGroups.of(name ?? '')
  }

  /** The holder of a ticket that this principal has signed. */
  holderOf(ticket: Ticket): Principal {
    const expiresAtMs = Math.min(ticket.exp * 1000, this.expiresAtMs ?? Number.POSITIVE_INFINITY)
    const facts = { name: this.name, roles: [], topics: [], expiresAtMs }
    return new Principal(facts, `ticket ${ticket.key} ${ticket.sub}`, { ...ticket, signer: this })
  }

  /** For messages: `orders-app (roles produce; topics orders.)`. */
  describe(): string {
    if (this.ticket !== undefined) return describeTicket(this.ticket)
    const topics = this.isAdmin || this.topics.length === 0 ? '' : `; topics ${this.topics.join(', ')}`
    const groups = this.isAdmin || this.groups === undefined ? '' : `; groups ${this.groups.join(', ')}`
    return `${this.name} (roles ${this.roles.join(', ')}${topics}${groups})`
  }
}

/** Returns the right on the stream's topic that this use of the stream requires. */
export function topicOperationOf(right: StreamRight): Operation {
  return right === 'read' ? 'read' : 'write'
}

function describeTicket({ sub, may, prefix, stream, topic, signer }: HeldTicket): string {
  const scope = prefix === undefined ? `"${stream}"` : `below "${prefix}"`
  const lacking = may.filter((right) => (signer.topicRights(topic) & rightBits[topicOperationOf(right)]) === 0)
  const caveat = lacking.length === 0 ? '' : `, whose own token may not ${lacking.join(' or ')} there`
  return `the ticket of ${sub} (${may.join(', ')} ${scope} in topic ${topic}; signed by ${signer.name}${caveat})`
}

/** The principal of every client on a broker that requires no token. */
export const anonymous = new Principal({ name: anybody, roles: ['admin'], topics: [] }, '')
/** The broker itself, when it inspects its groups. Tokens always have names, so none matches this one. */
export const theBroker = new Principal({ name: nobodyKnown, roles: ['admin'], topics: [] }, '')
/** A client that has not authenticated yet. It may only send a token. */
export const nobody = new Principal({ name: 'nobody', roles: [], topics: [] }, '')

/**
 * Returns the key that work is queued under: the principal, or a ticket's user. Without tokens, each connection is its
 * own sender.
 */
export function senderOf(connection: { readonly principal: Principal }): unknown {
  const { principal } = connection
  if (principal === anonymous) return connection
  return principal.ticket === undefined ? principal.name : principal.credential
}
