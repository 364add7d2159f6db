/**
 * A running migration. The copier moves records continuously. Each `look` brings topics, settings, log start offsets
 * and groups up to date, and reports progress.
 * Runs on: main. Touches: both clusters.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { installNativeCrc32c } from '#src/client/platform/node-crc32c.js'
import { Copier } from './copier.js'
import { expected, failure, retriableFailure, startOver } from './failure.js'
import { type Copies, GroupCopier, type GroupProgress } from './group-copier.js'
import { alterSettings, hasSetting } from './kafka/admin.js'
import type { KafkaCluster } from './kafka/cluster.js'
import { boundsOf, deleteRecords, placeText } from './kafka/partitions.js'
import { PartitionCopy } from './partition-copy.js'
import {
  type Finding,
  findingOf,
  type Phase,
  problemsOf,
  type Progress,
  someOf,
  type TopicProgress,
} from './progress.js'
import type { Route } from './route.js'
import { atFinish } from './settings.js'
import { groupedBy, inParallel } from './tasks.js'
import { Throttle } from './throttle.js'
import { changeTopics } from './topic-changes.js'
import { type BegunPlan, isBegun, Planner, type TopicPlan } from './topic-plans.js'
import { verify } from './verify.js'

export interface MigrationOptions {
  /** If false, only topics whose copy has already begun are copied. */
  readonly beginsTopics: boolean
  /** Set for a run that won't finish the migration. Gaps at the end of a log are left to the run that does. */
  readonly holdsLastGaps?: boolean
  readonly bytesPerSecond?: number | undefined
  /** How long the source must be unused before the migration counts as ready. */
  readonly idleMs: number
  readonly report: (event: string) => void
}

/** Creating a topic, recording it in the ledger and copying it each take one round. */
const maxRounds = 3

export class Migration {
  /** The plans as of the last `look`. */
  plans: readonly TopicPlan[] = []
  private readonly route: Route
  private readonly options: MigrationOptions
  private readonly planner: Planner
  private readonly throttle: Throttle
  private readonly copier: Copier
  private readonly groups: GroupCopier
  /** By the key of the topic's entry. */
  private copies = new Map<string, PartitionCopy[]>()
  private before: Copies = new Map()
  /** Finished topics. One that is deleted later is not copied again. */
  private readonly finished = new Set<string>()
  private readonly notes = new Set<string>()
  private readonly brokers = new Map<KafkaCluster, ReadonlySet<number>>()
  private use = ''
  private usedMs = 0

  constructor(route: Route, options: MigrationOptions) {
    installNativeCrc32c()
    this.route = route
    this.options = options
    this.planner = new Planner(route)
    this.throttle = new Throttle(options.bytesPerSecond)
    this.copier = new Copier(route, this.planner.ledger, this.throttle, options.report)
    this.groups = new GroupCopier(route, this.planner.ledger)
  }

  /** Rejects only because of a bug. Failures of the clusters are reported in `problems`. */
  async look(): Promise<Progress> {
    if (this.copier.bug !== undefined) throw this.copier.bug
    try {
      return await this.lookAround()
    } catch (thrown) {
      const error = expected(thrown)
      this.use = ''
      await Promise.allSettled([this.route.source.refreshElsewhere(), this.route.target.refreshElsewhere()])
      const problems = problemsOf([findingOf(undefined, error)])
      const phase = error.retriable ? 'copying' : 'blocked'
      return { phase, topics: [], groups: [], problems, copiedBytes: this.throttle.totalBytes }
    }
  }

  private async lookAround(): Promise<Progress> {
    const findings = await this.followTopics()
    const all = [...this.copies.values()].flat()
    const bounds = await boundsOf(this.route.source, all)
    const copies: Copies = new Map(
      all.map((copy, at) => [
        placeText(copy),
        { copy, source: StreamBusError.is(bounds[at]) ? undefined : bounds[at] },
      ]),
    )
    for (const [at, copy] of all.entries()) {
      const { error = bounds[at], count = 0 } = copy.lastFailure ?? {}
      // The first refusals may come from a broker that has yet to learn of the topic's settings.
      if (StreamBusError.is(error))
        findings.push({ subject: placeText(copy), error, isPassing: error.retriable || count < 4 })
    }
    if (this.route.keepsOffsets) findings.push(...(await this.followLogStarts(copies)))
    const groups = await this.followGroups(copies, findings)
    const topics = this.topicsOf(copies)
    const problems = problemsOf(findings)
    const phase = problems.some(({ isPassing }) => !isPassing)
      ? 'blocked'
      : this.phaseOf(copies, groups, problems.length > 0)
    this.before = copies
    return { phase, topics, groups, problems, copiedBytes: this.throttle.totalBytes }
  }

  private async followTopics(): Promise<Finding[]> {
    const { route, planner, options } = this
    const isFirst = this.brokers.size === 0
    for (let round = 1; ; round++) {
      const plans = (await planner.plans()).filter((plan) => plan.state === 'finished' || !this.finished.has(plan.name))
      this.reportChanges(plans, isFirst)
      this.plans = plans
      const wanted = plans.filter((plan) => plan.state === 'copying' || (plan.state === 'new' && options.beginsTopics))
      this.assign(wanted.filter(isBegun))
      const { hasChanged, problems } = await changeTopics(
        route,
        planner.ledger,
        wanted.filter((plan) => 'source' in plan),
        options.report,
      )
      if (hasChanged && round < maxRounds) continue
      const blocked = plans
        .filter((plan) => plan.state === 'blocked')
        .filter((plan) => options.beginsTopics || plan.hasBegun)
      const unready = wanted.filter(({ name }) => hasChanged && !problems.has(name))
      return [
        ...blocked.map(({ name, problem }) => findingOf(name, problem)),
        ...Array.from(problems, ([name, error]) => findingOf(name, error)),
        ...(unready.length > 0
          ? [findingOf(undefined, retriableFailure(`${route.target.name} is changing its topics`))]
          : []),
      ]
    }
  }

  private reportChanges(plans: readonly TopicPlan[], isFirst: boolean): void {
    const { route, options } = this
    const states = new Map(this.plans.map(({ name, state }) => [name, state]))
    for (const plan of plans) {
      const { name, state } = plan
      if (state === 'finished') this.finished.add(name)
      if (state === 'new' && states.get(name) !== 'new' && !isFirst) {
        const what = states.has(name) ? `has no copy on ${route.target.name}` : `is new on ${route.source.name}`
        options.report(`${name} ${what}; ${options.beginsTopics ? 'it is copied from its start' : 'it is left out'}`)
      }
      for (const text of 'notes' in plan ? plan.notes.map((note) => `${name}: ${note}`) : []) {
        if (!this.notes.has(text) && !isFirst) options.report(text)
        this.notes.add(text)
      }
    }
    for (const cluster of [route.source, route.target]) {
      const now = new Set(cluster.brokers.keys())
      const known = this.brokers.get(cluster) ?? now
      for (const id of known) if (!now.has(id)) options.report(`broker ${id} of ${cluster.name} has left`)
      for (const id of now) if (!known.has(id)) options.report(`broker ${id} of ${cluster.name} has joined`)
      this.brokers.set(cluster, now)
    }
  }

  private assign(plans: readonly BegunPlan[]): void {
    const copiesOf = (plan: BegunPlan): PartitionCopy[] =>
      plan.source.partitions.map((_, partition) => {
        const copy = this.copies.get(plan.entry.key)?.[partition] ?? new PartitionCopy(this.route, plan, partition)
        copy.plan = plan
        copy.holdsLastGap = this.options.holdsLastGaps === true
        return copy
      })
    this.copies = new Map(plans.map((plan) => [plan.entry.key, copiesOf(plan)]))
    // A new partition waits until the target has it too.
    this.copier.assign(
      [...this.copies.values()].flat().filter(({ partition, plan }) => partition < plan.target.partitions.length),
    )
  }

  /** The target's own retention is suspended, so this is what frees its disk. Nothing is ever deleted on Kafka. */
  private async followLogStarts(copies: Copies): Promise<Finding[]> {
    const due = [...copies.values()].flatMap(({ copy, source }) => {
      if (source !== undefined) copy.sourceStartOffset = source.startOffset
      const offset = Math.min(source?.startOffset ?? 0, copy.copiedOffset)
      return offset > copy.startOffset ? [{ topic: copy.topic, partition: copy.partition, offset, copy }] : []
    })
    const outcomes = await deleteRecords(this.route.target, due)
    return due.flatMap(({ copy }, at) => {
      const outcome = outcomes[at]!
      if (StreamBusError.is(outcome)) return [findingOf(placeText(copy), outcome)]
      copy.startOffset = outcome
      return []
    })
  }

  private async followGroups(copies: Copies, findings: Finding[]): Promise<GroupProgress[]> {
    try {
      const groups = copies.size === 0 ? [] : await this.groups.sync(copies)
      for (const { name, state, problem } of groups)
        if (problem !== undefined) findings.push(findingOf(state === 'skipped' ? undefined : `group ${name}`, problem))
      return groups
    } catch (error) {
      findings.push(findingOf(undefined, expected(error)))
      return []
    }
  }

  private topicsOf(copies: Copies): TopicProgress[] {
    return Array.from(
      groupedBy(copies, ([, { copy }]) => copy.topic),
      ([name, partitions]) => {
        const topic = { name, behind: 0, isCounted: true, isWritten: false, hasOpenTransaction: false, isLevel: true }
        for (const [key, { copy, source }] of partitions) {
          if (source === undefined) continue
          if (copy.copiedOffset < 0) topic.isCounted = false
          else topic.behind += Math.max(0, source.stableOffset - Math.max(copy.coveredOffset, source.startOffset))
          const earlier = this.before.get(key)?.source
          topic.isWritten ||= source.endOffset !== (earlier ?? source).endOffset
          topic.isLevel &&= copy.copiedOffset >= (earlier ?? source).endOffset
          // Compare with the previous end offset. The current one was read after the stable offset, so it may be higher
          // without any transaction.
          topic.hasOpenTransaction ||= source.stableOffset < (earlier?.endOffset ?? 0)
        }
        return topic
      },
    )
  }

  private phaseOf(copies: Copies, groups: readonly GroupProgress[], hasProblems: boolean): Phase {
    const nowMs = performance.now()
    const ends = Array.from(copies.values(), ({ source }) => source?.endOffset)
    const use = JSON.stringify([ends, groups.map(({ offsetSum, isActiveOnSource }) => [offsetSum, isActiveOnSource])])
    if (use !== this.use) this.usedMs = nowMs
    this.use = use
    if (hasProblems) return 'copying'
    if (copies.size === 0) return 'finished'
    const isCaughtUp = [...copies].every(([key, { copy, source }]) => {
      const isTrimmed = !this.route.keepsOffsets || copy.startOffset >= source!.startOffset
      return isTrimmed && copy.coveredOffset >= (this.before.get(key)?.source ?? source!).stableOffset
    })
    const isComplete = [...copies.values()].every(({ copy, source }) => copy.coveredOffset === source!.endOffset)
    const isWaiting = groups.some(({ state }) => state === 'waiting')
    if (!isCaughtUp || (isComplete && isWaiting)) return 'copying'
    const isInUse = groups.some(({ isActiveOnSource, state }) => isActiveOnSource || state === 'early')
    return isComplete && !isInUse && nowMs - this.usedMs >= this.options.idleMs ? 'ready' : 'caught-up'
  }

  /**
   * Throws if a compacted topic differs from its copy. The source may have removed a tombstone before it was copied,
   * and only a comparison shows that. Call this when the copy has caught up.
   */
  async checkCompacted(): Promise<void> {
    const { route, planner, options, throttle } = this
    const plans = this.plans.filter(isBegun).filter(({ state, isCompacted }) => state === 'copying' && isCompacted)
    if (plans.length === 0) return
    options.report(`comparing ${someOf(plans.map(({ name }) => name))} to check that no deleted key comes back`)
    const verdicts = await verify(route, planner, plans, { throttle, onProgress: () => {}, isFinal: true })
    const differing = verdicts.filter(({ differences }) => differences.length > 0)
    if (differing.length === 0) return
    throw failure(
      `nothing was finished: the copy of ${someOf(differing.map(({ topic }) => topic))} can't be trusted`,
      `${differing[0]!.differences[0]}. If ${route.source.name} was in use, run this again. ` +
        startOver(route.target.name),
    )
  }

  /**
   * Ends the copy and opens its topics to producers. Returns these topics, including those that an earlier run
   * finished.
   */
  async finish(): Promise<BegunPlan[]> {
    const { route } = this
    const { target } = route
    await this.stop()
    const ends = Array.from(
      this.copies.values(),
      (copies) => [copies[0]!.plan.entry, copies.map((one) => one.copiedOffset)] as const,
    )
    await target.withRetries(() => this.planner.ledger.finish(ends))
    const plans = this.plans.filter(isBegun)
    await inParallel(plans, 8, ({ name, entry }) =>
      target.withRetries(() => alterSettings(target, name, atFinish(route, entry.note.settings))),
    )
    const names = route.keepsOffsets ? plans.map(({ name }) => name) : []
    await target.withRetries(async () => {
      const closed = await Promise.all(
        Array.from(target.brokers.keys(), (id) => hasSetting(target, id, names, 'migrating')),
      )
      if (closed.includes(true))
        throw retriableFailure(`some brokers of ${target.name} haven't opened the topics yet`, 'Run this again.')
    })
    return plans
  }

  stop(): Promise<void> {
    return this.copier.stop()
  }
}
