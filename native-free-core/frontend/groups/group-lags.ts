/**
 * The lag of all groups, a few seconds old, for metrics and for lists sorted by lag. While there is demand, the groups
 * are sampled one after another, at a pace that costs about a hundredth of a core.
 * Runs on: front-end threads. Touches: the coordinators and shards through FrontEndServices.
 */
import { isQueue } from '#core/coordinators/common/group-page.js'
import type { GroupLagSummary, PartitionLag } from '#core/wire/protocol/codecs.generated.js'
import { lagOf, watcher } from './group-lag.js'
import { listPage } from './group-list.js'
import type { FrontEndServices } from '../front-end-services.js'
import { standingsOf } from '../shards/standings.js'
import { positionOf, type Reading, readingOf } from './reading.js'

/** The pause between two groups. */
const pauseMs = 20
/** The shortest time between the starts of two rounds. */
const roundMs = 5000
/** Sampling stops after this long without a request. The next caller then waits for a new round. */
const interestMs = 300_000

/** A member whose uncommitted records are this old is reported on its connection. */
const lateMs = 10_000
/** The most members remembered for one connection. A client has one for each of its consumers. */
const maxMembers = 32
/** How many partitions of each group are kept for metrics. */
const maxPartitions = 5

type Lag = Pick<PartitionLag, 'lagMs' | 'lagRecords' | 'isExact'>
const worstFirst = (one: Lag, other: Lag): number => other.lagMs - one.lagMs || other.lagRecords - one.lagRecords

const noLag: Lag = { lagRecords: 0, lagMs: 0, isExact: true }

function sumOf(one: Lag, other: Lag): Lag {
  const isExact = one.isExact && other.isExact
  return { lagRecords: one.lagRecords + other.lagRecords, lagMs: Math.max(one.lagMs, other.lagMs), isExact }
}

/** How far behind a member of a group is, in the partitions that it owns. */
export interface MemberLag extends Lag {
  readonly group: string
}

/** Groups per page of the list. Their answers are short, and sampling them takes a second or two. */
const listedGroups = 100

export class GroupLags {
  private readonly services: FrontEndServices
  private known = new Map<string, GroupLagSummary>()
  private readonly partitions = new WeakMap<GroupLagSummary, readonly PartitionLag[]>()
  /** The lag in each topic in which a group is behind. */
  private readonly topics = new WeakMap<GroupLagSummary, ReadonlyMap<string, Lag>>()
  private readonly byTopic = new WeakMap<GroupLagSummary, ReadonlyMap<string, Reading>>()
  /** The members that are late, by member id. */
  private late = new Map<string, MemberLag>()
  /** The member ids that each connection has sent requests for. */
  private readonly members = new WeakMap<object, Set<string>>()
  private askedMs = Number.NEGATIVE_INFINITY
  private isWatching = false
  /** Whether every group has been sampled since the first request. */
  isWhole = false

  constructor(services: FrontEndServices) {
    this.services = services
  }

  /** Returns the groups that `isWanted` accepts, furthest behind first. Only topics that `isVisible` accepts count. */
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

  /** Returns how each group is getting on in each of its topics. */
  readings(): Map<string, ReadonlyMap<string, Reading>> {
    this.wake()
    return new Map(Array.from(this.known, ([group, summary]) => [group, this.byTopic.get(summary)!]))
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

  /** Records that the coordinator accepted a request for this member from this connection. */
  spokeFor(connection: object, memberId: string): void {
    let members = this.members.get(connection)
    if (members === undefined) this.members.set(connection, (members = new Set()))
    if (members.size >= maxMembers && !members.has(memberId)) members.delete(members.values().next().value!)
    members.add(memberId)
  }

  /** Returns the lag of the connection's member that is furthest behind, or undefined if none is late. */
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
      // A coordinator may be loading, or a topic being deleted. The next round tries again.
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
      for (const { group } of page.groups.filter((one) => !isQueue(one))) {
        if (!this.isWanted) return
        const summary = await this.summaryOf(group, late).catch(() => this.known.get(group))
        if (summary !== undefined) {
          seen.set(group, summary)
          this.known.set(group, summary)
        }
        await this.pause(pauseMs)
      }
      after = page.next
      if (page.groups.some(isQueue)) await this.pause(pauseMs)
    } while (after !== '')
    this.known = seen
    this.late = late
    this.isWhole = true
  }

  private async summaryOf(group: string, late: Map<string, MemberLag>): Promise<GroupLagSummary> {
    const partitions = await lagOf(this.services, watcher, group)
    for (const one of partitions) {
      if (one.memberId === '' || one.lagMs < lateMs) continue
      late.set(one.memberId, { group, ...sumOf(late.get(one.memberId) ?? noLag, one) })
    }
    const summary = { group, ...partitions.reduce(sumOf, noLag), sampledMs: this.services.context.loop.timeMs() }
    const behind = partitions.filter((one) => one.lagRecords > 0)
    this.partitions.set(summary, behind.sort(worstFirst).slice(0, maxPartitions))
    const topics = new Map<string, Lag>()
    for (const one of behind) topics.set(one.topic, sumOf(topics.get(one.topic) ?? noLag, one))
    this.topics.set(summary, topics)
    this.byTopic.set(summary, await this.readingsOf(group, partitions))
    return summary
  }

  /** `partitions` are sorted by topic. */
  private async readingsOf(group: string, partitions: readonly PartitionLag[]): Promise<Map<string, Reading>> {
    const last = this.known.get(group)
    const before = last && this.byTopic.get(last)
    const nowMs = this.services.context.loop.nowMs()
    const readings = new Map<string, Reading>()
    for (let first = 0, end = 0; first < partitions.length; first = end) {
      const { topic } = partitions[first]!
      while (partitions[end]?.topic === topic) end++
      const [own, earlier] = [partitions.slice(first, end), before?.get(topic)]
      readings.set(topic, readingOf(own, await this.committedSince(earlier, own), earlier, nowMs))
    }
    return readings
  }

  /** Offsets would count markers and leaps too. */
  private async committedSince(before: Reading | undefined, partitions: readonly PartitionLag[]): Promise<number> {
    const image = this.services.context.cluster.image()
    const ranges = partitions.flatMap((one) => {
      const partitionId = image.topicById(one.topicId)?.partitions[one.partition]?.partitionId
      const toOffset = positionOf(one)
      const fromOffset = before?.offsets[one.partition] ?? toOffset
      return partitionId !== undefined && fromOffset < toOffset ? { partitionId, fromOffset, toOffset } : []
    })
    const standings = await standingsOf(this.services, ranges, { isPartial: true })
    return standings.reduce((sum, { records }) => sum + Math.max(0, records), 0)
  }
}
