/**
 * Connects the two parts that watch a gateway: `Health` for probes and scrapes, and `Observer` for the console.
 * Runs on: main. Touches: the metrics of all threads, reading only.
 */
import type { ThreadMetrics } from '#core/threads/metrics/prometheus.js'
import { MetricsReader } from '#core/threads/metrics/shared-metrics.js'
import type { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import { Health } from './health.js'
import type { LazyOidc } from '#core/frontend/oidc/lazy-oidc.js'
import type { MainGauges } from './main-gauges.js'
import { Observer } from './observer.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import type { Router } from '#core/frontend/router.js'
import type { Session } from './session.js'
import type { GatewayOptions } from './gateway.js'

interface Monitored {
  /** The memory that `metrics` writes. */
  readonly memory: SharedArrayBuffer
  readonly metrics: FrontEndMetrics
  readonly gauges: MainGauges
  readonly router: Router
  readonly oidc: LazyOidc
  readonly sessions: ReadonlySet<Session>
  readonly services: () => FrontEndServices
  readonly isStopping: () => boolean
}

export function createMonitors(options: GatewayOptions, monitored: Monitored): { health: Health; observer: Observer } {
  const { memory, metrics, gauges, router, oidc, sessions, services, isStopping } = monitored
  const { config, otherFrontEnds = () => [] } = options
  const threads: ThreadMetrics[] = [
    { owner: 'main', reader: new MetricsReader(memory) },
    ...options.shards.map((shard, index) => ({
      owner: 'shard' as const,
      reader: new MetricsReader(shard.metrics),
      shard: index,
    })),
  ]
  const health = new Health({
    oidc,
    config,
    metrics,
    gauges,
    router,
    sessions,
    threads,
    frontEnds: otherFrontEnds,
    isStopping,
    worstGroups: (limit) => services().lags.worst(limit),
    connectors: () => services().pipeline.connectors.scrape(),
    queues: () => services().queueSampler.own(),
    worstPartitions: (summary) => services().lags.worstPartitions(summary),
  })
  health.tlsExpiresAtMs = options.tls?.expiresAtMs
  const observer = new Observer({
    cluster: options.cluster,
    intervalMs: options.historyIntervalMs,
    boards: options.shards.map(({ board }) => board),
    reads: metrics.reads,
    refusedWrites: metrics.refusedWrites,
    refusedWriteCount: () => metrics.refusedWriteCount,
    router,
    questions: () => services().questions,
    threads: () => [...threads, ...otherFrontEnds()],
    proxies: router.proxies,
    gauges,
    turns: router.turns,
    sessions,
    publish: () => metrics.writer.publish(Number.POSITIVE_INFINITY),
    problem: () => health.problem(),
    warn: (message) => options.log.warn(message),
  })
  return { health, observer }
}
