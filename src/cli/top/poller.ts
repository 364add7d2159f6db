/**
 * Polls the broker at its own pace and keeps the results, because the screen is drawn more often than the broker is
 * polled.
 * Runs on: main. Touches: the client.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { GroupLagSummary } from '#core/wire/protocol/codecs.generated.js'
import type { CallOptions, Client } from '#src/client/index.js'
import { worstGroups } from '../groups/group-requests.js'
import { BrokerModel, type BrokerView } from './broker-model.js'
import { ClusterModel, type ClusterView } from './cluster-model.js'
import { clusterOf, readStatus, type StatusSample } from './status-sample.js'
import { type CountedTopic, TopicModel, type TopicView } from './topic-model.js'

/** Topics are described once a second, and listed every five seconds. */
const topicIntervalMs = 1000
const namesIntervalMs = 5000
/** More would leave no space for the topics. */
const maxGroups = 3
const keepsUpMs = 1000
/** In a cluster, topics and groups may depend on an unreachable broker. The brokers' lines must not wait for them. */
const clusterTimeoutMs = 1000

export interface TopView {
  readonly broker: BrokerView
  /** Absent for a standalone broker. */
  readonly cluster?: ClusterView | undefined
  readonly topics: readonly TopicView[]
  /** The consumer groups that are furthest behind, excluding those that keep up. */
  readonly groups: readonly GroupLagSummary[]
  /** Whether further groups are behind. */
  readonly hasMoreGroups?: boolean
  /** When the broker answered, on performance.now(). */
  readonly receivedMs: number
}

export class Poller {
  private readonly client: Client
  private readonly broker = new BrokerModel()
  private readonly cluster = new ClusterModel()
  private isInCluster: boolean | undefined
  private readonly topics = new TopicModel()
  private topicsAskedMs = Number.NEGATIVE_INFINITY
  private namesAskedMs = Number.NEGATIVE_INFINITY
  private groups: readonly GroupLagSummary[] = []
  /** Becomes false if the user may not see groups. */
  private hasGroups = true

  constructor(client: Client) {
    this.client = client
  }

  /** Whether rates are known, which takes two responses. */
  get hasRates(): boolean {
    return this.broker.hasRates
  }

  /** Polls once. Throws the client's errors. */
  async poll(signal?: AbortSignal): Promise<TopView> {
    this.isInCluster ??= clusterOf(await this.client.admin().clusterStatus({ signal })) !== undefined
    const startMs = performance.now()
    if (startMs - this.topicsAskedMs >= topicIntervalMs) {
      this.topicsAskedMs = startMs
      await Promise.all([this.pollTopics(signal), this.pollGroups(signal)])
    } else this.broker.add(await this.status(signal))
    const groups = { groups: this.groups.slice(0, maxGroups), hasMoreGroups: this.groups.length > maxGroups }
    const broker = this.broker.view()!
    const cluster = broker.status.cluster && (await this.cluster.poll(this.client, broker.status.cluster, signal))
    return { broker, cluster, topics: this.topics.view(), ...groups, receivedMs: performance.now() }
  }

  /**
   * Polls until the signal aborts. `onView` receives each result, and `onError` each retriable error. Other errors are
   * thrown.
   */
  async run(
    intervalMs: number,
    signal: AbortSignal,
    onView: (view: TopView) => void,
    onError: (error: StreamBusError) => void,
  ): Promise<void> {
    while (!signal.aborted) {
      const dueMs = performance.now() + intervalMs
      try {
        onView(await this.poll(signal))
      } catch (error) {
        if (signal.aborted) return
        const trouble = StreamBusError.from(error)
        if (!trouble.retriable) throw trouble
        onError(trouble)
      }
      await delay(Math.max(0, dueMs - performance.now()), undefined, { signal }).catch(() => {})
    }
  }

  private async status(signal: AbortSignal | undefined): Promise<StatusSample> {
    return readStatus(await this.client.admin().clusterStatus({ signal }))
  }

  /** Never rejects, because connection problems surface in the other requests. */
  private async pollGroups(signal: AbortSignal | undefined): Promise<void> {
    if (!this.hasGroups) return
    try {
      const worst = await worstGroups(this.client, { prefix: '', limit: maxGroups + 1 }, this.patience(signal))
      this.groups = worst.filter(({ lagMs }) => lagMs >= keepsUpMs)
    } catch (error) {
      this.hasGroups = StreamBusError.from(error).retriable
      this.groups = []
    }
  }

  private async pollTopics(signal: AbortSignal | undefined): Promise<void> {
    const admin = this.client.admin()
    if (performance.now() - this.namesAskedMs >= namesIntervalMs) {
      this.namesAskedMs = performance.now()
      const topics = await admin.listTopics({ signal })
      this.topics.setNames(topics.map(({ name, partitions }) => ({ name, partitionCount: partitions.length })))
    }
    const describe = async (name: string): Promise<CountedTopic> => {
      const options = this.patience(signal)
      const [topic, count] = await Promise.all([admin.describeTopic(name, options), admin.countRecords(name, options)])
      return { ...count, ...topic }
    }
    const descriptions = await Promise.all(
      this.topics.nextNames().map((name) => describe(name).catch((error: unknown) => this.withoutTopic(name, error))),
    )
    const nowMs = performance.now()
    const status = await this.status(signal)
    this.broker.add(status)
    for (const description of descriptions) {
      if (description !== undefined) this.topics.add(description, status, nowMs)
    }
  }

  private patience(signal: AbortSignal | undefined): CallOptions {
    if (this.isInCluster !== true) return { signal }
    const patience = new AbortController()
    const giveUp = () => patience.abort(new StreamBusError('REQUEST_TIMED_OUT', 'another broker did not answer'))
    setTimeout(giveUp, clusterTimeoutMs).unref()
    return { signal: patience.signal }
  }

  /** Drops a topic that is gone or that the user may not see. A topic without a leader only loses its rate. */
  private withoutTopic(name: string, error: unknown): undefined {
    const { name: errorName, retriable } = StreamBusError.from(error)
    if (errorName === 'UNKNOWN_TOPIC_OR_PARTITION' || errorName === 'TOPIC_AUTHORIZATION_FAILED')
      this.topics.remove(name)
    else if (this.isInCluster === true && retriable) this.topics.forgetRate(name)
    else throw error
  }
}
