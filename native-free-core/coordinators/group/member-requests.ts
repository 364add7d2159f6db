/**
 * Handles members' requests to join, to learn what they should read, to keep their place, and to leave. Each request is
 * checked before it changes anything.
 * Runs on: shard workers. Touches: the groups.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { MachineRequest, TopicView } from '../common/machine.js'
import { shown, textBytes } from '../common/names.js'
import type * as codecs from '#core/wire/protocol/codecs.generated.js'
import type { Group } from './group.js'
import type { GroupStore } from './group-store.js'
import { checkGroupName, checkOwners, factsOf } from './join-facts.js'
import { upgrade } from './kafka/protocol-upgrade.js'
import type { MemberName } from './kafka/named-member.js'
import type { LongWork } from './long-work.js'
import { longIdBytesOf, type Member, type MemberFacts, textBytesOf } from './member.js'
import type { AssignmentNotifier } from './assignment-notifier.js'
import { PartitionMap } from './partition-map.js'
import type { PatternCache } from './pattern-cache.js'
import { refusals } from './refusals.js'
import { PatternProblem } from './topic-pattern.js'
import type { Grant } from '../common/grant.js'

/** Consumers of a name join with this instance id: the newest takes over, and the offsets are kept. */
const onlyInstance = '@name'
const maxHeartbeatMs = 3000
/**
 * Limits on the new partitions in one response, and on the metadata of their offsets. The rest comes with the next
 * response.
 */
const partitionsPerAnswer = 2000
const textLengthPerAnswer = 1024 * 1024
/** A member that rejoins may change its text up to this size, however full the shard is. */
const shortFactsBytes = 2000
const notCommitted = { offset: -1, leaderEpoch: -1, metadata: '' } as const

/** The parts of a coordinator that its requests work with. */
export interface CoordinatorParts {
  readonly topics: TopicView
  readonly patterns: PatternCache
  readonly store: GroupStore
  readonly work: LongWork
  readonly notifier: AssignmentNotifier
  readonly clock: { readonly nowMs: number; readonly steadyMs: number }
  /** The limit for a classic group, all of which is stored in one step. */
  readonly maxClassicBytes: () => number
  /** The limit for all records of one step. */
  readonly maxStepBytes: () => number
}

interface MemberNamed {
  readonly group: string
  readonly memberId: string
  readonly memberEpoch: number
}

export interface Found {
  readonly group: Group
  readonly member: Member
}

export class MemberRequests {
  private readonly parts: CoordinatorParts

  constructor(parts: CoordinatorParts) {
    this.parts = parts
  }

  /** Throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH or GROUP_AUTHORIZATION_FAILED. */
  find({ group: id, memberId, memberEpoch }: MemberNamed, { principal, readable }: MachineRequest): Found {
    const group = this.parts.store.get(id)
    if (group?.isDeleting === true) throw refusals.beingDeleted(id)
    const member = group?.membership.members.get(memberId)
    if (group === undefined || member === undefined || member.isAway) {
      const successor = group?.membership.successorOf(memberId)
      if (successor !== undefined) throw refusals.fencedInstance(id, successor.facts.instanceId)
      throw refusals.unknownMember(id, memberId)
    }
    if (member.facts.principal !== principal) throw refusals.otherPrincipal(id, memberId)
    if (memberEpoch > member.epoch) throw refusals.fencedMember(id, memberId, memberEpoch, member.epoch)
    member.lastSeenMs = this.parts.clock.steadyMs
    if (!readable.equals(member.facts.readable)) this.changeRights(group, member, readable)
    return { group, member }
  }

  /** Fences a member that reads a forbidden topic. If it were asked to give it up, it could stall for days. */
  private changeRights(group: Group, member: Member, readable: Grant): void {
    if (this.holdsForbidden(member, readable) || member.facts.topics.some((topic) => !readable.allows(topic))) {
      this.remove(group, member)
      throw refusals.lostRights(group.id, member.id)
    }
    group.membership.join(member.id, { ...member.facts, readable })
    this.parts.work.assign(group, false)
  }

  private holdsForbidden({ assigned, revoking }: Member, readable: Grant): boolean {
    return [...assigned.rows(), ...revoking.rows()].some(({ topicId }) => this.isForbidden(topicId, readable))
  }

  private isForbidden(topicId: Uuid, readable: Grant): boolean {
    const topic = this.parts.topics.topicById(topicId)
    return topic !== undefined && !readable.allows(topic.name)
  }

  join(request: MachineRequest, join: codecs.JoinGroupRequest): codecs.JoinGroupResponse {
    const { store, notifier } = this.parts
    checkGroupName(join.group)
    // A repeated join may arrive after the member's successor, and must not replace it in turn.
    const successor = store.get(join.group)?.membership.successorOf(join.memberId)
    if (successor !== undefined) throw refusals.fencedInstance(join.group, successor.facts.instanceId)
    const facts = factsOf(join, request)
    const { group, member } = this.admit(join, facts)
    if (join.instanceId === onlyInstance) group.membership.keepForever()
    member.owner = request.owner
    const { assigned } = this.reconcile(group, member, undefined)
    // Only SyncGroup tells a member what to give up.
    if (member.revoking.size > 0) notifier.markChanged(group.id, member)
    store.count(group, request.principal)
    const heartbeatMs = Math.min(maxHeartbeatMs, Math.floor(facts.sessionTimeoutMs / 3))
    return { memberEpoch: member.epoch, heartbeatMs, assigned }
  }

  /** Adds or changes a member of any kind. A classic group becomes an epoch group first. */
  admit(name: MemberName, facts: MemberFacts): Found {
    const { store, work, clock } = this.parts
    this.checkPattern(facts)
    const known = store.get(name.group)
    if (known?.isDeleting === true) throw refusals.beingDeleted(name.group)
    this.checkNames(known, name, facts)
    this.checkCapacity(known, name, facts)
    checkOwners(known?.classic ?? known?.membership, name, facts.principal)
    // An upgrade may leave no space for a new target in this step's batch.
    const mayAssignNow = (known?.classic?.members.size ?? 0) === 0
    if (known !== undefined) upgrade(known, this.parts)
    const group = store.ensure(name.group)
    const same = group.membership.members.get(name.memberId)
    if (same !== undefined && this.holdsForbidden(same, facts.readable)) group.membership.remove(same)
    const member = group.membership.join(name.memberId, facts)
    member.lastSeenMs = clock.steadyMs
    group.membership.watch(member)
    work.assign(group, mayAssignNow)
    return { group, member }
  }

  /** The target may be older than the member's rights. */
  mayRead({ facts }: Member, topicId: Uuid): boolean {
    return !this.isForbidden(topicId, facts.readable)
  }

  private checkPattern(facts: MemberFacts): void {
    if (facts.pattern === '') return
    try {
      this.parts.patterns.check(facts)
    } catch (error) {
      if (error instanceof PatternProblem) throw refusals.pattern(facts.pattern, error.message)
      throw error
    }
  }

  /** A step repeats a member's names in up to a dozen records, and a description holds those of all members. */
  private checkNames(group: Group | undefined, name: MemberName, facts: MemberFacts): void {
    const maxBytes = this.parts.maxClassicBytes()
    const nameBytes = textBytes(name.group) + textBytes(name.memberId) + textBytes(facts.instanceId)
    if (6 * nameBytes > maxBytes) {
      throw refusals.tooMany(`bytes of group name, member id and instance id: ${nameBytes}`, Math.floor(maxBytes / 6))
    }
    let idBytes = longIdBytesOf(name.memberId, facts)
    if (idBytes === 0 || group === undefined) return
    for (const { id, facts: other } of group.membership.members.values()) {
      const isReplaced = id === name.memberId || (facts.instanceId !== '' && other.instanceId === facts.instanceId)
      if (!isReplaced) idBytes += longIdBytesOf(id, other)
    }
    if (idBytes > maxBytes) throw refusals.tooMany(`bytes of long ids in group ${shown(name.group)}`, maxBytes)
  }

  private checkCapacity(group: Group | undefined, join: MemberName, facts: MemberFacts): void {
    const earlier = group?.membership.members.get(join.memberId) ?? group?.membership.withInstance(join.instanceId)
    // A returning member keeps its place, unless it sends much more text than before.
    const free = earlier === undefined ? -1 : Math.max(textBytesOf(earlier.facts), shortFactsBytes)
    if (textBytesOf(facts) <= free) return
    this.parts.store.refuseWhenFull(join.group, facts.principal)
    if (earlier !== undefined || (group?.memberCount ?? 0) < fixedLimits.membersPerGroup) return
    throw refusals.tooMany(`members of group ${shown(join.group)}`, fixedLimits.membersPerGroup)
  }

  sync(request: MachineRequest, sync: codecs.SyncGroupRequest): codecs.SyncGroupResponse {
    const { group, member } = this.find(sync, request)
    const { membership } = group
    member.owner = request.owner
    const held = new PartitionMap<true>()
    for (const { topicId, partition } of sync.owned) held.set(topicId, partition, true)
    const { assigned, isWhole } = this.reconcile(group, member, held, sync.memberEpoch)
    this.parts.store.count(group)
    return {
      memberEpoch: member.epoch,
      assigned,
      revoked: member.revoking
        .rows()
        .flatMap(({ topicId, partitions }) => partitions.map((partition) => ({ topicId, partition }))),
      isStable: isWhole && membership.isStable && membership.isSettled(member),
    }
  }

  /**
   * Gives the member what it may have, and returns that with the committed offsets. `held` is what the member reports
   * holding, and `heldEpoch` is the last epoch that it received.
   */
  private reconcile(
    group: Group,
    member: Member,
    held: PartitionMap<true> | undefined,
    heldEpoch = -1,
  ): { readonly assigned: codecs.AssignedPartition[]; readonly isWhole: boolean } {
    const { store, topics, notifier } = this.parts
    const budget = new AnswerBudget(
      (topicId, partition) => store.committed(group, topicId, partition)?.metadata.length ?? 0,
    )
    const isKnown = (topicId: Uuid, partition: number): boolean => held?.has(topicId, partition) === true
    // The member would begin at an offset that a transaction is about to replace.
    const isSettled = (topicId: Uuid, partition: number): boolean => {
      const isPending = store.pending.has(group.id, topicId, partition)
      if (isPending) group.awaitingOffsets.add(member)
      return !isPending
    }
    const mayTake = (topicId: Uuid, partition: number): boolean =>
      isKnown(topicId, partition) || (isSettled(topicId, partition) && budget.take(topicId, partition))
    group.awaitingOffsets.delete(member)
    const mayGet = (topicId: Uuid, partition: number): boolean =>
      this.mayRead(member, topicId) && mayTake(topicId, partition)
    // A member that missed an answer doesn't know what it should hold: only what it lists counts.
    group.membership.reconcile(member, heldEpoch === member.epoch ? held : undefined, mayGet)
    budget.clear()
    const assigned: codecs.AssignedPartition[] = []
    for (const { topicId, partitions } of member.assigned.rows()) {
      // The topic is deleted and its partitions are about to be revoked, so there is nothing to read.
      if (topics.topicById(topicId) === undefined) continue
      for (const partition of partitions) {
        if (!mayTake(topicId, partition)) continue
        const { offset, leaderEpoch, metadata } = store.committed(group, topicId, partition) ?? notCommitted
        const text = isKnown(topicId, partition) ? '' : metadata
        assigned.push({ topicId, partition, offset, leaderEpoch, metadata: text })
      }
    }
    member.hasAssignmentChange = false
    // Notify the member, so that it can ask for the rest without waiting for a heartbeat.
    if (budget.wasShort) notifier.markChanged(group.id, member)
    return { assigned, isWhole: !budget.wasShort && !group.awaitingOffsets.has(member) }
  }

  heartbeat(request: MachineRequest, heartbeat: codecs.GroupHeartbeatRequest): codecs.GroupHeartbeatResponse {
    const { group, member } = this.find(heartbeat, request)
    const { leaseMs } = member.facts
    member.idleMs = heartbeat.idleMs
    if (leaseMs > 0 && heartbeat.idleMs > leaseMs) {
      this.remove(group, member)
      throw refusals.noProgress(heartbeat.group, member.id, heartbeat.idleMs, leaseMs)
    }
    const { epoch: memberEpoch, hasAssignmentChange, revoking } = member
    // The response with its last assignment may have been lost, or never read.
    const mustSync = hasAssignmentChange || revoking.size > 0 || heartbeat.memberEpoch !== memberEpoch
    return { memberEpoch, mustSync }
  }

  leave(request: MachineRequest, leave: codecs.LeaveGroupRequest): void {
    const present = this.parts.store.get(leave.group)?.membership.members.get(leave.memberId)
    // The response was lost and this is a retry, or the session has ended. Either way, the member is already out.
    if (present === undefined || present.isAway) return
    // Only a static member keeps its partitions, so no other is fenced for lost rights on its way out.
    const { readable } = present.facts.instanceId === '' ? present.facts : request
    const { group, member } = this.find(leave, { ...request, readable })
    if (member.facts.instanceId === '') this.remove(group, member, true)
    else group.membership.leave(member)
  }

  /**
   * Removes a member that left or was fenced. With `mayBeNow`, the others get its partitions in this step if the group
   * is small.
   */
  remove(group: Group, member: Member, mayBeNow = false): void {
    const { store, work } = this.parts
    group.membership.remove(member)
    group.awaitingOffsets.delete(member)
    store.count(group)
    work.assign(group, mayBeNow)
    // As in Kafka, tools can describe and delete the empty group until the next sweep.
    if (member.facts.kind === 'streambus') store.deleteIfVoid(group)
  }
}

/** Counts the new partitions in a response, and the metadata of their offsets. */
class AnswerBudget {
  /** True if some partition did not fit. */
  wasShort = false
  private readonly textLengthOf: (topicId: Uuid, partition: number) => number
  private partitions = 0
  private textLength = 0

  constructor(textLengthOf: (topicId: Uuid, partition: number) => number) {
    this.textLengthOf = textLengthOf
  }

  take(topicId: Uuid, partition: number): boolean {
    if (this.partitions >= partitionsPerAnswer || this.textLength >= textLengthPerAnswer) {
      this.wasShort = true
      return false
    }
    this.partitions++
    this.textLength += this.textLengthOf(topicId, partition)
    return true
  }

  clear(): void {
    this.partitions = 0
    this.textLength = 0
  }
}
