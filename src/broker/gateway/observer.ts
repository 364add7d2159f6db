/**
 * Keeps the statistics of the broker and its cluster for display: topics, the last hour, and events.
 * Runs on: main. Touches: timers; boards and metrics of all threads (reads); the topic of the history.
 *
 * While nobody is watching, it runs every 20 seconds to update the history.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { ClusterEvents } from '#core/cluster/status/cluster-events.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { AuditEntry } from '#core/frontend/auth/audit.js'
import type { ClusterAccess } from '#core/frontend/cluster-access.js'
import { Attachments, type Watched } from '#core/frontend/figures/attachments.js'
import { ConnectionList } from '#core/frontend/figures/connection-list.js'
import type { BrokerEvent, EventKind } from '#core/frontend/figures/events.js'
import type { Figures } from '#core/frontend/figures/figures.js'
import { History, type Past, sampleIntervalMs } from '#core/frontend/figures/history.js'
import { HistoryLog } from '#core/frontend/figures/history-log.js'
import { OtherBrokers } from '#core/frontend/figures/other-brokers.js'
import type { ReadCounters } from '#core/frontend/figures/read-counters.js'
import { Searches } from '#core/frontend/figures/searches.js'
import type { Names } from '#core/frontend/figures/seen-messages.js'
import { naming, pastOf } from '#core/frontend/figures/shared-history.js'
import { brokerAccount } from '#core/frontend/fair/account.js'
import { TopicFigures } from '#core/frontend/figures/topic-figures.js'
import { TopicList } from '#core/frontend/figures/topic-list.js'
import { announceEvent } from '#core/frontend/figures/total-queries.js'
import { Totals } from '#core/frontend/figures/totals.js'
import { ProblemDetector } from '#core/frontend/figures/problem-detector.js'
import { InternalTopics } from '#core/frontend/requests/internal-topics.js'
import { theBroker } from '#core/frontend/auth/principal.js'
import type { Router } from '#core/frontend/router.js'
import type { ShardQueries } from '#core/frontend/shards/shard-queries.js'
import type { ThreadGate } from '#core/frontend/fair/thread-gate.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { releaseVersion } from '#core/version.js'
import { BrokerSampler, type SamplerSources } from './broker-sampler.js'
import { eventLoop } from './event-loop.js'
import type { Session } from './session.js'

export interface ObserverOptions extends Omit<SamplerSources, 'connectionCount' | 'nowMs'> {
  readonly cluster: ClusterAccess
  /** For tests only: the time between samples, which are then stored on disk from the first one. */
  readonly intervalMs: number | undefined
  /** The shards' boards. */
  readonly boards: readonly SharedArrayBuffer[]
  readonly reads: ReadCounters
  /** The count for each error. */
  readonly refusedWrites: Map<string, number>
  readonly sessions: ReadonlySet<Session>
  readonly router: Router
  readonly questions: () => ShardQueries
  readonly turns: ThreadGate
  /** Returns why the broker is not ready, or undefined if it is. */
  readonly problem: () => StreamBusError | undefined
  readonly warn: (message: string) => void
}

/** The history's topic is created after this delay, so that a short-lived broker leaves none behind. */
const keptAfterMs = 60_000
/** Events within this delay are written together. */
const eventDelayMs = 1000
/** How long a shutdown waits for the last write. A slower shard would block the shutdown anyway. */
const lastWriteMs = 5000
/** All brokers sample at the same moment, and request each other's samples this fraction of the interval later. */
const askAfterShare = 0.05

export class Observer implements Figures {
  readonly searches = new Searches(eventLoop.nowMs)
  readonly topics: TopicFigures
  readonly totals: Totals
  readonly topicList: TopicList
  readonly connections: ConnectionList
  readonly attachments: Attachments
  readonly history = new History(eventLoop.timeMs)
  readonly others = new OtherBrokers()
  readonly startedMs = eventLoop.timeMs()
  clusterEvents: ClusterEvents | undefined
  private readonly options: ObserverOptions
  private readonly sampler: BrokerSampler
  private readonly troubles = new ProblemDetector()
  private readonly log: HistoryLog
  private recalled: Promise<void> | undefined
  private inherited: Promise<void> | undefined
  /** The history covers everything from this time on. */
  private knownSinceMs = this.startedMs
  /** The events waiting to be written. */
  private events: BrokerEvent[] = []
  private hasFailed = false
  private isStopped = false
  private sampleTimer: NodeJS.Timeout | undefined
  private eventTimer: NodeJS.Timeout | undefined

  constructor(options: ObserverOptions) {
    this.options = options
    const { nowMs, timeMs } = eventLoop
    const image = () => options.cluster.image()
    const rest = (): Promise<void> | undefined => options.turns.turn(brokerAccount, 'other')
    this.log = new HistoryLog({ ...options, topics: new InternalTopics(options.cluster), timeMs, nowMs, rest })
    this.sampler = new BrokerSampler({
      ...options,
      connectionCount: () => options.sessions.size,
      nowMs,
    })
    const { boards, cluster, reads } = options
    this.topics = new TopicFigures({ brokerId: cluster.brokerId, boards, reads, image, nowMs, rest })
    const now = () => this.sampler.now()
    this.totals = new Totals({ cluster, others: this.others, topics: this.topics, now, nowMs })
    this.topicList = new TopicList({ figures: this.totals, image, nowMs, rest, history: this.history })
    const { sessions } = options
    this.connections = new ConnectionList({
      connections: () => sessions,
      ends: this.topics,
      image,
      nowMs,
      timeMs,
      rest,
    })
    this.attachments = new Attachments({
      timeMs,
      after: eventLoop.after,
      namesOf: (watched) => namesFor(watched, image),
    })
    this.history.onEvent = (event) => this.keepSoon(event)
  }

  start(): void {
    this.sampler.start()
    this.sampleLater()
  }

  stop(): void {
    this.isStopped = true
    clearTimeout(this.sampleTimer)
    clearTimeout(this.eventTimer)
    this.sampler.stop()
  }

  joinCluster(events: ClusterEvents): void {
    this.clusterEvents = events
    events.onNotable = (event) =>
      this.history.learned({ ...event, timeMs: eventLoop.timeMs(), topic: '', principal: '' })
    this.history.share = (event) => {
      const named = naming(this.options.cluster.brokerId, event)
      void this.others.ask(announceEvent, theBroker, named)
      return named
    }
  }

  // ---- events

  /** Records that somebody changed something, or tried to. */
  audited(entry: AuditEntry): void {
    this.history.audited(entry)
  }

  started(isAfterCrash: boolean): void {
    const how = isAfterCrash ? 'started again after a crash' : 'started'
    this.addEvent('good', `The broker ${how}, version ${releaseVersion}`)
  }

  /** Call it while the shards still accept records. Resolves when the last events are written, or after a timeout. */
  async stopping(): Promise<void> {
    this.addEvent('change', 'The broker stops')
    this.keepEvents()
    if (this.log.isWritten) return
    await Promise.race([this.log.written(), delay(lastWriteMs, undefined, { ref: false })])
  }

  /** Records the settings that a reload has changed. */
  reconfigured(changes: readonly string[]): void {
    if (changes.length > 0) this.addEvent('change', `The configuration was read again: ${changes.join(', ')}`, false)
  }

  private addEvent(kind: EventKind, text: string, isForAll = true): void {
    this.history.happened({ timeMs: eventLoop.timeMs(), kind, text, topic: '', principal: '', isForAll })
  }

  // ---- samples

  /** Schedules a sample at the next multiple of the interval, skipping one that is less than half an interval away. */
  private sampleLater(): void {
    if (this.isStopped) return
    const { intervalMs = sampleIntervalMs } = this.options
    const toNextMs = intervalMs - (eventLoop.timeMs() % intervalMs)
    const delayMs = toNextMs < intervalMs / 2 ? toNextMs + intervalMs : toNextMs
    this.sampleTimer = setTimeout(() => {
      void this.sample()
        .catch((error: unknown) => this.options.warn(`a sample of the history failed: ${String(error)}`))
        .then(() => this.sampleLater())
    }, delayMs).unref()
  }

  private async sample(): Promise<void> {
    await this.topics.refresh()
    // Sample each connection's traffic, so that the next viewer sees rates over seconds rather than hours.
    for (const { traffic } of this.options.sessions) traffic.look(eventLoop.nowMs())
    const sample = this.sampler.take()
    this.totals.keepSample(sample)
    const { problem, refusedWrites, intervalMs = sampleIntervalMs } = this.options
    const troubles = this.troubles.find(sample, this.sampler.slowestCommitMs, problem(), refusedWrites)
    refusedWrites.clear()
    for (const event of troubles) this.history.happened(event)
    if (this.clusterEvents !== undefined) await delay(askAfterShare * intervalMs, undefined, { ref: false })
    if (this.isStopped) return
    await this.inherit()
    const total = await this.totals.addSample()
    if (this.isStopped) return
    this.history.add(total.sample, total.traffic)
    await this.keep(total)
  }

  // ---- before the start, and on disk

  /** Loads the history from before the start, on the first call. */
  recall(): Promise<void> {
    this.recalled ??= this.readBack().catch((error: unknown) => this.failed(error))
    return this.recalled
  }

  private async readBack(): Promise<void> {
    await this.inherit()
    const { brokerId, leaders } = this.options.cluster
    const { holder = brokerId } = this.log
    if (holder === brokerId || leaders?.isUp(holder) !== false) this.restore(await this.log.read())
  }

  /** A broker can't observe its own outage, so it copies the history of the broker that has been up longest. */
  private inherit(): Promise<void> {
    const { others } = this
    const { brokerId, leaders } = this.options.cluster
    if (leaders === undefined || this.inherited !== undefined) return this.inherited ?? Promise.resolve()
    const ids = this.options.cluster.image().brokers.map((broker) => broker.brokerId)
    const [oldest] = ids.filter((id) => id !== brokerId).sort((a, b) => others.uptimeMsOf(b) - others.uptimeMsOf(a))
    this.inherited = pastOf(others, oldest ?? -1, eventLoop.timeMs).then((past) => {
      if (past === undefined) this.inherited = undefined
      else this.restore(past)
    })
    return this.inherited
  }

  /** Adds the entries that are older than the current history, and the end of this broker's own outage. */
  private restore(past: Past): void {
    const isOlder = ({ timeMs }: { readonly timeMs: number }): boolean => timeMs < this.knownSinceMs
    const beganEarlier = ({ timeMs, outage }: BrokerEvent): boolean =>
      outage !== undefined && isOlder({ timeMs: timeMs - outage.lastedMs })
    const known = new Set(this.history.eventsSince(0).map(({ text }) => text))
    const samples = past.samples.filter(({ sample }) => isOlder(sample))
    const events = past.events.filter((event) => isOlder(event) || (beganEarlier(event) && !known.has(event.text)))
    this.history.restore({ samples, events })
    const times = [...samples.map(({ sample }) => sample), ...events].map(({ timeMs }) => timeMs)
    this.knownSinceMs = Math.min(this.knownSinceMs, ...times)
  }

  private async keep(sample: Past['samples'][number]): Promise<void> {
    try {
      if (this.log.exists) this.log.write({ samples: [sample], events: [] })
      else if (this.mayCreate()) {
        await this.log.create()
        this.events = []
        this.log.write(this.history.past())
      }
    } catch (error) {
      this.failed(error)
    }
  }

  /** A broker that runs only briefly creates no topic, unless somebody views the history. */
  private mayCreate(): boolean {
    if (this.recalled !== undefined || this.options.intervalMs !== undefined) return true
    return eventLoop.timeMs() - this.startedMs >= keptAfterMs
  }

  private keepSoon(event: BrokerEvent): void {
    this.events.push(event)
    if (this.events.length === 1) this.eventTimer = setTimeout(() => this.keepEvents(), eventDelayMs).unref()
  }

  private keepEvents(): void {
    const { events } = this
    this.events = []
    try {
      this.log.write({ samples: [], events })
    } catch (error) {
      this.failed(error)
    }
  }

  /** Logs only the first failure. The history continues in memory. */
  private failed(error: unknown): void {
    if (!this.hasFailed) this.options.warn(`the history is not kept on disk: ${StreamBusError.from(error).message}`)
    this.hasFailed = true
  }
}

/** Returns the names of partitions and subscriptions, for display to somebody who watches a connection. */
function namesFor(watched: Watched, image: () => MetadataImage): Names {
  const partition = (partitionId: number): string => {
    const place = image().partitionById(partitionId)
    return place === undefined ? `partition id ${partitionId}` : `${place.topic.name} ${place.partition.partition}`
  }
  return {
    partition,
    subscription(subscriptionId) {
      const partitionId = (watched as Session).subscriptions.get(subscriptionId)?.partitionId
      return partitionId === undefined ? `subscription ${subscriptionId}` : partition(partitionId)
    },
  }
}
