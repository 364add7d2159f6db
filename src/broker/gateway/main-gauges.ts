/**
 * Gauges of the main thread: event loop delay, garbage collection, memory and CPU.
 * Runs on: main. Touches: its metrics.
 */
import { type EventLoopUtilization, performance, PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics } from 'node:v8'
import { HeapAllocationTracker, heapSampleIntervalMs } from '#core/threads/metrics/heap-allocation-tracker.js'
import { quantileLabels } from '#core/threads/metrics/metric-table.js'
import type { ScrapedSample } from '#core/threads/metrics/prometheus.js'
import type { MetricsWriter } from '#core/threads/metrics/shared-metrics.js'
import { LoopDelay } from './loop-delay.js'

/** The period that `recent` covers. */
const windowMs = 1000

/** Values for roughly the last second. */
export interface RecentGauges {
  /** When the values were read, on a monotonic clock, for computing rates between two responses. */
  readonly atMs: number
  readonly eventLoopDelayP50Ms: number
  readonly eventLoopDelayP99Ms: number
  readonly eventLoopDelayMaxMs: number
  readonly eventLoopUtilisation: number
  readonly cpuSeconds: number
}

export class MainGauges {
  private readonly writer: MetricsWriter
  private readonly delay = new LoopDelay()
  private readonly collections = new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) this.writer.observe(this.pauseAt, duration / 1000)
  })
  private readonly heap = new HeapAllocationTracker(getHeapStatistics().used_heap_size)
  private readonly networkThreads = new Map<object, number>()
  private nextHeapLookMs = 0
  private readonly pauseAt: number
  private readonly allocatedAt: number
  private utilisation: EventLoopUtilization = performance.eventLoopUtilization()
  // A separate histogram, because the other must cover the time since the last scrape, regardless of status requests.
  private readonly recentDelay = new LoopDelay()
  private recentUtilisation: EventLoopUtilization = performance.eventLoopUtilization()
  private windowStartMs = Number.NEGATIVE_INFINITY
  private window = { eventLoopDelayP50Ms: 0, eventLoopDelayP99Ms: 0, eventLoopDelayMaxMs: 0, eventLoopUtilisation: 0 }

  constructor(writer: MetricsWriter) {
    this.writer = writer
    this.pauseAt = writer.index('streambus_gc_pause_seconds')
    this.allocatedAt = writer.index('streambus_heap_allocated_bytes_total')
  }

  noteNetworkThread(thread: object, utilisation: number): void {
    const busiest = Math.max(...this.networkThreads.set(thread, utilisation).values())
    this.writer.set(this.writer.index('streambus_network_thread_utilisation_ratio'), busiest)
  }

  start(): void {
    this.delay.enable()
    this.collections.observe({ entryTypes: ['gc'] })
  }

  stop(): void {
    this.delay.disable()
    this.recentDelay.disable()
    this.collections.disconnect()
  }

  /** Samples the heap from time to time, and more often when more is being allocated. */
  lookAtHeap(nowMs: number): void {
    if (nowMs < this.nextHeapLookMs) return
    this.nextHeapLookMs = nowMs + heapSampleIntervalMs
    this.noteHeap()
  }

  private noteHeap(): void {
    this.writer.add(this.allocatedAt, this.heap.look(getHeapStatistics().used_heap_size))
  }

  /** Records the statistics since the last call, and the current values. */
  scrape(): ScrapedSample[] {
    this.noteHeap()
    const delayAt = this.writer.index('streambus_event_loop_delay_seconds')
    for (const [index, label] of quantileLabels.entries()) {
      this.writer.set(delayAt + index, this.delay.percentileMs(Number(label) * 100) / 1000)
    }
    this.delay.reset()
    const now = performance.eventLoopUtilization()
    const { utilization } = performance.eventLoopUtilization(now, this.utilisation)
    this.utilisation = now
    this.writer.set(this.writer.index('streambus_event_loop_utilisation_ratio'), utilization)
    const { user, system } = process.cpuUsage()
    return [
      { name: 'streambus_process_resident_memory_bytes', value: process.memoryUsage.rss() },
      { name: 'streambus_process_cpu_seconds_total', value: (user + system) / 1e6 },
      { name: 'streambus_process_start_time_seconds', value: performance.timeOrigin / 1000 },
    ]
  }

  /**
   * Costs nothing until the first call. The windowed values change at most once a second, however many callers there
   * are.
   */
  recent(): RecentGauges {
    const atMs = performance.now()
    if (atMs - this.windowStartMs >= windowMs) this.closeWindow(atMs)
    const { user, system } = process.cpuUsage()
    return { atMs, ...this.window, cpuSeconds: (user + system) / 1e6 }
  }

  private closeWindow(nowMs: number): void {
    const { recentDelay } = this
    recentDelay.enable()
    const now = performance.eventLoopUtilization()
    this.window = {
      eventLoopDelayP50Ms: recentDelay.percentileMs(50),
      eventLoopDelayP99Ms: recentDelay.percentileMs(99),
      eventLoopDelayMaxMs: recentDelay.percentileMs(100),
      eventLoopUtilisation: performance.eventLoopUtilization(now, this.recentUtilisation).utilization,
    }
    this.recentUtilisation = now
    this.windowStartMs = nowMs
    recentDelay.reset()
  }
}
