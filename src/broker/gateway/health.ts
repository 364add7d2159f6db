/**
 * A broker's readiness, status document and metrics.
 * Runs on: main, when it is asked. Touches: the metrics of all threads (reads).
 */
import { authorizeByRole } from '#core/frontend/auth/authorize.js'
import type { Principal } from '#core/frontend/auth/principal.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import { queueMetricsOf } from '#core/frontend/figures/queue-metrics.js'
import type { Router } from '#core/frontend/router.js'
import type { GroupLagSummary, PartitionLag } from '#core/wire/protocol/codecs.generated.js'
import { renderPrometheus, type ScrapedSample, type ThreadMetrics } from '#core/threads/metrics/prometheus.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import type { MainGauges } from './main-gauges.js'
import type { Session } from './session.js'
import { diskLevels, statusDocument } from './status-document.js'
import type { LazyOidc } from '#core/frontend/oidc/lazy-oidc.js'
import { stateTopicOf } from '#core/frontend/pipeline/connector-summary.js'
import type { ConnectorSummary } from '#core/wire/protocol/pipeline-documents.js'
import type { QueueSummary } from '#core/wire/protocol/queue-documents.js'

export interface HealthSources {
  readonly config: BrokerConfig
  readonly metrics: FrontEndMetrics
  readonly gauges: MainGauges
  readonly router: Router
  readonly oidc: Pick<LazyOidc, 'issuers'>
  readonly sessions: ReadonlySet<Session>
  /** The metrics of the main thread and the shards. */
  readonly threads: readonly ThreadMetrics[]
  /** Returns the metrics of the front ends currently running in other threads. */
  readonly frontEnds: () => readonly ThreadMetrics[]
  readonly isStopping: () => boolean
  /** Returns at most `limit` groups, those with the highest lag. */
  readonly worstGroups: (limit: number) => readonly GroupLagSummary[]
  readonly worstPartitions: (summary: GroupLagSummary) => readonly PartitionLag[]
  readonly connectors: () => readonly ConnectorSummary[]
  /** Returns the queues that this broker coordinates. */
  readonly queues: () => readonly QueueSummary[]
}

export interface MemberHealth {
  /** Returns an error if the broker hasn't caught up since it started, or has lost its majority. */
  notReady(): StreamBusError | undefined
  stuckOnFullDisk(): StreamBusError | undefined
}

/** Each group adds time series, whose number must not grow with the number of groups. */
const groupsInMetrics = 20

export class Health {
  /** The number that the last scrub found. */
  damagedSegments = 0
  /** When /metrics was last read, by `performance.now()`. */
  scrapedMs: number | undefined
  tlsExpiresAtMs: number | undefined
  kafkaAddresses: readonly string[] | undefined
  /** Set in a cluster. */
  member: MemberHealth | undefined
  clusterSamples: (() => readonly ScrapedSample[]) | undefined
  private readonly sources: HealthSources
  private isReady = false
  private failure: StreamBusError | undefined
  private readonly offlineShards = new Set<number>()

  constructor(sources: HealthSources) {
    this.sources = sources
  }

  becomeReady(): void {
    this.isReady = true
  }

  /** Call it when a shard stops accepting writes. */
  becomeUnready(error: StreamBusError, shard: number): void {
    this.failure = error
    this.offlineShards.add(shard)
  }

  /**
   * A cluster's brokers fill their disks at the same time, so the disk reserve makes one of them unready only while
   * its copies are behind.
   */
  notReady(): StreamBusError | undefined {
    return this.member === undefined ? this.problem() : (this.notServing() ?? this.member.stuckOnFullDisk())
  }

  /**
   * Returns why clients should avoid this broker. The disk reserve alone doesn't count: reads and commands that free
   * space still work.
   */
  notServing(): StreamBusError | undefined {
    if (this.sources.isStopping()) return new StreamBusError('SHUTTING_DOWN', 'the broker is being stopped')
    if (this.failure !== undefined) return this.failure
    if (!this.isReady) return new StreamBusError('STARTING', 'the broker is starting')
    return this.member?.notReady()
  }

  /** Returns why the broker accepts no writes, if it doesn't. */
  problem(): StreamBusError | undefined {
    const reason = this.notServing() ?? this.member?.stuckOnFullDisk()
    if (reason !== undefined && reason.name !== 'STARTING') return reason
    const { diskFreeBytes, diskReserveBytes } = diskLevels(this.sources.threads)
    if (!this.isReady || diskFreeBytes >= diskReserveBytes) return reason
    const [free, reserve] = [diskFreeBytes, diskReserveBytes].map((bytes) => `${Math.floor(bytes / 2 ** 20)} MiB`)
    return new StreamBusError('DISK_RESERVE_REACHED', `${free} are free on the disk, and writes stop below ${reserve}`)
  }

  /** The part of ClusterStatus that front ends know. */
  status(): Record<string, unknown> {
    const { config, metrics, gauges, router, sessions, threads, frontEnds } = this.sources
    metrics.writer.publish(Number.POSITIVE_INFINITY)
    const document = statusDocument({
      threads: [...threads, ...frontEnds()],
      proxies: router.proxies,
      sessions,
      subscriptionCount: router.subscriptions.count,
      waitingRequestBytes: router.waitingBudget.usedBytes,
      damagedSegments: this.damagedSegments,
      maxConnections: config.maxConnections,
      problem: this.problem(),
      tlsExpiresAtMs: this.tlsExpiresAtMs,
      kafkaAddresses: this.kafkaAddresses,
      gauges,
    })
    const downIssuers = this.sources.oidc.issuers.flatMap(({ keys, settings }) => (keys.isDown ? settings.issuer : []))
    return { ...document, downIssuers }
  }

  /** Answers a scrape. */
  scrape(ofAccounts: readonly ScrapedSample[] = [], viewer?: Principal): Uint8Array {
    this.scrapedMs = performance.now()
    return this.renderMetrics(ofAccounts, viewer)
  }

  /** Returns the metrics in the Prometheus format. The role `metrics` sees the lag of every group. */
  renderMetrics(ofAccounts: readonly ScrapedSample[] = [], viewer?: Principal): Uint8Array {
    const sees = (resource: 'topic' | 'group', name: string): boolean =>
      viewer === undefined || viewer.roles.includes('metrics') || authorizeByRole(viewer, 'describe', resource, name)
    const { metrics, gauges, router, threads, frontEnds } = this.sources
    metrics.setLevels(router.subscriptions.count, router.subscriptions.feedCount, router.waitingBudget.usedBytes)
    const samples: ScrapedSample[] = [...gauges.scrape(), ...ofAccounts, ...(this.clusterSamples?.() ?? [])]
    samples.push({ name: 'streambus_damaged_segments', value: this.damagedSegments })
    for (const [index, proxy] of router.proxies.entries()) {
      const labels = { shard: String(index) }
      samples.push({ name: 'streambus_ring_used_bytes', labels, value: proxy.usedBytes })
      samples.push({ name: 'streambus_ring_capacity_bytes', labels, value: proxy.capacityBytes })
      samples.push({ name: 'streambus_shard_offline', labels, value: this.offlineShards.has(index) ? 1 : 0 })
    }
    for (const { name, group, problem } of this.sources.connectors()) {
      if (!sees('topic', stateTopicOf(group))) continue
      const labels = { connector: aliasOf(name), group }
      samples.push({ name: 'streambus_connector_problem', labels, value: problem === '' ? 0 : 1 })
    }
    for (const summary of this.sources.worstGroups(groupsInMetrics)) {
      if (!sees('group', summary.group)) continue
      const { lagMs, lagRecords, isExact } = summary
      const group = aliasOf(summary.group)
      samples.push({ name: 'streambus_group_lag_seconds', labels: { group }, value: lagMs / 1000 })
      samples.push({ name: 'streambus_group_lag_records', labels: { group }, value: lagRecords })
      samples.push({ name: 'streambus_group_lag_upper_bound', labels: { group }, value: Number(!isExact) })
      for (const one of this.sources.worstPartitions(summary)) {
        if (!sees('topic', one.topic)) continue
        const labels = {
          group,
          topic: one.topic,
          partition: String(one.partition),
          member: one.memberId && aliasOf(one.memberId),
        }
        samples.push({ name: 'streambus_group_partition_lag_seconds', labels, value: one.lagMs / 1000 })
        samples.push({ name: 'streambus_group_partition_lag_records', labels, value: one.lagRecords })
      }
    }
    samples.push(...queueMetricsOf(this.sources.queues().filter(({ group }) => sees('group', group))))
    for (const { keys, settings } of this.sources.oidc.issuers)
      samples.push({
        name: 'streambus_oidc_issuer_down',
        labels: { issuer: settings.issuer },
        value: Number(keys.isDown),
      })
    if (this.tlsExpiresAtMs !== undefined) {
      const value = (this.tlsExpiresAtMs - Date.now()) / 1000
      samples.push({ name: 'streambus_tls_certificate_expiry_seconds', value })
    }
    metrics.writer.publish(Number.POSITIVE_INFINITY)
    return renderPrometheus([...threads, ...frontEnds()], samples)
  }
}
