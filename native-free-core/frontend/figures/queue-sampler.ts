/**
 * The state of the queues that this broker coordinates, a few seconds old, for metrics and for the pipeline. It samples
 * only while there is demand and the cluster has had a queue.
 * Runs on: main. Touches: the coordinators through FrontEndServices.
 */
import type { PartitionImage } from '#core/cluster/metadata/metadata-image.js'
import { Grant } from '#core/coordinators/common/grant.js'
import type { QueueSummary } from '#core/wire/protocol/queue-documents.js'
import type { FrontEndServices } from '../front-end-services.js'
import { brokerCaller } from '../groups/broker-caller.js'
import { withCountedJobs } from './counted-jobs.js'

export interface QueueSample extends QueueSummary {
  /** -1 before the second sample. */
  readonly donePerS: number
  readonly deadPerS: number
}

interface CoordinatorSample {
  readonly queues: ReadonlyMap<string, QueueSample>
  readonly sampledMs: number
}

const roundMs = 5000
/** A coordinator's shard gets this long for other work after each page. */
const pauseMs = 20
const queuesPerPage = 50
/** Sampling stops after this long without a request. */
const interestMs = 300_000
/** An older sample is left out, so that a coordinator which doesn't answer never looks well. */
const staleMs = 60_000

export class QueueSampler {
  private readonly services: FrontEndServices
  /** By the coordinator's partition id. */
  private readonly samples = new Map<number, CoordinatorSample>()
  private askedMs = Number.NEGATIVE_INFINITY
  private isWatching = false
  private hasLooked = false

  constructor(services: FrontEndServices) {
    this.services = services
  }

  /** False until the first round after a request has ended. */
  get isWhole(): boolean {
    return this.hasLooked || this.services.queues.link.topic === undefined
  }

  /** Leaves out the queues whose coordinator has moved away, so that only one broker reports each. */
  own(): QueueSample[] {
    if (this.services.queues.link.topic === undefined) return []
    this.askedMs = this.services.context.loop.nowMs()
    if (!this.isWatching) void this.watch()
    return this.coordinators().flatMap(({ partitionId }) => {
      const sample = this.samples.get(partitionId)
      return sample === undefined || this.askedMs - sample.sampledMs > staleMs ? [] : [...sample.queues.values()]
    })
  }

  private coordinators(): PartitionImage[] {
    const { link } = this.services.queues
    return link.topic?.partitions.filter((one) => link.leads(one)) ?? []
  }

  private async watch(): Promise<void> {
    const { context } = this.services
    this.isWatching = true
    while (!context.isStopping() && context.loop.nowMs() - this.askedMs < interestMs) {
      const startedMs = context.loop.nowMs()
      // A coordinator may be loading. The next round tries again.
      for (const one of this.coordinators()) await this.sample(one).catch(() => undefined)
      this.hasLooked = true
      await this.pause(Math.max(pauseMs, startedMs + roundMs - context.loop.nowMs()))
    }
    this.isWatching = this.hasLooked = false
    this.samples.clear()
  }

  private async sample(coordinator: PartitionImage): Promise<void> {
    const { link } = this.services.queues
    const before = this.samples.get(coordinator.partitionId)
    const sampledMs = this.services.context.loop.nowMs()
    const rateOf = (queue: QueueSummary, total: 'done' | 'dead'): number => {
      const earlier = before?.queues.get(queue.group)?.[total] ?? Number.POSITIVE_INFINITY
      return earlier > queue[total]
        ? -1
        : (1000 * (queue[total] - earlier)) / Math.max(1, sampledMs - before!.sampledMs)
    }
    const queues = new Map<string, QueueSample>()
    const all = { prefix: '', limit: queuesPerPage, groups: Grant.all, visible: Grant.all }
    for (let [after, hasMore] = ['', true]; hasMore;) {
      const page = await link.askAt(brokerCaller, coordinator, 'list', { ...all, after })
      for (const one of await Promise.all(
        page.queues.map((one) => withCountedJobs<QueueSummary>(this.services, one)),
      )) {
        queues.set(one.group, { ...one, donePerS: rateOf(one, 'done'), deadPerS: rateOf(one, 'dead') })
        after = one.group
      }
      hasMore = page.hasMore
      if (page.queues.length > 0) await this.pause(pauseMs)
    }
    this.samples.set(coordinator.partitionId, { queues, sampledMs })
  }

  private pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.services.context.loop.after(delayMs, resolve))
  }
}
