/**
 * A consumer group: its committed offsets and its members.
 * Runs on: shard workers. Touches: itself.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { excessBytes } from '../common/names.js'
import { nobodyKnown } from '../common/shared-budget.js'
import { EpochMembership, type GroupHost } from './epoch-membership.js'
import { subscribedTopics } from './kafka/classic-consumers.js'
import type { ClassicMember } from './kafka/classic-member.js'
import { ClassicMembership } from './kafka/classic-membership.js'
import type { LoadedClassic } from './kafka/classic-record.js'
import type { Member } from './member.js'
import { OffsetTable } from './offset-table.js'

const groupHeapBytes = 1700

export class Group {
  readonly id: string
  /** See `excessBytes`. */
  readonly longNameBytes: number
  readonly offsets = new OffsetTable()
  /** Has no members or records while the group is classic. */
  readonly membership: EpochMembership
  private classicMembership: ClassicMembership | undefined
  private readonly host: GroupHost
  /** A new target is being made. */
  isAssigning = false
  /** Its records are being deleted, a few at a time. */
  isDeleting = false
  /** Topics that have offsets but no reader, each with the time at which this coordinator first saw that. */
  readonly unreadSinceMs = new Map<string, number>()
  /** Members that were not given a partition yet, because a transaction may still change its offset. */
  readonly awaitingOffsets = new Set<Member>()
  /** The principal whose share of the budget the group uses: the first one to use it since it was loaded. */
  payer = nobodyKnown
  /** The group's heap bytes when the coordinator last counted them. */
  countedBytes = 0

  constructor(id: string, host: GroupHost) {
    this.id = id
    this.longNameBytes = excessBytes(id)
    this.host = host
    this.membership = new EpochMembership(id, host)
  }

  get classic(): ClassicMembership | undefined {
    return this.classicMembership
  }

  get memberCount(): number {
    return (this.classic ?? this.membership).members.size
  }

  /** Members that may read and commit. */
  get presentCount(): number {
    return this.classic?.members.size ?? this.membership.presentCount
  }

  /** -1 while there are members, or if there never were any. */
  get emptySinceMs(): number {
    return this.memberCount > 0 ? -1 : (this.classic?.state.sinceMs ?? this.membership.emptySinceMs)
  }

  /** A long name counts once per record, so that the budget also limits what a checkpoint writes. */
  get heapBytes(): number {
    const { offsets, membership } = this
    const nameBytes = this.longNameBytes * (2 + offsets.size + 3 * membership.members.size)
    return groupHeapBytes + nameBytes + offsets.heapBytes + (this.classic ?? membership).heapBytes
  }

  /** Whether the group can be deleted without losing anything. */
  get isVoid(): boolean {
    return this.offsets.size === 0 && this.memberCount === 0
  }

  /**
   * Returns a function that tests whether some member reads a topic. For a classic group, building it parses the
   * subscriptions.
   */
  readTopics(): (topicId: Uuid, name: string) => boolean {
    if (this.classic === undefined) return (topicId) => this.membership.reads(topicId)
    const names = subscribedTopics(this.classic)
    return (_, name) => names?.has(name) ?? true
  }

  restoreClassic(loaded: LoadedClassic): ClassicMembership {
    this.classicMembership = new ClassicMembership(this.id, this.host, loaded)
    return this.classicMembership
  }

  /** Begins with a rebalance. Generations continue from the highest epoch, so that old requests stay fenced. */
  becomeClassic(protocolType: string, members: readonly ClassicMember[]): ClassicMembership {
    const { membership, host } = this
    const generation = Math.max(membership.epoch, ...members.map((member) => member.generation))
    const state = { protocolType, generation, protocol: membership.votes.winner(members), leader: '' }
    membership.delete()
    const sinceMs = host.clock.nowMs
    const classic = this.restoreClassic({ state: { ...state, phase: 'joining', sinceMs }, members })
    host.journal.put(classic.record)
    return classic
  }

  becomeEpoch(members: readonly Member[]): void {
    const { membership, host } = this
    const epoch = this.classic!.state.generation + 1
    this.classic!.delete()
    this.classicMembership = undefined
    membership.restore({ epoch, targetEpoch: epoch, emptySinceMs: -1, neverExpires: false }, members)
    for (const records of membership.liveRecords()) for (const record of records) host.journal.put(record)
  }
}
