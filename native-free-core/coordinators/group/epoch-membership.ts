/**
 * The members of one group and their partitions. A change of members or topics raises the group's epoch; an assignor
 * makes a new target; each member moves towards it at its own pace.
 *
 *   target (who should have it)       assigned                    revoking
 *   set by `assign`              -->  granted when it is free --> asked for, because the target gave it to another
 *                                          ^                          |
 *                                          +-- free <-- given up, or its member was removed
 *
 * A partition gets a new owner only after the old one has given it up or was removed: `owners` has one member for each,
 * and only that one may commit.
 * Runs on: shard workers. Touches: the journal. Every change of the state is a record there.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { assert } from '#core/base/errors/assert.js'
import type { GroupRecord } from './group-records.js'
import type { ClassicMembership } from './kafka/classic-membership.js'
import { ProtocolVotes } from './kafka/protocol-votes.js'
import { awayEpoch, Member, type MemberFacts, never } from './member.js'
import {
  assignmentRecord,
  groupRecord,
  type LoadedGroup,
  memberRecord,
  targetEpochRecord,
  targetRecord,
} from './membership-records.js'
import type { Listener } from './assignment-notifier.js'
import { hasMore, PartitionMap, type PartitionSet } from './partition-map.js'
import type { PatternCache } from './pattern-cache.js'
import type { PendingRecords } from './pending-records.js'

/** What a group needs of its coordinator. */
export interface GroupHost {
  readonly journal: PendingRecords
  /** Counts who uses which pattern. */
  readonly patterns: Pick<PatternCache, 'add' | 'remove'>
  /** The wall clock, and the steady clock for deadlines. */
  readonly clock: { readonly nowMs: number; readonly steadyMs: number }
  /** How long an empty classic group waits for more members. */
  readonly initialDelayMs: number
  /** The member's assignment has changed. */
  notify(member: Listener): void
  /** The member's deadline may be earlier than before. */
  watch(member: Member): void
  watchClassic(classic: ClassicMembership, atMs: number): void
}

/** How many ids a member remembers of earlier members with its instance id. */
const rememberedPredecessors = 4

export class EpochMembership {
  readonly groupId: string
  readonly members = new Map<string, Member>()
  readonly votes = new ProtocolVotes()
  private readonly host: GroupHost
  private readonly instances = new Map<string, Member>()
  /** Who may commit: the member that has the partition assigned or is giving it up. */
  private readonly owners = new PartitionMap<Member>()
  /** The member whose target has each partition. */
  private readonly wanted = new PartitionMap<Member>()
  private currentEpoch = 0
  private assignedEpoch = 0
  private lastMemberLeftMs = -1
  private isForever = false
  /** The target may be out of date. */
  private isStale = false
  private membersHeapBytes = 0

  constructor(groupId: string, host: GroupHost) {
    this.groupId = groupId
    this.host = host
  }

  /** 0 if the group has never had members. */
  get epoch(): number {
    return this.currentEpoch
  }

  /** The group's epoch when its target was computed. */
  get targetEpoch(): number {
    return this.assignedEpoch
  }

  /** -1 while there are members, or if there never were any. */
  get emptySinceMs(): number {
    return this.lastMemberLeftMs
  }

  get neverExpires(): boolean {
    return this.isForever
  }

  get needsAssignment(): boolean {
    return this.isStale && this.members.size > 0
  }

  get heapBytes(): number {
    return this.membersHeapBytes + this.owners.size * 200
  }

  /** Counts the members that may read and commit. Those that are away and only keep their place don't count. */
  get presentCount(): number {
    let count = 0
    for (const member of this.members.values()) if (!member.isAway) count++
    return count
  }

  get partitionCount(): number {
    return this.wanted.size
  }

  /** Whether some member has, or should have, a partition of the topic. */
  reads(topicId: Uuid): boolean {
    return this.wanted.hasTopic(topicId) || this.owners.hasTopic(topicId)
  }

  ownerOf(topicId: Uuid, partition: number): Member | undefined {
    return this.owners.get(topicId, partition)
  }

  successorOf(memberId: string): Member | undefined {
    for (const member of this.instances.values()) if (member.facts.replaced.includes(memberId)) return member
    return undefined
  }

  withInstance(instanceId: string): Member | undefined {
    return this.instances.get(instanceId)
  }

  // ---- members

  /** Adds a member, updates one, or lets it replace the previous member with its instance id. */
  join(id: string, facts: MemberFacts): Member {
    const known = this.members.get(id)
    if (known !== undefined && !known.isAway && known.facts.instanceId === facts.instanceId) {
      return this.renew(known, facts)
    }
    const holder = this.instances.get(facts.instanceId)
    if (known !== undefined && holder !== undefined && known !== holder) this.remove(known)
    const predecessor = holder ?? known
    if (predecessor !== undefined) return this.takeOver(predecessor, id, facts)
    const member = new Member(id, facts)
    this.add(member)
    this.change()
    this.saveAssignment(member)
    return member
  }

  private renew(member: Member, facts: MemberFacts): Member {
    const { subscription } = member
    const next = { ...facts, replaced: member.facts.replaced }
    // Skip the comparison for classic members: their bytes make long JSON, and change with nearly every join.
    const hasBytes = next.kind === 'classic' || member.facts.kind === 'classic'
    if (!hasBytes && JSON.stringify(next) === JSON.stringify(member.facts)) return member
    const isOther = next.assignor !== member.facts.assignor
    this.uncount(member)
    member.facts = next
    this.count(member)
    this.saveMember(member)
    if (isOther || member.subscription !== subscription) this.change()
    return member
  }

  private takeOver(predecessor: Member, id: string, facts: MemberFacts): Member {
    const { target, subscription } = predecessor
    const isSame = predecessor.id === id
    const replaced = isSame ? predecessor.facts.replaced : [predecessor.id, ...predecessor.facts.replaced]
    const member = new Member(id, { ...facts, replaced: replaced.slice(0, rememberedPredecessors) })
    const freed = this.drop(predecessor)
    if (!isSame) {
      this.forget(predecessor)
      this.host.notify(predecessor)
    }
    this.add(member)
    this.setTarget(member, target)
    this.saveAssignment(member)
    this.offer(freed)
    // The target of an assignment that is being made may name the predecessor.
    this.isStale = true
    if (member.subscription !== subscription || facts.assignor !== predecessor.facts.assignor) this.change()
    return member
  }

  /** Frees the member's partitions at once. A member with an instance id keeps its place until its session ends. */
  leave(member: Member): void {
    if (member.facts.instanceId === '') return this.remove(member)
    const freed = this.releaseAll(member)
    member.epoch = awayEpoch
    member.giveUpByMs = never
    member.hasAssignmentChange = false
    this.saveAssignment(member)
    this.offer(freed)
  }

  /** Removes a member that left or was fenced. Nothing that it sends counts afterwards. */
  remove(member: Member): void {
    const freed = this.drop(member)
    this.forget(member)
    this.offer(freed)
    this.change()
  }

  private add(member: Member): void {
    this.members.set(member.id, member)
    if (member.facts.instanceId !== '') this.instances.set(member.facts.instanceId, member)
    this.count(member)
    this.saveMember(member)
  }

  private count(member: Member): void {
    this.membersHeapBytes += member.heapBytes
    this.votes.add(member.facts.protocols)
    this.host.patterns.add(member.facts)
  }

  private uncount(member: Member): void {
    this.membersHeapBytes -= member.heapBytes
    this.votes.remove(member.facts.protocols)
    this.host.patterns.remove(member.facts)
  }

  /** Removes the member and everything it has from the maps, and returns its partitions. */
  private drop(member: Member): PartitionSet {
    const freed = this.releaseAll(member)
    member.target.forEach((topicId, partition) => {
      if (this.wanted.get(topicId, partition) === member) this.wanted.delete(topicId, partition)
    })
    this.members.delete(member.id)
    member.wakeAtMs = never
    if (this.instances.get(member.facts.instanceId) === member) this.instances.delete(member.facts.instanceId)
    this.uncount(member)
    return freed
  }

  private forget(member: Member): void {
    const key = { groupId: this.groupId, memberId: member.id }
    this.put({ kind: 'assignment', key, value: null })
    this.put({ kind: 'target', key, value: null })
    this.put({ kind: 'member', key, value: null })
  }

  /** Records that the members or their topics have changed. */
  private change(): void {
    this.currentEpoch++
    this.isStale = true
    this.lastMemberLeftMs = this.members.size === 0 ? this.host.clock.nowMs : -1
    this.saveGroup()
    if (this.members.size === 0) this.finishTarget(this.currentEpoch)
  }

  keepForever(): void {
    if (this.isForever) return
    this.isForever = true
    this.saveGroup()
  }

  /** Called when the group is deleted, or switches to another kind of membership. */
  delete(): void {
    for (const member of this.members.values()) {
      this.drop(member)
      this.forget(member)
    }
    if (this.currentEpoch === 0) return
    this.put({ kind: 'targetEpoch', key: { groupId: this.groupId }, value: null })
    this.put({ kind: 'group', key: { groupId: this.groupId }, value: null })
    this.currentEpoch = 0
  }

  // ---- targets

  /** Marks the target for recomputing, because topics or members may have changed. */
  markStale(): void {
    this.isStale = true
  }

  /** Starts an assignment. Any later change needs another one. */
  beginAssignment(): number {
    this.isStale = false
    return this.currentEpoch
  }

  /** A target that moves partitions needs its own epoch, even if only the partitions have changed. */
  nextTargetEpoch(startedAt: number): number {
    if (startedAt > this.assignedEpoch) return startedAt
    this.currentEpoch++
    this.saveGroup()
    return this.currentEpoch
  }

  setTarget(member: Member, target: PartitionSet): void {
    const { wanted } = this
    member.target.forEach((topicId, partition) => {
      if (wanted.get(topicId, partition) === member) wanted.delete(topicId, partition)
    })
    target.forEach((topicId, partition) => wanted.set(topicId, partition, member))
    member.target = target
    this.saveTarget(member)
  }

  /** `changed` lists the members whose target has changed. */
  finishTarget(epoch: number, changed: Iterable<Member> = []): void {
    // All members may have left meanwhile, or the group may be gone.
    if (epoch < this.assignedEpoch || this.currentEpoch === 0) return
    this.assignedEpoch = epoch
    this.saveTargetEpoch()
    for (const member of changed) this.lookAt(member)
  }

  /** Returns the member whose target has each partition of the topic. */
  wantedOwners(topicId: Uuid): ReadonlyMap<number, Member> | undefined {
    return this.wanted.of(topicId)
  }

  /** Notifies the member if it must give up a partition, or could take more. */
  private lookAt(member: Member): void {
    if (this.members.get(member.id) !== member || member.isAway) return
    const hasSurplus = hasMore(member.assigned, member.target)
    if (hasSurplus) this.expectRelease(member)
    if (hasSurplus || this.couldHaveMore(member)) this.host.notify(member)
  }

  /** Whether the member has something to give up, or could take more right now. */
  canMove(member: Member): boolean {
    const { assigned, revoking, target } = member
    if (revoking.size > 0 || hasMore(assigned, target)) return true
    return assigned.size < fixedLimits.partitionsPerMember && this.couldHaveMore(member)
  }

  private couldHaveMore(member: Member): boolean {
    let isFree = false
    member.target.forEach((topicId, partition) => {
      isFree ||= !this.owners.has(topicId, partition)
    })
    return isFree
  }

  /** Its session counts from now on. */
  watch(member: Member): void {
    this.host.watch(member)
  }

  private expectRelease(member: Member): void {
    if (member.giveUpByMs !== never) return
    member.giveUpByMs = this.host.clock.steadyMs + member.facts.rebalanceTimeoutMs
    this.watch(member)
  }

  // ---- partitions

  /**
   * Moves a member towards its target. `held` is what the member reports holding, or undefined if it has not received
   * its last assignment. `mayTake` is called for each partition that it gets.
   */
  reconcile(
    member: Member,
    held: PartitionMap<unknown> | undefined,
    mayTake: (topicId: Uuid, partition: number) => boolean,
    target = member.target,
  ): void {
    const { assigned, revoking } = member
    const freed: PartitionSet = new PartitionMap()
    // Each change gets its own epoch, so that a request from before the change is recognized however late it arrives.
    const nextEpoch = Math.max(this.assignedEpoch, member.epoch + 1)
    // To Kafka clients, epoch 0 means that they have not joined.
    let isChanged = member.epoch === 0 && member.facts.kind !== 'streambus'
    const isGivenUp = (topicId: Uuid, partition: number): boolean => held?.has(topicId, partition) === false
    revoking.forEach((topicId, partition, since) => {
      if (!isGivenUp(topicId, partition)) return
      revoking.delete(topicId, partition)
      this.owners.delete(topicId, partition)
      freed.set(topicId, partition, since)
    })
    assigned.forEach((topicId, partition, since) => {
      if (target.has(topicId, partition)) return
      isChanged = true
      assigned.delete(topicId, partition)
      if (isGivenUp(topicId, partition)) {
        this.owners.delete(topicId, partition)
        freed.set(topicId, partition, since)
      } else revoking.set(topicId, partition, since)
    })
    target.forEach((topicId, partition) => {
      const isFull = assigned.size + revoking.size >= fixedLimits.partitionsPerMember
      if (isFull || this.owners.has(topicId, partition) || !mayTake(topicId, partition)) return
      isChanged = true
      this.grant(member, topicId, partition, nextEpoch)
    })
    if (isChanged || freed.size > 0) {
      member.previousEpoch = member.epoch
      member.epoch = nextEpoch
      this.saveAssignment(member)
      this.offer(freed)
    }
    // A member that makes progress gets more time for the rest.
    if (revoking.size === 0 || freed.size > 0) member.giveUpByMs = never
    if (revoking.size > 0) this.expectRelease(member)
  }

  private grant(member: Member, topicId: Uuid, partition: number, epoch: number): void {
    assert(!this.owners.has(topicId, partition), 'a partition has one owner')
    member.assigned.set(topicId, partition, epoch)
    this.owners.set(topicId, partition, member)
  }

  private releaseAll(member: Member): PartitionSet {
    const freed: PartitionSet = new PartitionMap()
    for (const held of [member.assigned, member.revoking]) {
      held.forEach((topicId, partition, since) => {
        this.owners.delete(topicId, partition)
        freed.set(topicId, partition, since)
      })
    }
    member.assigned = new PartitionMap()
    member.revoking = new PartitionMap()
    return freed
  }

  /** Notifies the members whose targets have the freed partitions. */
  private offer(freed: PartitionSet): void {
    freed.forEach((topicId, partition) => {
      const next = this.wanted.get(topicId, partition)
      if (next !== undefined && !next.isAway) this.host.notify(next)
    })
  }

  /** A commit is valid from the epoch in which the member got the partition. */
  mayCommit(member: Member, epoch: number, topicId: Uuid, partition: number): boolean {
    if (this.owners.get(topicId, partition) !== member) return false
    const since = member.assigned.get(topicId, partition) ?? member.revoking.get(topicId, partition)
    return since !== undefined && since <= epoch
  }

  /** Grants the member's own partitions again in a new epoch. That is in the log, so it outlives the coordinator. */
  fenceCommits(member: Member, partitions: readonly { readonly topicId: Uuid; readonly partition: number }[]): void {
    member.previousEpoch = member.epoch++
    for (const { topicId, partition } of partitions) {
      const held = member.assigned.has(topicId, partition) ? member.assigned : member.revoking
      held.set(topicId, partition, member.epoch)
    }
    this.saveAssignment(member)
  }

  /** Whether the member has exactly its target. */
  isSettled(member: Member): boolean {
    const { assigned, revoking, target } = member
    return revoking.size === 0 && assigned.size === target.size && !hasMore(assigned, target)
  }

  get isStable(): boolean {
    return !this.isStale && this.currentEpoch === this.assignedEpoch
  }

  // ---- records

  private put(record: GroupRecord): void {
    this.host.journal.put(record)
  }

  private get state(): LoadedGroup {
    const { currentEpoch: epoch, assignedEpoch: targetEpoch, lastMemberLeftMs, isForever } = this
    return { epoch, targetEpoch, emptySinceMs: lastMemberLeftMs, neverExpires: isForever }
  }

  private saveGroup(): void {
    this.put(groupRecord(this.groupId, this.state))
  }

  private saveTargetEpoch(): void {
    this.put(targetEpochRecord(this.groupId, this.state))
  }

  private saveMember(member: Member): void {
    this.put(memberRecord(this.groupId, member))
  }

  private saveTarget(member: Member): void {
    this.put(targetRecord(this.groupId, member))
  }

  private saveAssignment(member: Member): void {
    this.put(assignmentRecord(this.groupId, member))
  }

  /** Yields the records that rebuild the members. Each part reflects the state at the time it is requested. */
  *liveRecords(): Generator<readonly GroupRecord[]> {
    if (this.currentEpoch === 0) return
    const { groupId } = this
    yield [groupRecord(groupId, this.state), targetEpochRecord(groupId, this.state)]
    for (const member of this.members.values()) {
      yield [memberRecord(groupId, member), targetRecord(groupId, member), assignmentRecord(groupId, member)]
    }
  }

  /** Restores the group from what `MembershipLoader` has read. Every member gets a full session. */
  restore(group: LoadedGroup, members: readonly Member[]): void {
    this.currentEpoch = group.epoch
    this.assignedEpoch = group.targetEpoch
    this.lastMemberLeftMs = group.emptySinceMs
    this.isForever = group.neverExpires
    this.isStale = members.length > 0
    for (const member of members) {
      this.members.set(member.id, member)
      if (member.facts.instanceId !== '') this.instances.set(member.facts.instanceId, member)
      this.count(member)
      member.target.forEach((topicId, partition) => this.wanted.set(topicId, partition, member))
      for (const held of [member.assigned, member.revoking]) {
        held.forEach((topicId, partition) => {
          assert(!this.owners.has(topicId, partition), 'the log gives a partition to one member')
          this.owners.set(topicId, partition, member)
        })
      }
    }
    for (const member of members) {
      member.lastSeenMs = this.host.clock.steadyMs
      this.watch(member)
      if (member.revoking.size > 0) this.expectRelease(member)
      this.lookAt(member)
    }
  }
}
