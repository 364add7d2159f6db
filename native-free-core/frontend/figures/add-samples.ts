/**
 * Combines the brokers' samples into one sample for the cluster.
 * Runs on: front-end threads. Touches: nothing.
 */
import { type Histogram, percentileMs } from '#core/threads/metrics/histogram.js'
import type { HistorySample } from '#core/wire/protocol/codecs.generated.js'
import type { Figure } from './history.js'

/** A sample with the histograms behind its percentiles, because percentiles can't be added. */
export interface BrokerSample extends HistorySample {
  readonly produce: Histogram
  readonly commit: Histogram
}

/**
 * Rates and counts are sums, and latencies cover all requests. Disk, rings and threads are those of the broker that is
 * worst off. Time and shards are those of `own`.
 */
export function addSamples(own: BrokerSample, others: readonly BrokerSample[]): HistorySample {
  const all = [own, ...others]
  const known = (figure: Figure): number[] => all.map((sample) => sample[figure]).filter((value) => value >= 0)
  const sum = (figure: Figure): number => known(figure).reduce((total, value) => total + value, 0)
  const highest = (figure: Figure): number => Math.max(-1, ...known(figure))
  const free = known('diskFreeBytes')
  const produce = addHistograms(all.map((sample) => sample.produce))
  const commit = addHistograms(all.map((sample) => sample.commit))
  return {
    timeMs: own.timeMs,
    spanMs: own.spanMs,
    writtenPerS: sum('writtenPerS'),
    writtenBytesPerS: sum('writtenBytesPerS'),
    readPerS: sum('readPerS'),
    readBytesPerS: sum('readBytesPerS'),
    refused: sum('refused'),
    produceP50Ms: latencyMs(produce, 50),
    produceP99Ms: latencyMs(produce, 99),
    commitP50Ms: latencyMs(commit, 50),
    commitP99Ms: latencyMs(commit, 99),
    connections: sum('connections'),
    ringShare: highest('ringShare'),
    lateP99Ms: highest('lateP99Ms'),
    collectionShare: highest('collectionShare'),
    cpuShare: sum('cpuShare'),
    residentBytes: sum('residentBytes'),
    diskFreeBytes: free.length === 0 ? -1 : Math.min(...free),
    shards: own.shards,
  }
}

/** Adds into the buckets of the first histogram, because another release may use other bounds. */
function addHistograms(histograms: readonly Histogram[]): Histogram {
  const { bounds } = histograms[0]!
  const counts = Array.from({ length: bounds.length + 1 }, () => 0)
  for (const one of histograms) {
    for (const [index, count] of one.counts.entries()) {
      const bucket = bounds.findIndex((bound) => bound >= (one.bounds[index] ?? Number.POSITIVE_INFINITY))
      counts[bucket < 0 ? bounds.length : bucket]! += count
    }
  }
  return { bounds, counts, sum: histograms.reduce((total, { sum }) => total + sum, 0) }
}

/** Returns -1 if the histogram is empty. */
function latencyMs(histogram: Histogram, percentile: number): number {
  const ms = percentileMs(histogram, percentile)
  return Number.isNaN(ms) ? -1 : ms
}
