/**
 * Decides for each chosen topic what is to be done, from what the two clusters and their ledgers hold.
 * Runs on: main. Touches: both clusters, reading.
 *
 * | On the source | On the target                            | State                                   |
 * |---------------|------------------------------------------|-----------------------------------------|
 * | there         | missing, or never written to             | new                                     |
 * | there         | the topic that it once came from, as was | new; only what was added since is copied |
 * | there         | that topic, but tombstones may be gone   | blocked                                 |
 * | there         | its copy                                 | copying, or finished                    |
 * | there         | its copy, which was moved back since     | blocked                                 |
 * | there         | the topic that it is being copied from   | blocked                                 |
 * | there         | anything else                            | blocked                                 |
 * | gone, or new  | a copy that is not finished              | blocked                                 |
 */
import { ledgerTopic } from '#core/base/config/migration-limits.js'
import { holdsStreams } from '#core/base/config/topic-kind.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { zeroUuid } from '#core/wire/kafka/kafka-wire.js'
import { isReservedTopicName } from '#core/cluster/metadata/internal-topics.js'
import { expected, failure, orThrow, type Outcome, retriableFailure, startOver } from './failure.js'
import { type DescribedSetting, describeSettings, type Settings } from './kafka/admin.js'
import type { KafkaCluster, Place, TopicView } from './kafka/cluster.js'
import { boundsOf } from './kafka/partitions.js'
import { type Entry, keyOf, Ledger } from './ledger.js'
import { isChosen, type Route } from './route.js'
import { type Carried, carriedSettings, tombstoneMsOf } from './settings.js'
import { groupedBy, inParallel } from './tasks.js'

interface Known extends Carried {
  readonly name: string
  readonly source: TopicView
  readonly overrides: Settings
  /** Whether the source compacts the topic. */
  readonly isCompacted: boolean
  /** The minimum time for which the source keeps a tombstone; infinity if it doesn't compact. */
  readonly tombstoneMs: number
}

export type NewPlan = Known & {
  readonly state: 'new'
  readonly target: TopicView | undefined
  readonly isReturning: boolean
}
export type BegunPlan = Known & {
  readonly state: 'copying' | 'finished'
  readonly target: TopicView
  readonly entry: Entry
}
export type TopicPlan =
  | NewPlan
  | BegunPlan
  | { readonly state: 'blocked'; readonly name: string; readonly problem: StreamBusError; readonly hasBegun: boolean }
  | { readonly state: 'left out'; readonly name: string; readonly why: string }

export const rescueHint = 'To rescue them, see "Records left behind" in docs/kafka/migration.md.'

export function placesOf({ name, partitions }: TopicView): Place[] {
  return partitions.map((_, partition) => ({ topic: name, partition }))
}

export function isBegun(plan: TopicPlan): plan is BegunPlan {
  return plan.state === 'copying' || plan.state === 'finished'
}

export function selectableTopics({ topics }: KafkaCluster): TopicView[] {
  const isOwn = ({ name, isInternal }: TopicView) => isInternal || isReservedTopicName(name) || name === ledgerTopic
  return [...topics.values()].filter((view) => !isOwn(view))
}

export class Planner {
  readonly ledger: Ledger
  private readonly route: Route
  /** The ledger of an earlier migration in the opposite direction. */
  private readonly sourceLedger: Ledger
  /** The source's ledger is read at most once per call of `plans`, and only if a topic needs it. */
  private sourceLedgerRead: Promise<void> | undefined

  constructor(route: Route) {
    this.route = route
    this.ledger = new Ledger(route.target)
    this.sourceLedger = new Ledger(route.source)
  }

  /** The names of all source topics that can be selected. */
  get sourceNames(): string[] {
    return selectableTopics(this.route.source).map(({ name }) => name)
  }

  async plans(): Promise<TopicPlan[]> {
    const { route, ledger } = this
    const { source, target } = route
    await Promise.all([source.refresh(), target.refresh()])
    if (source.clusterId === target.clusterId)
      throw failure('source and target are the same cluster', 'Check the addresses.')
    await ledger.catchUp()
    this.sourceLedgerRead = undefined
    const open = [...ledger.entries.values()].filter(
      ({ note, endOffsets }) => endOffsets === undefined && target.topics.get(note.topic)?.topicId === note.targetId,
    )
    const openByName = groupedBy(open, ({ note }) => note.topic)
    const ours = open.filter(({ note }) => note.sourceCluster === source.clusterId).map(({ note }) => note.topic)
    const names = [...new Set([...this.sourceNames, ...ours])].filter((name) => isChosen(route, name)).sort()
    const described = await describeSettings(
      source,
      names.filter((name) => source.topics.has(name)),
    )
    return inParallel(names, 16, async (name): Promise<TopicPlan> => {
      const unfinished = openByName.get(name)?.[0]
      try {
        return await this.planOf(name, described.get(name), unfinished)
      } catch (error) {
        return {
          state: 'blocked',
          name,
          problem: expected(error),
          hasBegun: unfinished?.note.sourceCluster === source.clusterId,
        }
      }
    })
  }

  private async planOf(
    name: string,
    described: Outcome<DescribedSetting[]> | undefined,
    unfinished: Entry | undefined,
  ): Promise<TopicPlan> {
    const { route } = this
    const [source, target] = [route.source.topics.get(name), route.target.topics.get(name)]
    const redo = startOver(route.target.name)
    if (source === undefined || described === undefined) {
      const deletion = `If you delete the copy on ${route.target.name}, its records are lost.`
      const remedy = `Its copy is kept. Leave the topic out with --exclude. ${deletion}`
      throw failure(`it was deleted on ${route.source.name}, or the user may no longer see it`, remedy)
    }
    if (source.partitions.length === 0) throw retriableFailure(`${route.source.name} names no partitions`)
    const ids = { sourceCluster: route.source.clusterId, sourceId: source.topicId, targetId: target?.topicId ?? '' }
    const entry = this.ledger.entries.get(keyOf(ids))
    const settings = orThrow(described)
    const values = Object.fromEntries(settings.map((one) => [one.name, one.value]))
    if (holdsStreams(values)) return { state: 'left out', name, why: 'topics of streams have no counterpart' }
    const overrides = { ...entry?.note.overrides, ...route.overrides }
    const isCompacted = values['cleanup.policy']?.includes('compact') === true
    const tombstoneMs = isCompacted ? tombstoneMsOf(values) : Number.POSITIVE_INFINITY
    // Produce 10 came with Kafka 3.7.
    const isOldKafka = !route.keepsOffsets && route.target.newestVersionOf('Produce') < 10
    const carried = carriedSettings({ keepsOffsets: route.keepsOffsets, isOldKafka }, settings, overrides)
    const known = { name, source, overrides, isCompacted, tombstoneMs, ...carried }
    if (target === undefined) return { ...known, state: 'new', target, isReturning: false }
    const opposite = unfinished === undefined ? await this.oppositeOf(source, target) : undefined
    // Unsetting `migrating` by hand abandons that copy.
    const isGivenUp = !route.keepsOffsets && values['migrating'] !== 'true'
    if (opposite !== undefined && opposite.endOffsets === undefined && !isGivenUp) throw swapped(route)
    if (entry?.endOffsets !== undefined) {
      if (opposite === undefined || opposite.begunMs < entry.begunMs)
        return { ...known, state: 'finished', target, entry }
      throw failure(`it was moved back to ${route.source.name}, and its old copy can't be continued`, redo)
    }
    if (target.partitions.length > source.partitions.length) {
      const more = `${target.partitions.length} partitions on ${route.target.name}`
      throw failure(`it has ${more}, and only ${source.partitions.length} on ${route.source.name}`, redo)
    }
    if (entry !== undefined) return { ...known, state: 'copying', target, entry }
    if (unfinished !== undefined) {
      const isOfOther = unfinished.note.sourceCluster !== route.source.clusterId
      throw failure(
        isOfOther
          ? 'it is being copied from another cluster'
          : `it was deleted and created again on ${route.source.name}`,
        redo,
      )
    }
    if (target.topicId === zeroUuid)
      throw failure(`${route.target.name} has no topic ids`, 'Upgrade it to Kafka 2.8 or later.')
    const ends = await endsOf(route.target, target)
    if (ends.every((endOffset) => endOffset === 0)) return { ...known, state: 'new', target, isReturning: false }
    const endsThen = route.keepsOffsets ? undefined : opposite?.endOffsets
    if (endsThen === undefined) throw failure(`it exists on ${route.target.name} and has records`, redo)
    const isUnchanged = (now: readonly number[]) => now.every((endOffset, at) => endOffset === (endsThen[at] ?? 0))
    if (!isUnchanged(ends))
      throw failure(
        `it has received records on ${route.target.name} since it was moved from there`,
        `They may exist nowhere else. ${rescueHint} ${redo}`,
      )
    if (Date.now() - opposite!.finishedMs! > tombstoneMs && !isUnchanged(await endsOf(route.source, source))) {
      const stay = `it is compacted, and has been on ${route.source.name} for longer than its delete.retention.ms`
      throw failure(`${stay}, so keys that were deleted there would come back`, redo)
    }
    return { ...known, state: 'new', target, isReturning: true }
  }

  /** The copy from the target's topic to the source's, if there ever was one. */
  private async oppositeOf(source: TopicView, target: TopicView): Promise<Entry | undefined> {
    await (this.sourceLedgerRead ??= this.sourceLedger.catchUp())
    const ids = { sourceCluster: this.route.target.clusterId, sourceId: target.topicId, targetId: source.topicId }
    return this.sourceLedger.entries.get(keyOf(ids))
  }
}

async function endsOf(cluster: KafkaCluster, topic: TopicView): Promise<number[]> {
  return (await boundsOf(cluster, placesOf(topic))).map((bounds) => orThrow(bounds).endOffset)
}

function swapped({ source, target, keepsOffsets }: Route): StreamBusError {
  return failure(
    `it is being copied in the other direction, from ${target.name} to ${source.name}`,
    `Did you mean ${keepsOffsets ? '--to' : '--from'}? If not, leave the topic out with --exclude.`,
  )
}
