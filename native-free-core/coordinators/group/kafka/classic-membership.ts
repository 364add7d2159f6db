/**
 * The members of a group that uses Kafka's classic protocol. A rebalance is a barrier: all members join again, one of
 * them assigns, and each fetches its part. Metadata and assignments are opaque here.
 *
 *   stable --a member comes, goes or changes--> joining --all have joined--> syncing --the leader assigns--> stable
 *                                                  ^-------a member comes, goes or changes--'
 *
 * Runs on: shard workers. Touches: the journal.
 * A single record holds all members, so it is written once per phase and not for each join. A crash during `joining`
 * loses the joins and leaves since the phase began. That is safe, because nothing was assigned in between.
 */
import { excessBytes } from '../../common/names.js'
import { assert } from '#core/base/errors/assert.js'
import { noBytes } from '#core/wire/kafka/kafka-wire.js'
import type { GroupHost } from '../epoch-membership.js'
import type { GroupRecord, RecordValue } from '../group-records.js'
import { never } from '../member.js'
import { type ClassicFacts, ClassicMember } from './classic-member.js'
import { type ClassicState, classicValueOf, type LoadedClassic } from './classic-record.js'
import { ProtocolVotes } from './protocol-votes.js'

export class ClassicMembership {
  readonly groupId: string
  readonly members = new Map<string, ClassicMember>()
  readonly votes = new ProtocolVotes()
  /** Its next entry among the coordinator's deadlines. */
  wakeAtMs = never
  private readonly host: GroupHost
  private readonly current: ClassicState
  private readonly instances = new Map<string, ClassicMember>()
  /** The members that the rebalance still waits for. */
  private readonly awaited = new Set<ClassicMember>()
  private phaseEndMs = never
  /** While a group that was empty waits for more members: until when. `phaseEndMs` ends the wait too. */
  private delayEndMs = never
  private isGenerationAssigned: boolean
  private membersBytes = 0
  /** What the log holds, for checkpoints. */
  private saved: RecordValue<'classic'>
  private savedBytes: number
  private mustSave = false

  /** Every member gets a full session, and a rebalance gets its full timeout. */
  constructor(groupId: string, host: GroupHost, { state, members }: LoadedClassic) {
    this.groupId = groupId
    this.host = host
    this.current = { ...state }
    this.isGenerationAssigned = state.phase === 'stable'
    for (const member of members) this.add(member)
    this.saved = classicValueOf(state, members)
    this.savedBytes = this.membersBytes
    this.startWaiting()
  }

  get state(): Readonly<ClassicState> {
    return this.current
  }

  /** The leader has sent this generation's assignment. The next rebalance may have begun since. */
  get isAssigned(): boolean {
    return this.isGenerationAssigned
  }

  get sizeBytes(): number {
    return this.membersBytes
  }

  get heapBytes(): number {
    const textBytes = excessBytes(this.current.protocolType) + this.membersBytes + this.savedBytes
    return 1000 + 2000 * Math.max(this.members.size, this.saved.members.length) + textBytes
  }

  get deadlineMs(): number {
    let deadlineMs = Math.min(this.phaseEndMs, this.delayEndMs)
    for (const member of this.members.values()) deadlineMs = Math.min(deadlineMs, member.sessionEndMs)
    return deadlineMs
  }

  withInstance(instanceId: string): ClassicMember | undefined {
    return this.instances.get(instanceId)
  }

  /** Whether the member has joined this rebalance, and is waiting for the others. */
  isWaiting(member: ClassicMember): boolean {
    return this.current.phase === 'joining' && !this.awaited.has(member)
  }

  // ---- changes; `settle` follows them

  /** Adds a member. It inherits the place of the last one with its instance id. */
  admit(id: string, facts: ClassicFacts, protocolType: string): ClassicMember {
    const member = new ClassicMember(id, facts)
    const { initialDelayMs, clock } = this.host
    if (initialDelayMs > 0 && (this.members.size === 0 || this.delayEndMs !== never)) {
      // A new group began its first phase without members, and so without a timeout.
      if (this.members.size === 0) this.phaseEndMs = clock.steadyMs + facts.rebalanceTimeoutMs
      this.delayEndMs = clock.steadyMs + initialDelayMs
      this.host.watchClassic(this, this.delayEndMs)
    }
    const predecessor = this.instances.get(facts.instanceId)
    if (predecessor !== undefined) {
      member.generation = predecessor.generation
      member.assignment = predecessor.assignment
      if (this.current.leader === predecessor.id) this.current.leader = id
      this.drop(predecessor)
    }
    // After a crash, an older holder in the log would fence the new one.
    const { instanceId } = facts
    this.mustSave ||= instanceId !== '' && this.saved.members.some((one) => one.groupInstanceId === instanceId)
    this.current.protocolType = protocolType
    this.add(member)
    return member
  }

  update(member: ClassicMember, facts: ClassicFacts): void {
    this.uncount(member)
    member.facts = facts
    this.count(member)
  }

  /** Starts a rebalance if none is running, and stops waiting for the member. */
  rejoin(member: ClassicMember): void {
    this.rebalance()
    this.awaited.delete(member)
  }

  remove(member: ClassicMember): void {
    this.drop(member)
    this.rebalance()
  }

  assign(assignments: ReadonlyMap<string, Uint8Array>): void {
    assert(this.current.phase === 'syncing', 'a generation has one assignment')
    for (const member of this.members.values()) {
      const assignment = assignments.get(member.id) ?? noBytes
      this.membersBytes += assignment.length - member.assignment.length
      member.assignment = assignment
    }
    this.isGenerationAssigned = true
    this.enter('stable')
    this.notifyAll()
  }

  /** Removes the members whose time is up. */
  expire(): void {
    const { steadyMs } = this.host.clock
    for (const member of this.members.values()) if (member.sessionEndMs <= steadyMs) this.remove(member)
    if (this.delayEndMs <= steadyMs) this.delayEndMs = never
    if (this.phaseEndMs > steadyMs) return
    if (this.current.phase === 'syncing') return this.remove(this.members.get(this.current.leader)!)
    // A static member keeps its place until its session ends, but the others go on without it.
    for (const member of this.awaited) if (member.facts.instanceId === '') this.drop(member)
    if (this.awaited.size < this.members.size) this.nextGeneration()
    else this.startWaiting()
  }

  /** Ends a step: passes the barrier if all members have joined, and writes at most one record. */
  settle(): void {
    const isDelayed = this.delayEndMs !== never && this.members.size > 0
    if (this.current.phase === 'joining' && this.awaited.size === 0 && !isDelayed) this.nextGeneration()
    if (this.mustSave) this.save()
  }

  private rebalance(): void {
    const { phase } = this.current
    if (phase === 'joining') return
    this.enter('joining')
    if (phase === 'syncing') this.notifyAll()
  }

  private nextGeneration(): void {
    const { current, members, awaited } = this
    const joined = [...members.values()].filter((member) => !awaited.has(member))
    this.delayEndMs = never
    current.generation++
    current.protocol = this.votes.winner(members.values())
    if (!joined.some(({ id }) => id === current.leader)) current.leader = joined[0]?.id ?? ''
    for (const member of members.values()) member.generation = current.generation
    this.isGenerationAssigned = false
    this.enter(members.size === 0 ? 'stable' : 'syncing')
    this.notifyAll()
  }

  private enter(phase: ClassicState['phase']): void {
    this.current.phase = phase
    this.current.sinceMs = this.host.clock.nowMs
    this.mustSave = true
    this.startWaiting()
  }

  private startWaiting(): void {
    const { phase } = this.current
    let timeoutMs = 0
    this.awaited.clear()
    for (const member of this.members.values()) {
      timeoutMs = Math.max(timeoutMs, member.facts.rebalanceTimeoutMs)
      if (phase === 'joining') this.awaited.add(member)
    }
    this.phaseEndMs = phase === 'stable' ? never : this.host.clock.steadyMs + timeoutMs
    this.host.watchClassic(this, this.phaseEndMs)
  }

  private notifyAll(): void {
    for (const member of this.members.values()) this.host.notify(member)
  }

  private add(member: ClassicMember): void {
    member.lastSeenMs = this.host.clock.steadyMs
    this.members.set(member.id, member)
    if (member.facts.instanceId !== '') this.instances.set(member.facts.instanceId, member)
    this.count(member)
  }

  private drop(member: ClassicMember): void {
    this.members.delete(member.id)
    this.instances.delete(member.facts.instanceId)
    this.awaited.delete(member)
    this.uncount(member)
    this.host.notify(member)
  }

  private count(member: ClassicMember): void {
    this.membersBytes += member.sizeBytes
    this.votes.add(member.facts.protocols)
    this.host.watchClassic(this, member.sessionEndMs)
  }

  private uncount(member: ClassicMember): void {
    this.membersBytes -= member.sizeBytes
    this.votes.remove(member.facts.protocols)
  }

  // ---- the record

  get record(): GroupRecord {
    return { kind: 'classic', key: { group: this.groupId }, value: this.saved }
  }

  private save(): void {
    // New members don't know their ids yet, so after a crash the group would wait for them in vain.
    const known = [...this.members.values()].filter(({ generation }) => generation > 0)
    this.saved = classicValueOf(this.current, known)
    this.savedBytes = this.membersBytes
    this.mustSave = false
    this.host.journal.put(this.record)
  }

  /** Called when the group is deleted, or switches to another kind of membership. */
  delete(): void {
    for (const member of this.members.values()) this.drop(member)
    this.saved = classicValueOf(this.current, [])
    this.wakeAtMs = never
    this.host.journal.put({ kind: 'classic', key: { group: this.groupId }, value: null })
  }
}
