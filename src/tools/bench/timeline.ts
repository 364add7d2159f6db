/**
 * Samples the threads' counters and the broker once a second, to build the timeline.
 * Runs on: main. Touches: a timer, the threads' memory (reading), the broker watch.
 */
import { brokerFigures, type BrokerSample, type BrokerWatch } from './broker-watch.js'
import type { Load, TimelinePoint } from './run-result.js'
import { Counter, mergedOf, type ThreadMemory, totalOf } from './thread-memory.js'

const intervalMs = 1000
const figures = 3
/** Enough for V8 to compile the loops over all buckets. */
const warmUpSamples = 30

/**
 * Call this before the warm-up, because sampling takes CPU from the measured load every second. The passes over the
 * buckets take 0.3 to 1.8 ms once compiled, waits included, and 0.4 to 5 ms before (two cores, two or three runs).
 */
export function warmUpSampling(memories: readonly ThreadMemory[]): void {
  const before = mergedOf(memories, 'produce')
  for (let left = warmUpSamples; left > 0; left--) {
    const since = mergedOf(memories, 'produce').since(before)
    for (const percentile of [50, 99, 100]) since.percentileMs(percentile)
  }
}

export class Timeline {
  readonly points: TimelinePoint[] = []
  largestResidentMiB: number | undefined
  private readonly memories: readonly ThreadMemory[]
  private readonly watch: BrokerWatch
  private readonly latencyName: 'produce' | 'endToEnd'
  private readonly counter: typeof Counter.acknowledged | typeof Counter.delivered
  private readonly startMs = performance.now()
  private latency
  private records = 0
  private cpu = process.cpuUsage()
  private lastMs = this.startMs
  private broker: BrokerSample
  private looking: Promise<void> = Promise.resolve()
  private readonly timer: NodeJS.Timeout

  /** Starts immediately, with `broker` as the current sample. */
  constructor(kind: Load['kind'], memories: readonly ThreadMemory[], watch: BrokerWatch, broker: BrokerSample) {
    this.memories = memories
    this.watch = watch
    this.broker = broker
    this.largestResidentMiB = broker.residentMiB
    this.latencyName = kind === 'produce' || kind === 'replay' ? 'produce' : 'endToEnd'
    this.counter = kind === 'produce' || kind === 'replay' ? Counter.acknowledged : Counter.delivered
    this.latency = mergedOf(memories, this.latencyName)
    this.timer = setInterval(() => {
      this.looking = this.looking.then(() => this.look())
    }, intervalMs)
  }

  /** Resolves when the last sample is done. A final partial second gets no point. */
  async end(): Promise<void> {
    clearInterval(this.timer)
    await this.looking
  }

  private async look(): Promise<void> {
    // Read the counters first, so that they match the time read with them.
    const nowMs = performance.now()
    const records = totalOf(this.memories, this.counter)
    const latency = mergedOf(this.memories, this.latencyName)
    const { user, system } = process.cpuUsage(this.cpu)
    const clientCpuPercent = ((user + system) / 1000 / (nowMs - this.lastMs)) * 100
    this.cpu = process.cpuUsage()
    const since = latency.since(this.latency)
    const sample = await this.watch.glance()
    const seconds = (nowMs - this.lastMs) / 1000
    this.points.push({
      atSeconds: rounded((nowMs - this.startMs) / 1000),
      records: Math.round((records - this.records) / seconds),
      ...(since.count === 0
        ? {}
        : { p50Ms: since.percentileMs(50), p99Ms: since.percentileMs(99), maxMs: since.percentileMs(100) }),
      clientCpuPercent: rounded(clientCpuPercent),
      ...roundedAll(brokerFigures(this.broker, sample)),
    })
    if (sample.residentMiB !== undefined) {
      this.largestResidentMiB = Math.max(this.largestResidentMiB ?? 0, sample.residentMiB)
    }
    this.lastMs = nowMs
    this.records = records
    this.latency = latency
    this.broker = sample
  }
}

function rounded(value: number): number {
  return Number(value.toFixed(figures))
}

function roundedAll<Figures extends object>(of: Figures): Figures {
  return Object.fromEntries(Object.entries(of).map(([name, value]) => [name, rounded(value as number)])) as Figures
}
