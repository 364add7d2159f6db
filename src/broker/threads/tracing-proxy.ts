/**
 * The main thread's proxy for the tracing worker. It queues the spans of all front ends, has the worker export one list
 * at a time, and counts the results. A broker without `tracingEndpoint` never loads this file.
 * Runs on: main. Touches: the worker's port, the span budget, timers, the log.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { tracingLimits } from '#core/base/config/tracing-limits.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { SpanBudget } from '#core/frontend/tracing/span-budget.js'
import { StoreTracer } from '#core/frontend/tracing/store-tracer.js'
import type { ExportResult, StoreSpan, TracingSettings } from '#core/frontend/tracing/tracing-messages.js'
import type { ScrapedSample } from '#core/threads/metrics/prometheus.js'
import { tracesUrlOf } from '../config/tracing-settings.js'
import { eventLoop } from '../gateway/event-loop.js'
import type { Log } from '../process/log-sink.js'
import type { StartWorker, WorkerThread } from '../test-hooks.js'
import { workerExecArgv } from './worker-exec-argv.js'

export interface TracingHost {
  readonly config: BrokerConfig
  readonly log: Log
  readonly startWorker: StartWorker
  readonly image: () => MetadataImage
}

const exportIntervalMs = 250
const spansPerExport = 1024
/** The exporter's own timeout misses a collector that answers a byte at a time. */
const stuckMs = 60_000
const warningIntervalMs = 60_000

export class TracingProxy {
  readonly budget = new SpanBudget()
  /** For the front end on main. */
  readonly tracer: StoreTracer
  private readonly host: TracingHost
  private readonly waiting: StoreSpan[] = []
  private readonly dropped = { rate: 0, queue: 0, collector: 0 }
  private readonly timers: readonly (() => void)[]
  private exportedCount = 0
  private worker: WorkerThread | undefined
  private exporting: Promise<void> | undefined
  private onResult: ((result: ExportResult) => void) | undefined
  private nextWarningMs = 0

  constructor(host: TracingHost) {
    this.host = host
    const report = (spans: readonly StoreSpan[]): void => this.add(spans)
    this.tracer = new StoreTracer({ loop: eventLoop, budget: this.budget, image: host.image, report })
    this.worker = this.spawn()
    this.refill()
    this.timers = [
      eventLoop.every(1000, () => this.refill()),
      eventLoop.every(exportIntervalMs, () => void this.export()),
    ]
  }

  add(spans: readonly StoreSpan[]): void {
    for (const span of spans) {
      if (this.waiting.length < tracingLimits.waitingSpans) this.waiting.push(span)
      else this.dropped.queue++
    }
  }

  samples(): ScrapedSample[] {
    this.dropped.rate += this.budget.takeDroppedCount()
    const dropped = Object.entries(this.dropped).map(([reason, value]): ScrapedSample => {
      return { name: 'streambus_tracing_spans_dropped_total', labels: { reason }, value }
    })
    return [{ name: 'streambus_tracing_spans_exported_total', value: this.exportedCount }, ...dropped]
  }

  /** Exports what is waiting, but gives up long before the shutdown's own deadline. */
  async flush(): Promise<void> {
    const timeoutMs = Math.min(tracingLimits.flushMs, this.host.config.shutdownTimeoutMs / 10)
    await Promise.race([this.export().then(() => this.export()), delay(timeoutMs, undefined, { ref: false })])
  }

  async stop(): Promise<void> {
    for (const stop of this.timers) stop()
    this.waiting.length = 0
    this.onResult?.({ failure: 'it had not answered when the broker stopped' })
    await this.worker?.terminate()
  }

  private refill(): void {
    this.dropped.rate += this.budget.takeDroppedCount()
    this.budget.refill(this.host.config.tracingSpansPerSecond)
  }

  private export(): Promise<void> {
    return (this.exporting ??= this.exportWaiting().finally(() => (this.exporting = undefined)))
  }

  /** Spans that arrive meanwhile wait for the next call, so that a fast collector doesn't get them one by one. */
  private async exportWaiting(): Promise<void> {
    for (let left = this.waiting.length; left > 0 && this.waiting.length > 0; left -= spansPerExport) {
      const spans = this.waiting.splice(0, spansPerExport)
      const stuck = setTimeout(() => void this.worker?.terminate(), stuckMs)
      const { failure } = await this.send(spans).catch(() => ({ failure: 'the tracing thread could not start' }))
      clearTimeout(stuck)
      if (failure === undefined) this.exportedCount += spans.length
      else this.failed(spans.length, failure)
    }
  }

  private send(spans: readonly StoreSpan[]): Promise<ExportResult> {
    return new Promise((resolve) => {
      this.onResult = resolve
      this.worker ??= this.spawn()
      this.worker.postMessage(spans)
    })
  }

  private failed(spanCount: number, failure: string): void {
    this.dropped.collector += spanCount
    if (eventLoop.nowMs() < this.nextWarningMs) return
    this.nextWarningMs = eventLoop.nowMs() + warningIntervalMs
    // The rest of the URL may hold a secret.
    const { origin } = new URL(this.host.config.tracingEndpoint)
    this.host.log.warn(
      `can't send spans to the collector at ${origin}: ${failure}. They are dropped; records are not affected. ` +
        'Check that tracingEndpoint takes OTLP over HTTP, usually on port 4318',
    )
  }

  private spawn(): WorkerThread {
    const { config, image, startWorker } = this.host
    const instanceId = `${image().clusterId}/${config.brokerId}`
    const workerData: TracingSettings = { url: tracesUrlOf(config.tracingEndpoint), instanceId }
    const resourceLimits = { maxYoungGenerationSizeMb: 16, maxOldGenerationSizeMb: 128 }
    const worker = startWorker('tracing', { name: 'tracing', workerData, resourceLimits, ...workerExecArgv() })
    let failure = 'it does not finish its answer'
    worker.on('message', (result: ExportResult) => this.onResult?.(result))
    worker.on('error', ({ code, name }: NodeJS.ErrnoException) => {
      failure = `the tracing thread failed with ${code ?? name}`
    })
    worker.once('exit', () => {
      this.worker = undefined
      this.onResult?.({ failure })
    })
    return worker
  }
}
