/**
 * Join, sync and heartbeat in a classic group. Each request is checked before it changes anything.
 * Runs on: shard workers. Touches: the groups.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { Answered, Asked } from '../../common/kafka-messages.js'
import type { MachineRequest } from '../../common/machine.js'
import { shown } from '../../common/names.js'
import { consumerProtocolType, encodeAssignment } from '#core/wire/kafka/consumer-protocol.js'
import type { Group } from '../group.js'
import { checkOwners } from '../join-facts.js'
import type { ClassicProtocol } from '../member.js'
import type { CoordinatorParts } from '../member-requests.js'
import { refusals } from '../refusals.js'
import { subscriptionOf } from './classic-consumers.js'
import { type ClassicFacts, type ClassicMember, factBytesOf } from './classic-member.js'
import type { ClassicMembership } from './classic-membership.js'
import { type MemberName, namedMember } from './named-member.js'

type Join = Asked<'classicJoin'>

/** A member's metadata and its assignment may each grow to this, however full the shard is. */
const freeBytes = 2000

export class ClassicRequests {
  private readonly parts: CoordinatorParts

  constructor(parts: CoordinatorParts) {
    this.parts = parts
  }

  /** Also renews the member's session. Throws ILLEGAL_GENERATION, and what `namedMember` throws. */
  find(classic: ClassicMembership, name: MemberName, generation: number, request: MachineRequest): ClassicMember {
    const member = namedMember(classic, name, request.principal)
    if (generation !== member.generation) throw refusals.generation(name.group, generation, member.generation)
    member.lastSeenMs = this.parts.clock.steadyMs
    return member
  }

  join(found: Group | undefined, join: Join, facts: ClassicFacts, request: MachineRequest): Answered<'classicJoin'> {
    const { store, clock } = this.parts
    const isNew = join.isNew && found?.classic?.members.has(join.memberId) !== true
    const known = isNew ? undefined : namedMember(found?.classic, join, request.principal)
    if (known !== undefined) known.lastSeenMs = clock.steadyMs
    if (known !== undefined && join.isRepeat && found?.classic?.isWaiting(known)) return wait(known, request)
    this.checkJoin(found?.classic, join, facts)
    const group = store.ensure(join.group)
    const classic = group.classic ?? group.becomeClassic(join.protocolType, [])
    const member = known === undefined ? admit(classic, join, facts) : readmit(classic, known, join, facts)
    classic.settle()
    store.count(group, request.principal)
    return classic.isWaiting(member) ? wait(member, request) : generationFor(classic, member)
  }

  private checkJoin(classic: ClassicMembership | undefined, join: Join, facts: ClassicFacts): void {
    const { group, memberId } = join
    checkOwners(classic, join, facts.principal)
    const earlier = classic?.members.get(memberId) ?? classic?.withInstance(join.instanceId)
    if (classic !== undefined && classic.members.size > 0) {
      const { protocolType } = classic.state
      if (protocolType !== join.protocolType)
        throw refusals.protocol(group, `its protocol type is ${shown(protocolType)}`)
      if (!classic.votes.accepts(facts.protocols, earlier?.facts.protocols)) throw refusals.noCommonProtocol(group)
      if (earlier === undefined && classic.members.size >= fixedLimits.membersPerGroup) {
        throw refusals.tooMany(`members of group ${shown(group)}`, fixedLimits.membersPerGroup)
      }
    }
    const sizeBytes = factBytesOf(memberId, facts)
    const moreBytes = sizeBytes - (earlier === undefined ? 0 : factBytesOf(earlier.id, earlier.facts))
    this.checkSize(group, (classic?.sizeBytes ?? 0) + moreBytes)
    const needsSpace = earlier === undefined || (moreBytes > 0 && sizeBytes > freeBytes)
    if (needsSpace) this.parts.store.refuseWhenFull(group, facts.principal)
  }

  private checkSize(group: string, sizeBytes: number): void {
    const maxBytes = this.parts.maxClassicBytes()
    if (sizeBytes <= maxBytes) return
    throw refusals.tooMany(`bytes of metadata and assignments in group ${shown(group)}: ${sizeBytes}`, maxBytes)
  }

  sync(classic: ClassicMembership, sync: Asked<'classicSync'>, request: MachineRequest): Answered<'classicSync'> {
    const member = this.find(classic, sync, sync.generation, request)
    const { phase, leader, protocolType, protocol } = classic.state
    // A member that was waiting gets its assignment even if the next rebalance has begun, because that rebalance waits
    // for it.
    if (phase === 'joining' && !(sync.isRepeat && classic.isAssigned)) throw refusals.rebalancing(sync.group)
    if ((sync.protocolType ?? protocolType) !== protocolType || (sync.protocol ?? protocol) !== protocol) {
      throw refusals.protocol(sync.group, `it uses ${shown(protocol)} of type ${shown(protocolType)}`)
    }
    if (phase === 'syncing' && member.id !== leader) return wait(member, request)
    if (phase === 'syncing') this.assign(classic, sync, request)
    member.owner = 0
    // Consumers can't read an assignment of zero bytes.
    const isMissing = member.assignment.length === 0 && protocolType === consumerProtocolType
    return { protocolType, protocol, assignment: isMissing ? encodeAssignment([]) : member.assignment }
  }

  private assign(classic: ClassicMembership, sync: Asked<'classicSync'>, { principal }: MachineRequest): void {
    const { store } = this.parts
    const assignments = new Map(sync.assignments.map(({ memberId, assignment }) => [memberId, assignment]))
    let [oldBytes, newBytes] = [0, 0]
    for (const { id, assignment } of classic.members.values()) {
      oldBytes += assignment.length
      newBytes += assignments.get(id)?.length ?? 0
    }
    this.checkSize(sync.group, classic.sizeBytes - oldBytes + newBytes)
    if (newBytes > Math.max(oldBytes, freeBytes * classic.members.size)) store.refuseWhenFull(sync.group, principal)
    classic.assign(assignments)
    this.settle(classic)
  }

  /** Called after every change. An empty group stays until the next sweep, so that tools can still describe it. */
  settle(classic: ClassicMembership): void {
    const { store } = this.parts
    classic.settle()
    store.count(store.get(classic.groupId)!)
  }
}

function admit(classic: ClassicMembership, { memberId, protocolType }: Join, facts: ClassicFacts): ClassicMember {
  const predecessor = classic.withInstance(facts.instanceId)
  const member = classic.admit(memberId, facts, protocolType)
  const topicsOf = (one: ClassicMember): string => [...(subscriptionOf(classic, one)?.topics ?? [])].sort().join()
  const goesUnnoticed =
    predecessor !== undefined &&
    classic.state.phase === 'stable' &&
    classic.state.protocol === classic.votes.winner(classic.members.values()) &&
    topicsOf(predecessor) === topicsOf(member)
  if (!goesUnnoticed) classic.rejoin(member)
  return member
}

/**
 * A member that rejoins with nothing new has missed a response. The leader, however, rejoins to request a rebalance.
 */
function readmit(classic: ClassicMembership, member: ClassicMember, join: Join, facts: ClassicFacts): ClassicMember {
  const { phase, leader } = classic.state
  const asksForRebalance = phase === 'stable' && member.id === leader && !join.isRepeat
  if (phase === 'joining' || asksForRebalance || !areSame(facts.protocols, member.facts.protocols)) {
    classic.update(member, { ...facts, instanceId: member.facts.instanceId })
    classic.rejoin(member)
  }
  return member
}

function areSame(some: readonly ClassicProtocol[], others: readonly ClassicProtocol[]): boolean {
  const isSame = ({ name, metadata }: ClassicProtocol, other: ClassicProtocol): boolean =>
    name === other.name &&
    metadata.length === other.metadata.length &&
    metadata.every((byte, at) => byte === other.metadata[at])
  return some.length === others.length && some.every((one, index) => isSame(one, others[index]!))
}

/** The connection gets an event when it is worth asking again. */
function wait(member: ClassicMember, { owner }: MachineRequest): null {
  member.owner = owner
  member.hasAssignmentChange = false
  return null
}

function generationFor(classic: ClassicMembership, member: ClassicMember): Answered<'classicJoin'> {
  const { generation, protocol, leader } = classic.state
  const members = Array.from(member.id === leader ? classic.members.values() : [], (one) => ({
    memberId: one.id,
    instanceId: one.facts.instanceId,
    metadata: one.protocolOr(protocol).metadata,
  }))
  member.owner = 0
  return { generation, protocol, leader, isAssigned: classic.isAssigned, members }
}
