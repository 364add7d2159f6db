/**
 * A coordinator's groups: finds them by name, loads them from the log, writes them to it, and accounts for their
 * memory.
 * Runs on: shard workers. Touches: the journal.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { MachineRecord, TopicView, WalkedSlice } from '../common/machine.js'
import { nobodyKnown, type SharedBudget } from '../common/shared-budget.js'
import type { GroupHost } from './epoch-membership.js'
import { Group } from './group.js'
import { MembershipLoader } from './group-loader.js'
import { encodeRecord, type GroupRecord } from './group-records.js'
import type { StoredOffset } from './offset-table.js'
import { itemsOfRecord, Pace } from './pace.js'
import { PendingOffsets } from './pending-offsets.js'
import type { PendingRecords } from './pending-records.js'
import { refusals } from './refusals.js'
import type { Grant } from '../common/grant.js'

export class GroupStore {
  readonly pending: PendingOffsets
  /** A name belongs to a consumer group or to a queue, never to both. */
  isQueue: (id: string) => boolean = () => false
  private readonly topics: TopicView
  private readonly journal: PendingRecords
  private readonly hostOf: (id: string) => GroupHost
  private readonly groups = new Map<string, Group>()
  private readonly loaders = new Map<string, MembershipLoader>()
  /** Bytes of heap, which all coordinators of the shard share. */
  private readonly budget: SharedBudget
  /** Cached until a group is added or removed. */
  private sortedNames: string[] | undefined

  constructor(topics: TopicView, journal: PendingRecords, budget: SharedBudget, hostOf: (id: string) => GroupHost) {
    this.topics = topics
    this.journal = journal
    this.budget = budget
    this.pending = new PendingOffsets(journal, budget)
    this.hostOf = hostOf
  }

  get size(): number {
    return this.groups.size
  }

  get(id: string): Group | undefined {
    return this.groups.get(id)
  }

  /** Groups may be added or removed during the iteration. */
  all(): IterableIterator<Group> {
    return this.groups.values()
  }

  /** Returns at most `count` sorted names that begin with `prefix`. An empty `after` comes before all names. */
  namesAfter(after: string, prefix: string, count: number, visible: Grant): string[] {
    this.sortedNames ??= [...this.groups.keys()].sort()
    const { sortedNames: names } = this
    let [start, end] = [0, names.length]
    while (start < end) {
      const middle = (start + end) >>> 1
      const name = names[middle]!
      if ((name > after || after === '') && name >= prefix) end = middle
      else start = middle + 1
    }
    const found: string[] = []
    for (let index = start; found.length < count && names[index]?.startsWith(prefix) === true; index++) {
      if (visible.allows(names[index]!)) found.push(names[index]!)
    }
    return found
  }

  /** Throws GROUP_ID_NOT_FOUND or COORDINATOR_NOT_AVAILABLE. */
  named(id: string): Group {
    const group = this.groups.get(id)
    if (group === undefined) throw this.isQueue(id) ? refusals.isQueue(id) : refusals.unknownGroup(id)
    if (group.isDeleting) throw refusals.beingDeleted(id)
    return group
  }

  /** Creates the group if there is none. */
  ensure(id: string): Group {
    const known = this.groups.get(id)
    if (known !== undefined) return known
    const group = new Group(id, this.hostOf(id))
    this.groups.set(id, group)
    this.sortedNames = undefined
    return group
  }

  // ---- budget

  get isCrowded(): boolean {
    return this.budget.isCrowded
  }

  /** Whether the budget forbids the group to grow, or the principal to create it. */
  isFullFor(id: string, principal: string): boolean {
    return this.budget.isFullFor(this.groups.get(id)?.payer || principal)
  }

  get capacityBytes(): number {
    return this.budget.size
  }

  /** Throws GROUP_MAX_SIZE_REACHED, or GROUP_ID_NOT_FOUND if a queue has the name. */
  refuseWhenFull(id: string, principal: string): void {
    if (this.isQueue(id)) throw refusals.isQueue(id)
    if (this.isFullFor(id, principal)) throw refusals.budgetExceededForMember(this.capacityBytes)
  }

  /** Charges the group's growth to its payer. The principal becomes the payer if there is none yet. */
  count(group: Group, principal = nobodyKnown): void {
    if (this.groups.get(group.id) !== group) return
    if (group.payer === nobodyKnown && principal !== nobodyKnown) {
      this.budget.take(nobodyKnown, -group.countedBytes)
      this.budget.take(principal, group.countedBytes)
      group.payer = principal
    }
    const { heapBytes } = group
    this.budget.take(group.payer, heapBytes - group.countedBytes)
    group.countedBytes = heapBytes
  }

  /** Releases the groups' budget, because they are no longer used. */
  close(): void {
    for (const group of this.groups.values()) this.giveBack(group)
    this.pending.close()
  }

  private giveBack(group: Group): void {
    this.budget.take(group.payer, -group.countedBytes)
    group.countedBytes = 0
  }

  // ---- offsets

  committed({ offsets }: Group, topicId: Uuid, partition: number): StoredOffset | undefined {
    const topic = this.topics.topicById(topicId)
    const stored = topic === undefined ? undefined : offsets.get(topic, partition)
    return stored !== undefined && stored.offset >= 0 ? stored : undefined
  }

  setOffset(group: Group, topic: string, partition: number, stored: StoredOffset): void {
    group.offsets.set(topic, partition, stored)
    this.journal.put(offsetRecord(group.id, topic, partition, stored))
  }

  deleteOffset(group: Group, topic: string, partition: number): void {
    group.offsets.delete(topic, partition)
    this.journal.put({ kind: 'offset', key: { group: group.id, topic, partition }, value: null })
  }

  // ---- deletion

  deleteIfVoid(group: Group): void {
    if (group.isVoid && !group.isDeleting) this.remove(group)
  }

  /** Deletes in pieces, so a crash may leave some of the offsets. */
  *delete(group: Group): Generator<undefined, void> {
    group.isDeleting = true
    const pace = new Pace()
    for (const [topic, partition] of group.offsets.entries()) {
      this.deleteOffset(group, topic, partition)
      if (pace.isDue(itemsOfRecord(group.id))) yield
    }
    for (const member of group.membership.members.values()) {
      group.membership.remove(member)
      if (pace.isDue(4 * itemsOfRecord(group.id, member.id))) yield
    }
    yield* this.pending.deleteGroup(group.id)
    this.remove(group)
  }

  private remove(group: Group): void {
    if (this.groups.get(group.id) !== group) return
    group.membership.delete()
    group.classic?.delete()
    this.groups.delete(group.id)
    this.sortedNames = undefined
    this.giveBack(group)
  }

  // ---- the log

  load(record: GroupRecord): void {
    if (record.kind === 'classic') return this.loaderOf(record.key.group).apply(record)
    if (record.kind !== 'offset') return this.loaderOf(record.key.groupId).apply(record)
    const { group: id, topic, partition } = record.key
    if (record.value === null) {
      this.groups.get(id)?.offsets.delete(topic, partition)
      return
    }
    const { offset, leaderEpoch, metadata, commitTimestamp, keptUntil } = record.value
    const topicId = this.topics.topicById(record.value.topicId)?.topicId ?? record.value.topicId
    const stored = { topicId, offset, leaderEpoch, metadata, committedMs: commitTimestamp }
    this.ensure(id).offsets.set(topic, partition, keptUntil < 0 ? stored : { ...stored, keptUntilMs: keptUntil })
  }

  private loaderOf(id: string): MembershipLoader {
    const known = this.loaders.get(id)
    if (known !== undefined) return known
    const loader = new MembershipLoader(this.topics)
    this.loaders.set(id, loader)
    return loader
  }

  finishLoading(): void {
    for (const [id, loader] of this.loaders) {
      if (loader.classic === undefined) this.ensure(id).membership.restore(loader.group, loader.members())
      else this.ensure(id).restoreClassic(loader.classic)
    }
    this.loaders.clear()
    this.sortedNames = undefined
    for (const group of this.groups.values()) {
      // The log held nothing but deletions for this group.
      if (group.isVoid && group.membership.epoch === 0 && group.classic === undefined) this.groups.delete(group.id)
      else {
        const [first] = (group.classic ?? group.membership).members.values()
        this.count(group, first?.facts.principal)
      }
    }
  }

  /** Each part reflects the state at the time it is requested. Later changes write their own records. */
  *liveRecords(): Generator<readonly GroupRecord[]> {
    for (const group of this.groups.values()) {
      if (group.classic === undefined) yield* group.membership.liveRecords()
      else yield [group.classic.record]
      for (const [topic, partition, offset] of group.offsets.entries()) {
        yield [offsetRecord(group.id, topic, partition, offset)]
      }
    }
  }

  private *encodedRecords(others: () => Iterable<MachineRecord>): Generator<readonly MachineRecord[]> {
    for (const records of this.liveRecords()) yield records.map(encodeRecord)
    for (const record of this.pending.liveRecords()) yield [record]
    for (const record of others()) yield [record]
  }

  /** `others` yields the live records of those who share the log. */
  walk(cursor: unknown, budgetBytes: number, others: () => Iterable<MachineRecord>): WalkedSlice {
    const live = (cursor as Generator<readonly MachineRecord[]> | undefined) ?? this.encodedRecords(others)
    const records: MachineRecord[] = []
    for (let sizeBytes = 0; sizeBytes < budgetBytes;) {
      const next = live.next()
      if (next.done === true) return { records, cursor: undefined }
      for (const encoded of next.value) {
        sizeBytes += encoded.key.length + encoded.value!.length
        records.push(encoded)
      }
    }
    return { records, cursor: live }
  }

  dump(): string {
    const lines = this.pending.dump()
    for (const records of this.liveRecords()) {
      for (const record of records) {
        lines.push(JSON.stringify(record, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value)))
      }
    }
    return lines.sort().join('\n')
  }
}

function offsetRecord(group: string, topic: string, partition: number, stored: StoredOffset): GroupRecord {
  const { topicId, offset, leaderEpoch, metadata, committedMs, keptUntilMs: keptUntil = -1 } = stored
  const value = { offset, leaderEpoch, metadata, commitTimestamp: committedMs, expireTimestamp: -1, topicId, keptUntil }
  return { kind: 'offset', key: { group, topic, partition }, value }
}
