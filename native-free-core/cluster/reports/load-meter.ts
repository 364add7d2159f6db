/**
 * Measures a broker's load for the balancer: the size of its copies, and how fast each is written.
 * Runs on: main. Touches: nothing.
 */
import { isCount, isNumber, listOf, objectOf } from '#core/base/text/json-shape.js'
import type { MetadataImage } from '../metadata/metadata-image.js'
import { homeOf, leaderAt } from '../placement/partition-load.js'
import { isLocalTopic } from '../placement/replica-role.js'

/** A copy on this broker. `appendedBytes` counts from when its shard opened it. */
export interface CopyReading {
  readonly partitionId: number
  readonly sizeBytes: number
  readonly appendedBytes: number
}

export interface LoadOfPartition {
  readonly partitionId: number
  readonly sizeBytes: number
  readonly bytesPerSecond: number
}

/** What a broker can still take. */
export interface SpareCapacity {
  /** The free space above the disk's reserve. */
  readonly spareBytes: number
  readonly sparePartitions: number
  /** The broker's `catchUpBytesPerSecond`. */
  readonly copyBytesPerSecond: number
}

export interface BrokerLoad extends SpareCapacity {
  /** The placement that the figures belong to. */
  readonly placementVersion: number
  readonly storedBytes: number
  /** What is written to the partitions that it is meant to lead. */
  readonly ledBytesPerSecond: number
  /** The distance between the lowest and the highest sample of that traffic. */
  readonly swingBytesPerSecond: number
  /** The largest and the busiest of the partitions that it is meant to lead and that the balancer may move. */
  readonly partitions: readonly LoadOfPartition[]
}

export const isBrokerLoad = objectOf({
  placementVersion: isCount,
  storedBytes: isNumber,
  spareBytes: isNumber,
  sparePartitions: isNumber,
  copyBytesPerSecond: isNumber,
  ledBytesPerSecond: isNumber,
  swingBytesPerSecond: isNumber,
  partitions: listOf(objectOf({ partitionId: isCount, sizeBytes: isNumber, bytesPerSecond: isNumber })),
}) as (value: unknown) => value is BrokerLoad

/** A rate is the median of this many samples, so that neither a burst nor a copy that catches up counts. */
export const samplesPerRate = 5
/** How many partitions a broker offers by size, and as many by traffic. Those beyond are too small to matter. */
const offeredPartitions = 200

export class LoadMeter {
  private counters = new Map<number, number>()
  private sampledMs = 0
  /** Bytes a second by partition id, oldest first. Idle partitions are left out. */
  private readonly samples: ReadonlyMap<number, number>[] = []
  private hasBaseline = false

  sample(readings: readonly CopyReading[], nowMs: number): void {
    const seconds = (nowMs - this.sampledMs) / 1000
    const rates = new Map<number, number>()
    for (const { partitionId, appendedBytes } of readings) {
      const grownBytes = appendedBytes - (this.counters.get(partitionId) ?? 0)
      if (grownBytes > 0) rates.set(partitionId, grownBytes / seconds)
    }
    if (this.hasBaseline && this.samples.push(rates) > samplesPerRate) this.samples.shift()
    this.counters = new Map(readings.map(({ partitionId, appendedBytes }) => [partitionId, appendedBytes]))
    this.sampledMs = nowMs
    this.hasBaseline = true
  }

  loadOf(image: MetadataImage, brokerId: number, readings: readonly CopyReading[], spare: SpareCapacity): BrokerLoad {
    const cluster = image.cluster!
    const totals = { storedBytes: 0, ledBytesPerSecond: 0 }
    const led: number[] = []
    const movable: LoadOfPartition[] = []
    for (const { partitionId, sizeBytes } of readings) {
      const place = image.partitionById(partitionId)
      if (place === undefined || isLocalTopic(place.topic)) continue
      const bytesPerSecond = this.rateOf(partitionId)
      totals.storedBytes += sizeBytes
      if (leaderAt(cluster, homeOf(place.partition)) !== brokerId) continue
      led.push(partitionId)
      totals.ledBytesPerSecond += bytesPerSecond
      const mayMove = place.topic.isInternal !== true && place.partition.assigned === undefined
      if (mayMove && sizeBytes + bytesPerSecond > 0) movable.push({ partitionId, sizeBytes, bytesPerSecond })
    }
    const largest = movable.sort((a, b) => b.sizeBytes - a.sizeBytes).slice(0, offeredPartitions)
    const busiest = movable.sort((a, b) => b.bytesPerSecond - a.bytesPerSecond).slice(0, offeredPartitions)
    const partitions = [...new Set([...largest, ...busiest])]
    return {
      placementVersion: cluster.placementVersion,
      ...totals,
      swingBytesPerSecond: this.swingOf(led),
      ...spare,
      partitions,
    }
  }

  private swingOf(partitionIds: readonly number[]): number {
    const totals = this.samples.map((sample) => partitionIds.reduce((sum, id) => sum + (sample.get(id) ?? 0), 0))
    return totals.length === 0 ? 0 : Math.round(Math.max(...totals) - Math.min(...totals))
  }

  private rateOf(partitionId: number): number {
    const rates = this.samples.map((sample) => sample.get(partitionId) ?? 0).sort((a, b) => a - b)
    return Math.round(rates[(rates.length - 1) >> 1] ?? 0)
  }
}
