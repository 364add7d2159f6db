/**
 * Creates, configures, describes and resets queues, explains a job's wait, and sends failed jobs back.
 * Runs on: front-end threads. Touches: the coordinators, metadata, the audit log.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import {
  effectiveQueueEntries,
  ownQueueEntries,
  plainQueueEntries,
  type QueueEntries,
} from '#core/base/config/queue-config.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { hasDelays, isOn } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { internalTopicRefusal, isReservedTopicName } from '#core/cluster/metadata/internal-topics.js'
import { checkTopicName } from '#core/cluster/metadata/topic-name.js'
import type { MessageRow } from '#core/wire/protocol/message-table.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Answered, Asked, FoundRange, UnreadJobs } from '#core/coordinators/share/messages.js'
import { isDelayed } from '#core/storage/log/delayed-record.js'
import type { ApiName, FailedJob } from '#core/wire/protocol/codecs.generated.js'
import type {
  JobExplanation,
  OpenedQueue,
  QueueDescription,
  QueueSummary,
} from '#core/wire/protocol/queue-documents.js'
import { keepLetters } from '../admission/letter-topics.js'
import { audited } from '../auth/audit.js'
import { groupConfigsRow, rowOf, wordOf } from '../auth/authorize.js'
import type { BaseServices } from '../front-end-services.js'
import { AsyncGate } from '../shards/async-gate.js'
import type { BatchCache } from './batch-cache.js'
import { checkQueueName, type CoordinatorLink, unknownQueue } from './coordinator-link.js'
import { withCountedJobs } from '../figures/counted-jobs.js'
import { FailedJobs } from './failed-jobs.js'
import type { QueueCaller } from './queues.js'
import {
  letterTopicSetting as letterTopic,
  type MayUseTopic,
  visibleSettings,
  withVisibleProblem,
} from '../figures/visible-queue.js'

export interface Opening {
  readonly group: string
  readonly topic: string
  /** For a topic that has to be created. */
  readonly partitions: number
  readonly isWorker: boolean
  readonly settings: QueueEntries
}

/** A letter is unfinished work, so it doesn't expire. It is larger than its record, and is never compressed. */
const letterTopicConfigs = { 'retention.ms': '-1', 'max.message.bytes': String(16 << 20) }
const [takeRow, fetchRow, produceRow] = [rowOf('TakeJobs'), rowOf('Fetch'), rowOf('Produce')]
const noQueue: { entries: QueueEntries; exists: boolean } = { entries: {}, exists: false }
const maxListed = 200
const newTopicMs = 5000

export class QueueAdmin {
  private readonly services: BaseServices
  private readonly link: CoordinatorLink
  private readonly cache: BatchCache
  /** Descriptions take a shard's time and may be long, so accounts take turns with them. */
  private readonly inspections: AsyncGate

  constructor(services: BaseServices, link: CoordinatorLink, cache: BatchCache) {
    this.services = services
    this.link = link
    this.cache = cache
    this.inspections = new AsyncGate({ name: 'reads', window: 2, nowMs: services.context.loop.nowMs })
  }

  /** Creates what is missing. A program that only adds jobs creates the queue too, if it has a worker's rights. */
  async open(
    caller: QueueCaller,
    { group, topic: name, partitions, isWorker, settings }: Opening,
  ): Promise<OpenedQueue> {
    const { admission } = this.services
    const { rights } = admission
    admission.admit(caller, 'OpenQueue', name)
    checkQueueName(group)
    const wanted = plainQueueEntries(settings)
    const needs = [
      [takeRow, group],
      [fetchRow, name],
    ] as const
    const orAskOperator = (thrown: unknown): never => {
      const error = StreamBusError.from(thrown)
      if (error.name !== 'TOPIC_AUTHORIZATION_FAILED') throw error
      const command = `streambus queue create ${wordOf(group)}${name === group ? '' : ` --topic ${wordOf(name)}`}`
      const remedy = `Ask the broker's operator to run \`${command}\`.`
      throw new StreamBusError(error.name, `${error.message}, so it can't create the queue`, { remedy })
    }
    if (isWorker) for (const [row, resource] of needs) rights.enforce(caller, row, resource)
    const mayWork = needs.every(([row, resource]) => rights.allows(caller, row, resource))
    const { entries, exists } = mayWork ? await this.stored(caller, group) : noQueue
    const defaults = ownQueueEntries(group)
    const before = entries[letterTopic] ?? ''
    const target = wanted[letterTopic] ?? (exists || before !== '' ? before : defaults[letterTopic]!)
    const isChosen = mayWork && target !== before
    const denial = isChosen ? this.denialOfLetters(caller, target) : undefined
    // These refusals come first, so that they leave no topic behind.
    if (denial !== undefined && isWorker && exists) throw rights.logRefusal(caller, denial, target)
    if (denial !== undefined && isWorker) return orAskOperator(rights.logRefusal(caller, denial, target))
    if (denial === undefined && isChosen) this.checkLetterTopic(caller, target)
    const topic = await this.ensureTopic(caller, name, partitions, {
      'delay.max.ms': String(queueLimits.maxDelayMs),
    }).catch(orAskOperator)
    const maxDelayMs = hasDelays(topic.configs) ? Number(topic.configs['delay.max.ms']) : 0
    if (!mayWork || denial !== undefined) return { settings: {}, refused: Object.keys(wanted), maxDelayMs }
    await this.link.enable(group)
    const mayAlter = rights.allows(caller, rowOf('ConfigureQueue'), group)
    const asked = {
      group,
      topicId: topic.topicId,
      defaults,
      wanted,
      isWorker,
      mayAlter,
      letterSources: caller.principal.readable,
    }
    const ask = () => this.askToOpen(caller, asked)
    const inForce: QueueEntries = effectiveQueueEntries(entries)
    const isChange = !exists || Object.entries(wanted).some(([key, value]) => inForce[key] !== value)
    const opened = await (isChange
      ? this.audit(caller, 'OpenQueue', group, { topic: name, settings: wanted }, ask)
      : ask())
    // It comes last, so that a refused queue leaves no topic behind. Letters wait for it.
    const chosen = opened.entries[letterTopic] ?? ''
    if (this.denialOfLetters(caller, chosen) === undefined) await this.ensureLetterTopic(caller, chosen)
    await keepLetters(this.services, caller, chosen)
    return { settings: this.inForce(caller, opened.entries), refused: opened.refused, maxDelayMs }
  }

  /** The coordinator learns of a new topic a moment after this thread, also of one that another caller has created. */
  private async askToOpen(caller: QueueCaller, asked: Asked<'open'>): Promise<Answered<'open'>> {
    const { loop } = this.services.context
    for (const untilMs = loop.nowMs() + newTopicMs; ;) {
      try {
        return await this.link.ask(caller, 'open', asked)
      } catch (error) {
        if (StreamBusError.from(error).name !== 'COORDINATOR_NOT_AVAILABLE' || loop.nowMs() >= untilMs) throw error
      }
      await new Promise<void>((resolve) => loop.after(10, resolve))
    }
  }

  /** Returns all settings that the caller may see, with the defaults for those that `entries` lacks. */
  inForce(caller: QueueCaller, entries: QueueEntries): QueueEntries {
    return visibleSettings(effectiveQueueEntries(entries), this.rightsOf(caller))
  }

  private rightsOf({ principal }: QueueCaller): MayUseTopic {
    return (operation, topic) => this.services.context.authorize(principal, operation, 'topic', topic)
  }

  private exists(topic: string): boolean {
    return this.services.context.cluster.image().topicByName(topic) !== undefined
  }

  private async ensureTopic(
    caller: QueueCaller,
    name: string,
    partitions: number,
    entries: QueueEntries,
  ): Promise<TopicImage> {
    const configs = Object.entries(entries).map(([key, value]) => ({ name: key, value }))
    try {
      if (!this.exists(name))
        await this.services.topicAdmin.create(caller, { name, partitions, replicationFactor: -1, configs })
    } catch (error) {
      // Another program may have been faster. Otherwise the name collides with that of another topic.
      if (StreamBusError.from(error).name !== 'TOPIC_ALREADY_EXISTS' || !this.exists(name)) throw error
    }
    return this.services.topicNamed(caller, name)
  }

  /** The broker writes the letters for whoever chose their topic. Returns the right that the caller lacks for that. */
  private denialOfLetters(caller: QueueCaller, target: string): MessageRow | undefined {
    const topic = this.services.context.cluster.image().topicByName(target)
    if (target === '' || isOn(topic?.configs['errors.deadletterqueue.group.enable'])) return undefined
    const needed = topic === undefined ? [produceRow, rowOf('CreateTopic')] : [produceRow]
    return needed.find((row) => !this.services.admission.rights.allows(caller, row, target))
  }

  private checkLetterTopic({ principal }: QueueCaller, target: string): void {
    const topic = this.services.context.cluster.image().topicByName(target)
    if (topic !== undefined) this.services.admission.requireWritable({ kind: 'addToTransaction', topic, principal })
    else if (isReservedTopicName(target))
      throw internalTopicRefusal(`topic name "${target}" is reserved for the broker`)
    else if (target !== '') checkTopicName(target)
  }

  private async ensureLetterTopic(caller: QueueCaller, target: string): Promise<void> {
    if (target !== '' && !this.exists(target)) await this.ensureTopic(caller, target, 1, letterTopicConfigs)
  }

  /** The caller has checked the right. */
  async stored(caller: QueueCaller, group: string): Promise<typeof noQueue> {
    if (this.link.topic === undefined) return noQueue
    return this.link.ask(caller, 'settings', { group })
  }

  /** Throws GROUP_ID_NOT_FOUND. The caller has checked the right. */
  async requireQueue(caller: QueueCaller, group: string): Promise<void> {
    if (!(await this.stored(caller, group)).exists) throw unknownQueue(group)
  }

  private audit<Result>(
    caller: QueueCaller,
    operation: ApiName,
    group: string,
    details: object,
    act: () => Promise<Result>,
  ) {
    const what = {
      operation,
      resource: 'group',
      resourceName: group,
      details: { ...details },
      isAllowed: true,
    } as const
    return audited(this.services.context.audit, caller, what, act)
  }

  /** Resolves with the settings that differ from their defaults. The queue need not exist. */
  async settings(caller: QueueCaller, group: string): Promise<QueueEntries> {
    const { rights, capacity } = this.services.admission
    rights.enforce(caller, groupConfigsRow, group)
    capacity.enforce(caller, 'DescribeQueue')
    return (await this.stored(caller, group)).entries
  }

  /** The names that have settings, and that the caller may see. */
  async configured(caller: QueueCaller): Promise<string[]> {
    this.services.admission.admit(caller, 'ListQueues')
    const coordinators = this.link.topic?.partitions ?? []
    const ask = () => Promise.all(coordinators.map((one) => this.link.askAt(caller, one, 'configured', {})))
    const names = (await this.inspections.run(caller.account, ask)).flat()
    return names.filter((name) => this.services.admission.rights.allows(caller, groupConfigsRow, name)).sort()
  }

  /** An empty value resets a setting. The queue need not exist. Resolves with the settings that are in force. */
  async configure(
    caller: QueueCaller,
    group: string,
    entries: QueueEntries,
    validateOnly = false,
  ): Promise<QueueEntries> {
    this.services.admission.admit(caller, 'ConfigureQueue', group)
    checkQueueName(group)
    const changes = plainQueueEntries(entries)
    if (Object.keys(changes).length === 0) return this.inForce(caller, (await this.stored(caller, group)).entries)
    const change = async (): Promise<QueueEntries> => {
      const target = changes[letterTopic] ?? ''
      const denial = this.denialOfLetters(caller, target)
      if (denial !== undefined) throw this.services.admission.rights.logRefusal(caller, denial, target)
      this.checkLetterTopic(caller, target)
      if (validateOnly && this.link.topic === undefined) return changes
      await this.link.enable(group)
      const asked = { group, changes, letterSources: caller.principal.readable, validateOnly }
      const stored = await this.link.ask(caller, 'configure', asked)
      if (validateOnly) return stored.entries
      await this.ensureLetterTopic(caller, target)
      await keepLetters(this.services, caller, target)
      return stored.entries
    }
    const changing = validateOnly
      ? change()
      : this.audit(caller, 'ConfigureQueue', group, { settings: changes }, change)
    return this.inForce(caller, await changing)
  }

  async describe(caller: QueueCaller, group: string): Promise<QueueDescription> {
    const { admission } = this.services
    admission.admit(caller, 'DescribeQueue', group)
    const asked = { group, visible: caller.principal.topicGrant }
    const found = await this.inspections.run(caller.account, () => this.link.ask(caller, 'describe', asked))
    const mayRead =
      admission.rights.allows(caller, groupConfigsRow, group) || admission.rights.allows(caller, takeRow, group)
    const settings = mayRead ? this.inForce(caller, found.settings) : {}
    const visible = { ...withVisibleProblem(found, this.rightsOf(caller)), settings }
    return withCountedJobs<QueueDescription>(this.services, await this.withPresentEnds(visible))
  }

  /** A coordinator learns only every few seconds where a partition with a backlog ends. */
  private async withPresentEnds(queue: QueueDescription & UnreadJobs): Promise<QueueDescription & UnreadJobs> {
    const { questions, context } = this.services
    const image = context.cluster.image()
    const isCommitted = queue.settings['share.isolation.level'] !== 'read_uncommitted'
    let { waiting, isEstimate, isExact } = queue
    const unread = [...(queue.unread ?? [])]
    const refresh = async (one: QueueDescription['partitions'][number]) => {
      const topic = image.topicByName(one.topic)
      const partitionId = topic?.partitions[one.partition]?.partitionId
      if (partitionId === undefined || one.startOffset < 0) return one
      const state = await Promise.race([questions.describe(partitionId).catch(() => undefined), patience])
      const added = ((isCommitted ? state?.lastStableOffset : state?.highWatermark) ?? 0) - one.endOffset
      if (added <= 0) return one
      waiting += added
      if (isCommitted) unread.push({ partitionId, fromOffset: one.endOffset, toOffset: one.endOffset + added })
      else isExact = false
      isEstimate ||= hasDelays(topic!.configs)
      return { ...one, endOffset: one.endOffset + added, waiting: one.waiting + added }
    }
    const patience = new Promise<undefined>((resolve) => context.loop.after(500, () => resolve(undefined)))
    const partitions = await Promise.all(queue.partitions.map(refresh))
    return { ...queue, partitions, waiting, isEstimate, isExact, unread }
  }

  /** A page of the queues that the caller may see, by name. An empty `next` means the end. */
  async list(
    caller: QueueCaller,
    page: Pick<Asked<'list'>, 'prefix' | 'after' | 'limit'>,
  ): Promise<{ queues: QueueSummary[]; next: string }> {
    this.services.admission.admit(caller, 'ListQueues')
    const limit = Math.min(page.limit || maxListed, maxListed)
    const asked = { ...page, limit, groups: caller.principal.groupGrant, visible: caller.principal.topicGrant }
    const ask = () =>
      Promise.all((this.link.topic?.partitions ?? []).map((one) => this.link.askAt(caller, one, 'list', asked)))
    const answers = await this.inspections.run(caller.account, ask)
    const all = answers.flatMap((answer) => answer.queues).sort((one, other) => (one.group < other.group ? -1 : 1))
    const hasMore = all.length > limit || answers.some((answer) => answer.hasMore)
    const visible = all.slice(0, limit).map((one) => withVisibleProblem(one, this.rightsOf(caller)))
    const queues = await Promise.all(visible.map((one) => withCountedJobs<QueueSummary>(this.services, one)))
    return { queues, next: hasMore ? all[limit - 1]!.group : '' }
  }

  /** Needs the right to read the topic, because errors of jobs may quote their data. */
  async explain(
    caller: QueueCaller,
    group: string,
    name: string,
    job: Pick<FailedJob, 'partition' | 'offset'>,
  ): Promise<JobExplanation> {
    const { admission, questions } = this.services
    const { partition, offset } = job
    admission.admit(caller, 'ExplainJob', group)
    admission.rights.enforce(caller, fetchRow, name)
    const { topicId, configs } = this.services.topicNamed(caller, name)
    const { partitionId } = this.services.partitionNamed(caller, name, partition)
    return this.inspections.run(caller.account, async () => {
      const { logStartOffset, highWatermark, lastStableOffset } = await questions.of(caller).describe(partitionId)
      if (offset < 0 || offset >= highWatermark) {
        const message = `there is no job ${partition}:${offset}, because ${name}-${partition} ends at ${highWatermark}`
        throw new StreamBusError('OFFSET_OUT_OF_RANGE', message, { remedy: 'Use the id that adding the job returned.' })
      }
      const record = offset < logStartOffset ? undefined : await this.cache.recordAt(partitionId, offset, caller)
      const dueMs = record !== undefined && hasDelays(configs) && isDelayed(record) ? record.timestamp : -1
      const asked = { group, topicId, partition, offset, dueMs, isPending: offset >= lastStableOffset }
      const answer = await this.link.ask(caller, 'explain', asked)
      const isGone = record === undefined && answer.reason !== 'running' && answer.reason !== 'deadLetter'
      return isGone
        ? { ...answer, reason: 'deleted', text: 'the topic has no record with this offset any more' }
        : answer
    })
  }

  /** Creates the queue if there is none. Needs the right to read the group and the topics. */
  async reset(caller: QueueCaller, group: string, starts: Asked<'reset'>['starts']): Promise<void> {
    this.services.admission.admit(caller, 'ResetQueue', group)
    const topics = this.readableNames(
      caller,
      starts.map(({ topicId }) => topicId),
    )
    await this.audit(caller, 'ResetQueue', group, { topics, partitions: starts.length }, async () => {
      await this.link.enable(group)
      await this.link.ask(caller, 'reset', { group, starts })
    })
  }

  /** Makes the queue forget topics. Resolves with those that it had. */
  async forget(caller: QueueCaller, group: string, topicIds: readonly Uuid[]): Promise<readonly Uuid[]> {
    this.services.admission.admit(caller, 'DeleteOffsets', group)
    const topics = this.readableNames(caller, topicIds)
    return this.audit(caller, 'DeleteOffsets', group, { topics }, () =>
      this.link.ask(caller, 'forget', { group, topicIds }),
    )
  }

  private readableNames(caller: QueueCaller, topicIds: readonly Uuid[]): string[] {
    const { admission, context } = this.services
    const names = [...new Set(topicIds)].flatMap((topicId) => context.cluster.image().topicById(topicId)?.name ?? [])
    for (const name of names) admission.rights.enforce(caller, fetchRow, name)
    return names.slice(0, 20)
  }

  /** For RedriveJobs. Resolves with an outcome for each job. Sending back a job that is still open changes nothing. */
  async redrive(
    caller: QueueCaller,
    group: string,
    name: string,
    jobs: readonly FailedJob[],
  ): Promise<('sent' | 'missing' | 'full')[]> {
    const { admission } = this.services
    admission.admit(caller, 'RedriveJobs', group)
    admission.rights.enforce(caller, fetchRow, name)
    const topic = this.services.topicNamed(caller, name)
    return this.audit(caller, 'RedriveJobs', group, { topic: name, jobs: jobs.length }, async () => {
      const outcomes = jobs.map((): 'sent' | 'missing' | 'full' => 'missing')
      for (const partition of new Set(jobs.map((job) => job.partition))) {
        const own = [...jobs.entries()].filter(([, job]) => job.partition === partition)
        const found = await this.inspections.run(caller.account, () => this.find(caller, topic, own))
        if (found.size === 0) continue
        const count = await this.link.ask(caller, 'reopen', {
          group,
          topicId: topic.topicId,
          partition,
          jobs: [...found.values()],
        })
        for (const [at, index] of [...found.keys()].entries()) outcomes[index] = at < count ? 'sent' : 'full'
      }
      return outcomes
    })
  }

  /** Returns the jobs of one partition that the topic still has, by their index. */
  private async find(
    caller: QueueCaller,
    topic: TopicImage,
    jobs: readonly [number, FailedJob][],
  ): Promise<Map<number, FoundRange>> {
    const found = new Map<number, FoundRange>()
    const failed = new FailedJobs(this.services, caller, topic)
    for (const [index, job] of jobs) {
      const range = await failed.rangeOf({ ...job, timestampMs: job.timestampMs < 0 ? undefined : job.timestampMs })
      if (range !== undefined) found.set(index, range)
    }
    return found
  }
}
