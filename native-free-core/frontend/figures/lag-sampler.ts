/**
 * Samples the lag of the groups that this broker coordinates, and sends the samples to all brokers. So each group is
 * sampled once, and its history outlives its coordinator.
 * Runs on: main. Touches: the coordinators and shards through FrontEndServices, the other brokers.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { isCount, isFlag, isNumber, isText, listOf, maybe, objectOf } from '#core/base/text/json-shape.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { firstConsumerGroups } from '#core/coordinators/common/group-page.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import { partialLagOf, watcher } from '../groups/group-lag.js'
import type { FrontEndServices } from '../front-end-services.js'
import { partitionInfosOf } from '../requests/partition-leaders.js'
import { type Principal, theBroker } from '../auth/principal.js'
import { sampleIntervalMs } from './history.js'
import { LagHistory, type LagSample, maxNamedTopics, type PastLag } from './lag-history.js'
import type { BrokerQuery } from './other-brokers.js'

interface LastSample {
  readonly round: number
  /** The sum of its committed and end offsets, which changes whenever it or its topics move. */
  readonly position: number
  readonly isQuiet: boolean
  readonly partitionCount: number
}

/** A round samples this many partitions of large groups on average. The rest wait for a later round. */
const partitionsPerRound = 2000
/** Groups with at most this many partitions don't wait for large ones. */
const smallGroupPartitions = 20
/** A group that hasn't moved is sampled in every third round, and a round later for each 500 partitions. */
const quietRounds = 3
const partitionsPerQuietRound = 500
/** Groups that are sampled together share the shards' wake-ups. */
const groupsAtOnce = 10

const isSample = objectOf({ group: isGroup, lagRecords: isCount, lagMs: isNumber, topics: maybe(listOf(isText)) })

/** An alias may have escapes, which make it longer than other names. */
function isGroup(value: unknown): boolean {
  return typeof value === 'string' && value.length <= 1024
}

export const lagSamplesQuery: BrokerQuery<readonly LagSample[], boolean> = {
  subject: 'lag samples',
  isRequest: listOf(isSample),
  isAnswer: isFlag,
  answer(services, _, samples) {
    services.lagSampler.keep(samples)
    return true
  },
}

export const pastLagQuery: BrokerQuery<string, PastLag> = {
  subject: 'past lag',
  isRequest: isGroup,
  isAnswer: objectOf({ agesMs: listOf(isNumber), lagRecords: listOf(isNumber), lagMs: listOf(isNumber) }),
  answer: (services, principal, alias) => services.lagSampler.pastHere(principal, alias),
}

export class LagSampler {
  private readonly services: FrontEndServices
  private readonly history = new LagHistory()
  private lasts = new Map<string, LastSample | undefined>()
  private round = 0
  private dueMs = 0
  /** How many more partitions may be sampled. A large group can make it negative. */
  private budget = 0

  constructor(services: FrontEndServices) {
    this.services = services
  }

  /** Call it about once a second. */
  tick(intervalMs = sampleIntervalMs): void {
    const nowMs = this.services.context.loop.nowMs()
    if (nowMs < this.dueMs || this.services.groups.isEmpty || this.services.context.isStopping()) return
    this.dueMs = Number.POSITIVE_INFINITY
    void this.sample()
      // The history has a gap for this round. Whoever asks for the lag itself gets the error.
      .catch(() => undefined)
      .then(() => (this.dueMs = nowMs + intervalMs))
  }

  keep(samples: readonly LagSample[]): void {
    for (const sample of samples) this.history.add(sample, this.services.context.loop.nowMs())
  }

  /** The longest history that any broker has, so one that has just started gives the same answer as the others. */
  async past(principal: Principal, group: string): Promise<PastLag> {
    const alias = aliasOf(group)
    const { answers } = await this.services.context.figures.others.ask(pastLagQuery, principal, alias)
    const longer = (one: PastLag, other: PastLag): PastLag => (other.agesMs.length > one.agesMs.length ? other : one)
    return [...answers.values()].reduce(longer, this.pastHere(principal, alias))
  }

  pastHere(principal: Principal, alias: string): PastLag {
    const { authorize, loop } = this.services.context
    const maySee = (topics: readonly string[] | undefined): boolean =>
      topics?.every((topic) => authorize(principal, 'describe', 'topic', topic)) ?? principal.isAdmin
    return this.history.of(alias, loop.nowMs(), maySee)
  }

  private async sample(): Promise<void> {
    this.round++
    this.budget = Math.min(0, this.budget) + partitionsPerRound
    const groups = await this.ownGroups()
    this.lasts = new Map(groups.map((group) => [group, this.lasts.get(group)]))
    const roundOf = (group: string): number => this.lasts.get(group)?.round ?? 0
    const due = groups
      .filter((group) => isDue(this.lasts.get(group), this.round))
      .sort((one, other) => roundOf(one) - roundOf(other))
    const samples: LagSample[] = []
    const isAffordable = (group: string): boolean =>
      this.budget > 0 || (this.lasts.get(group)?.partitionCount ?? 0) <= smallGroupPartitions
    for (let first = 0; first < due.length; first += groupsAtOnce) {
      const chosen = due.slice(first, first + groupsAtOnce).filter(isAffordable)
      const some = await Promise.all(chosen.map((group) => this.sampleOf(group)))
      samples.push(...some.filter((sample) => sample !== undefined))
    }
    if (samples.length === 0) return
    this.keep(samples)
    await this.services.context.figures.others.ask(lagSamplesQuery, theBroker, samples)
  }

  /** Returns the groups that this broker coordinates, those with members first. */
  private async ownGroups(): Promise<string[]> {
    const { groups: proxy, context } = this.services
    const { cluster } = context
    const groupsAt = (partitionId: number) =>
      firstConsumerGroups(fixedLimits.sampledGroups, async (page) => {
        const writer = new ByteWriter()
        codecs.writeListGroupsRequest(writer, { prefix: '', ...page })
        const asked = proxy.send(watcher, partitionId, codecs.Api.ListGroups, writer.copy())
        if (page.after !== '') context.router.flushShards()
        return codecs.readListGroupsResponse(new ByteReader(await asked))
      })
    const asking = partitionInfosOf(cluster, await proxy.stateTopic())
      .filter(({ leader }) => cluster.leaders === undefined || leader === cluster.brokerId)
      .map(({ partitionId }) => groupsAt(partitionId))
    context.router.flushShards()
    // A coordinator that is still loading has its turn in the next round.
    return (await Promise.allSettled(asking))
      .flatMap((one) => (one.status === 'fulfilled' ? one.value.groups : []))
      .sort((one, other) => Number(other.members > 0) - Number(one.members > 0))
      .slice(0, fixedLimits.sampledGroups)
      .map(({ group }) => group)
  }

  /** Returns undefined if part of the lag is unknown, because the rest would look as if the group had caught up. */
  private async sampleOf(group: string): Promise<LagSample | undefined> {
    // It was deleted, or its coordinator has moved.
    const partitions = await partialLagOf(this.services, watcher, group).catch(() => [])
    const partitionCount = partitions.length
    if (partitionCount > smallGroupPartitions) this.budget -= partitionCount
    let [lagRecords, lagMs, position] = [0, 0, 0]
    for (const one of partitions) {
      lagRecords += one.lagRecords
      lagMs = Math.max(lagMs, one.lagMs)
      position += one.committedOffset + one.endOffset
    }
    const isQuiet = position === this.lasts.get(group)?.position
    this.lasts.set(group, { round: this.round, position, isQuiet, partitionCount })
    if (partitionCount === 0 || partitions.some(({ endOffset }) => endOffset < 0)) return undefined
    const topics = [...new Set(partitions.map(({ topic }) => topic))]
    return { group: aliasOf(group), lagRecords, lagMs, topics: topics.length <= maxNamedTopics ? topics : undefined }
  }
}

function isDue(last: LastSample | undefined, round: number): boolean {
  if (last?.isQuiet !== true) return true
  return round - last.round >= quietRounds + Math.floor(last.partitionCount / partitionsPerQuietRound)
}
