/**
 * A latency histogram in shared memory. The load thread records, and the main thread reads during the run without
 * slowing it.
 * Runs on: main and load threads; one of them adds. Touches: its memory.
 *
 * The buckets match an HDR histogram of microseconds with three significant digits, so the conversion is exact. The
 * first 2,048 are one microsecond wide. Each further power of two has 1,024, twice as wide as the previous ones.
 */
import { build, encodeIntoCompressedBase64 } from 'hdr-histogram-js'
import type { LatencyResult } from './run-result.js'

const halfBits = 10
const halfCount = 1 << halfBits
/** The least value with buckets wider than one. */
const subBucketMask = 2 * halfCount - 1
/** About 35 minutes. Longer latencies are clamped to this. */
export const longestUs = 0x7fff_ffff
export const bucketCount = bucketOf(longestUs) + 1

/** `valueUs` must be a whole number. */
export function bucketOf(valueUs: number): number {
  const power = 32 - Math.clz32(valueUs | subBucketMask) - halfBits - 1
  return (power << halfBits) + (valueUs >>> power)
}

/** The least value of a bucket, in microseconds. */
export function lowestOf(bucket: number): number {
  if (bucket <= subBucketMask) return bucket
  const power = (bucket >>> halfBits) - 1
  return (bucket - (power << halfBits)) * 2 ** power
}

/** The largest value of a bucket, in microseconds. Percentiles are reported as this value. */
function highestOf(bucket: number): number {
  return lowestOf(bucket + 1) - 1
}

export class LatencyHistogram {
  readonly counts: Uint32Array

  constructor(counts: Uint32Array = new Uint32Array(bucketCount)) {
    this.counts = counts
  }

  /** Adds `count` records with the same latency. */
  record(latencyMs: number, count = 1): void {
    const valueUs = latencyMs <= 0.001 ? 1 : Math.round(latencyMs * 1000)
    this.counts[bucketOf(valueUs < longestUs ? valueUs : longestUs)]! += count
  }

  add(other: LatencyHistogram): this {
    for (let bucket = 0; bucket < bucketCount; bucket++) this.counts[bucket]! += other.counts[bucket]!
    return this
  }

  /** Returns the counts added since `before`. */
  since(before: LatencyHistogram): LatencyHistogram {
    const since = new LatencyHistogram()
    for (let bucket = 0; bucket < bucketCount; bucket++) {
      since.counts[bucket] = this.counts[bucket]! - before.counts[bucket]!
    }
    return since
  }

  get count(): number {
    let sum = 0
    for (let bucket = 0; bucket < bucketCount; bucket++) sum += this.counts[bucket]!
    return sum
  }

  /** Cheaper than `result` for a few percentiles. Returns 0 if nothing was recorded. */
  percentileMs(percentile: number): number {
    let left = Math.max(1, Math.ceil((this.count * percentile) / 100))
    for (let bucket = 0; bucket < bucketCount; bucket++) {
      left -= this.counts[bucket]!
      if (left <= 0) return highestOf(bucket) / 1000
    }
    return 0
  }

  /** Undefined when nothing was recorded. */
  result(): LatencyResult | undefined {
    const histogram = build({
      lowestDiscernibleValue: 1,
      highestTrackableValue: longestUs,
      numberOfSignificantValueDigits: 3,
    })
    this.counts.forEach((count, bucket) => {
      if (count > 0) histogram.recordValueWithCount(lowestOf(bucket), count)
    })
    if (histogram.totalCount === 0) return undefined
    const at = (percentile: number) => histogram.getValueAtPercentile(percentile) / 1000
    return {
      count: histogram.totalCount,
      meanMs: histogram.mean / 1000,
      p50Ms: at(50),
      p90Ms: at(90),
      p95Ms: at(95),
      p99Ms: at(99),
      p999Ms: at(99.9),
      p9999Ms: at(99.99),
      maxMs: at(100),
      histogram: encodeIntoCompressedBase64(histogram),
    }
  }
}
