/**
 * The lag of all groups, a few seconds old: for lists that are sorted by it, and for metrics. While somebody asks, one
 * group after another is looked at, at a pace that costs about a hundredth of a core.
 * Runs on: front-end threads. Touches: the coordinators and shards through the guard.
 */
import type { GroupLagSummary, PartitionLag } from '#core/wire/protocol/codecs.generated.js'
import { lagOf, watcher } from './group-lag.js'
import { listPage } from './group-list.js'
import type { FrontEndServices } from '../requests/front-end-services.js'

/** Between two groups. */
const pauseMs = 20
/** Rounds begin no more often. */
const roundMs = 5000
/** Nobody has asked for so long: the next one to ask waits for a new round. */
const interestMs = 300_000

/** What a member has not committed after so long is worth a word about its connection. */
const lateMs = 10_000
/** Members that one connection is known as; a client has one for each of its consumers. */
const maxMembers = 32
/** Partitions that are kept of each group, for metrics. */
const maxPartitions = 5

type Lag = Pick<PartitionLag, 'lagMs' | 'lagRecords'>
const worstFirst = (one: Lag, other: Lag): number => other.lagMs - one.lagMs || other.lagRecords - one.lagRecords

const noLag: Lag = { lagRecords: 0, lagMs: 0 }

function sumOf(one: Lag, other: Lag): Lag {
  return { lagRecords: one.lagRecords + other.lagRecords, lagMs: Math.max(one.lagMs, other.lagMs) }
}

/** How far behind a member of a group is, in the partitions that it owns. */
export interface MemberLag {
  readonly group: string
  readonly lagRecords: number
  readonly lagMs: number
}

/** Groups of one list: their answers are short, and looking at them takes a second or two. */
const listedGroups = 100

export class GroupLags {
  private readonly services: FrontEndServices
  private known = new Map<string, GroupLagSummary>()
  private readonly partitions = new WeakMap<GroupLagSummary, readonly PartitionLag[]>()
  /** The lag in each topic in which a group is behind. */
  private readonly topics = new WeakMap<GroupLagSummary, ReadonlyMap<string, Lag>>()
  /** Those that are late, by their id. */
  private late = new Map<string, MemberLag>()
  /** Members that connections speak for. */
  private readonly members = new WeakMap<object, Set<string>>()
  private askedMs = Number.NEGATIVE_INFINITY
  private isWatching = false
  /** Every group has been looked at since somebody began to ask. */
  isWhole = false

  constructor(services: FrontEndServices) {
    this.services = services
  }

  /** Those that `isWanted` accepts, the furthest behind first. Only topics that `isVisible` accepts count. */
  worst(
    limit: number,
    isWanted: (group: string) => boolean = () => true,
    isVisible?: (topic: string) => boolean,
  ): GroupLagSummary[] {
    this.wake()
    return Array.from(this.known.values())
      .filter(({ group }) => isWanted(group))
      .map((summary) => (isVisible === undefined ? summary : this.visiblePart(summary, isVisible)))
      .sort(worstFirst)
      .slice(0, limit)
  }

  private visiblePart(summary: GroupLagSummary, isVisible: (topic: string) => boolean): GroupLagSummary {
    let sum = noLag
    for (const [topic, lag] of this.topics.get(summary) ?? []) if (isVisible(topic)) sum = sumOf(sum, lag)
    return { ...summary, ...sum }
  }

  /** The partitions that are furthest behind in a group that `worst` has returned. */
  worstPartitions(summary: GroupLagSummary): readonly PartitionLag[] {
    return this.partitions.get(summary) ?? []
  }

  /** The coordinator has taken a request of the member from the connection. */
  spokeFor(connection: object, memberId: string): void {
    let members = this.members.get(connection)
    if (members === undefined) this.members.set(connection, (members = new Set()))
    if (members.size >= maxMembers && !members.has(memberId)) members.delete(members.values().next().value!)
    members.add(memberId)
  }

  /** Of the connection's members, the one that is furthest behind; undefined: none is late. */
  lagOf(connection: object): MemberLag | undefined {
    const members = this.members.get(connection)
    if (members === undefined) return undefined
    this.wake()
    let worst: MemberLag | undefined
    for (const memberId of members) {
      const lag = this.late.get(memberId)
      if (lag !== undefined && lag.lagMs > (worst?.lagMs ?? 0)) worst = lag
    }
    return worst
  }

  private wake(): void {
    this.askedMs = this.services.context.loop.nowMs()
    if (!this.isWatching) void this.watch()
  }

  private get isWanted(): boolean {
    const { context } = this.services
    return !context.isStopping() && context.loop.nowMs() - this.askedMs < interestMs
  }

  private async watch(): Promise<void> {
    this.isWatching = true
    const { loop } = this.services.context
    while (this.isWanted) {
      const startedMs = loop.nowMs()
      // A coordinator that loads or a topic that is being deleted: the next round will tell.
      await this.round().catch(() => undefined)
      await this.pause(Math.max(pauseMs, startedMs + roundMs - loop.nowMs()))
    }
    this.isWatching = false
    this.isWhole = false
    this.known.clear()
    this.late.clear()
  }

  private pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.services.context.loop.after(delayMs, resolve))
  }

  private async round(): Promise<void> {
    const seen = new Map<string, GroupLagSummary>()
    const late = new Map<string, MemberLag>()
    let after = ''
    do {
      const page = await listPage(this.services.groups, watcher, { prefix: '', after, limit: listedGroups })
      for (const { group } of page.groups) {
        if (!this.isWanted) return
        const summary = await this.summaryOf(group, late).catch(() => this.known.get(group))
        if (summary !== undefined) {
          seen.set(group, summary)
          this.known.set(group, summary)
        }
        await this.pause(pauseMs)
      }
      after = page.next
    } while (after !== '')
    this.known = seen
    this.late = late
    this.isWhole = true
  }

  private async summaryOf(group: string, late: Map<string, MemberLag>): Promise<GroupLagSummary> {
    let [lagRecords, lagMs] = [0, 0]
    const partitions = await lagOf(this.services, watcher, group)
    for (const one of partitions) {
      lagRecords += one.lagRecords
      lagMs = Math.max(lagMs, one.lagMs)
      if (one.memberId === '' || one.lagMs < lateMs) continue
      const before = late.get(one.memberId)
      late.set(one.memberId, {
        group,
        lagRecords: (before?.lagRecords ?? 0) + one.lagRecords,
        lagMs: Math.max(before?.lagMs ?? 0, one.lagMs),
      })
    }
    const summary = { group, lagRecords, lagMs, sampledMs: this.services.context.loop.timeMs() }
    const behind = partitions.filter((one) => one.lagRecords > 0)
    this.partitions.set(summary, behind.sort(worstFirst).slice(0, maxPartitions))
    const topics = new Map<string, Lag>()
    for (const one of behind) topics.set(one.topic, sumOf(topics.get(one.topic) ?? noLag, one))
    this.topics.set(summary, topics)
    return summary
  }
}
