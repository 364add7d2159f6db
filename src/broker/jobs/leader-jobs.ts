/**
 * The background work for the partitions that this broker leads: it writes the markers of transactions, feeds queues,
 * expires streams, samples the lag of groups, and finds out what retention must keep for readers.
 * The jobs reach the shards through main's rings, as requests of clients do.
 * Runs on: main. Touches: the rings, and other brokers through the forwarder.
 */
import { hasQueues } from '#core/cluster/metadata/internal-topics.js'
import type { NeedsReport } from '#core/coordinators/common/holds.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { NeedsCollector } from './needs-collector.js'
import { QueueFeeder } from './queue-feeder.js'
import { StreamExpiryTimer } from './stream-expiry-timer.js'
import { TransactionMarkerWriter } from './transaction-marker-writer.js'

export interface LeaderJobsOptions {
  readonly warn: (message: string) => void
  readonly reportNeeds: (report: NeedsReport) => void
  /** Replaces the usual time between two lag samples in tests. */
  readonly historyIntervalMs: number | undefined
}

export class LeaderJobs {
  private readonly services: FrontEndServices
  private readonly historyIntervalMs: number | undefined
  private readonly streamExpiry: StreamExpiryTimer
  private readonly needs: NeedsCollector
  private readonly markers: TransactionMarkerWriter
  private feeder: QueueFeeder | undefined

  /** Starts the jobs. The router must be running. */
  constructor(services: FrontEndServices, { warn, reportNeeds, historyIntervalMs }: LeaderJobsOptions) {
    this.services = services
    this.historyIntervalMs = historyIntervalMs
    this.streamExpiry = new StreamExpiryTimer(services, warn)
    this.needs = new NeedsCollector(services, reportNeeds, warn)
    this.markers = new TransactionMarkerWriter(services)
    this.imageChanged()
  }

  /** Call it about once a second. The jobs have no timer of their own, so that an idle broker wakes less often. */
  tick(): void {
    this.imageChanged()
    void this.streamExpiry.tick()
    void this.needs.tick()
    this.services.lagSampler.tick(this.historyIntervalMs)
    this.services.pipeline.writers.look(this.services.context.loop.nowMs())
  }

  imageChanged(): void {
    const { context } = this.services
    this.markers.review()
    if (hasQueues(context.cluster.image()) && !context.isStopping())
      (this.feeder ??= new QueueFeeder(this.services)).review()
  }

  /** Stops taking markers to write and queues to feed. The other jobs end when the gateway begins to stop. */
  stop(): void {
    this.markers.stop()
    this.feeder?.stop()
  }
}
