/**
 * Limits the number of topics and partitions on this broker. Each partition uses memory on its shard, and a broker that
 * runs out of memory can't write.
 * Runs on: main. Touches: /proc/self/limits.
 *
 * Only new topics are refused: everything in an existing data folder is opened. In a cluster, the fullest broker
 * counts, and all brokers are assumed to have the same capacity as this one.
 */
import { readFileSync } from 'node:fs'
import { checkAssignmentLimits } from '#core/cluster/placement/assignment-limits.js'
import { factorOf, homeOf } from '#core/cluster/placement/partition-load.js'
import { shareOf } from '#core/cluster/status/partition-counts.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataCommand } from '#core/cluster/metadata/metadata-command.js'
import type { MetadataImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'

export class PartitionLimit {
  readonly maxPartitions: number
  private readonly remedy: string
  private readonly image: () => MetadataImage
  /** Topics that are being created, and their partitions. */
  private pendingTopics = 0
  private pendingPartitions = 0

  constructor(shardHeapBytes: number, shardCount: number, image: () => MetadataImage) {
    const byHeap = Math.floor(shardHeapBytes / fixedLimits.heapBytesPerPartition) * shardCount
    this.maxPartitions = Math.min(fixedLimits.partitions, byHeap)
    this.remedy =
      byHeap < fixedLimits.partitions
        ? `Delete topics that you don't need, add brokers, or raise shardHeapBytes: a shard holds one partition for ` +
          `every ${fixedLimits.heapBytesPerPartition / 1024} KiB of it, up to ${fixedLimits.partitions} for the broker.`
        : "Delete topics that you don't need, or add brokers. No setting raises this limit."
    this.image = image
  }

  /** Creates a topic. Rejects if the broker lacks the capacity, permanently or for the moment. */
  async admit<Result>(topic: string, partitions: number, create: () => Promise<Result>, factor = 1): Promise<Result> {
    const { topics, deletedTopics } = this.image()
    if (deletedTopics.length >= fixedLimits.topics) {
      const what = `${deletedTopics.length} deleted topics are still being removed`
      throw new StreamBusError('THROTTLING_QUOTA_EXCEEDED', `topic ${topic}: ${what}; try again in a minute`)
    }
    if (topics.length + this.pendingTopics >= fixedLimits.topics) {
      throw new StreamBusError(
        'TOO_MANY_PARTITIONS',
        `topic ${topic}: the broker has ${fixedLimits.topics} topics already`,
        { remedy: "Delete topics that you don't need. No setting raises this limit." },
      )
    }
    this.pendingTopics++
    return this.admitMore(topic, partitions, create, factor).finally(() => this.pendingTopics--)
  }

  /** Adds partitions to a topic. Rejects if the broker lacks the capacity. */
  async admitMore<Result>(topic: string, partitions: number, create: () => Promise<Result>, factor: number) {
    const count = this.shareOfCopies(partitions * Math.max(1, Math.min(factor, this.image().brokers.length)))
    this.checkCapacity(`topic ${topic}`, count)
    this.pendingPartitions += count
    try {
      return await create()
    } finally {
      this.pendingPartitions -= count
    }
  }

  /** Throws unless the topics fit with `factor` copies. */
  checkMoreCopies(topics: readonly TopicImage[], factor: number): void {
    const { cluster } = this.image()
    const partitions = topics.flatMap((topic) => topic.partitions)
    const more = partitions.reduce((sum, partition) => sum + factor - factorOf(cluster, homeOf(partition)), 0)
    // A standalone broker that grows into a cluster keeps all its partitions, so the fullest broker is a poor measure
    // here.
    const copies = this.heldByBroker().reduce((sum, held) => sum + held, more)
    if (more <= 0 || this.shareOfCopies(copies) <= this.maxPartitions) return
    const share = this.shareOfCopies(copies)
    const what = `each broker would hold ${share} partitions, and has room for ${this.maxPartitions}`
    throw new StreamBusError('TOO_MANY_PARTITIONS', `with ${factor} copies, ${what}`, { remedy: this.remedy })
  }

  /** Throws unless the cluster has capacity for the partitions that the command assigns to brokers. */
  checkAssignments(command: MetadataCommand): void {
    const image = this.image()
    if (image.cluster === undefined) return
    if (command.type === 'assignPartitions')
      return checkAssignmentLimits(image, command.assignments, this.maxPartitions)
    if (!('assignment' in command) || command.assignment === undefined) return
    const asked = command.assignment.map((brokerIds, at) => ({ partitionId: image.nextPartitionId + at, brokerIds }))
    checkAssignmentLimits(image, asked, this.maxPartitions)
  }

  private checkCapacity(subject: string, count: number): void {
    const present = Math.max(...this.heldByBroker()) + this.pendingPartitions
    if (present + count <= this.maxPartitions) return
    const what = `${subject}: the broker has ${present} partitions and room for ${this.maxPartitions}`
    throw new StreamBusError('TOO_MANY_PARTITIONS', `${what}; ${count} more don't fit`, { remedy: this.remedy })
  }

  private heldByBroker(): number[] {
    const image = this.image()
    if (image.cluster === undefined) return [image.topics.reduce((sum, { partitions }) => sum + partitions.length, 0)]
    return image.brokers.map(({ brokerId }) => shareOf(image, brokerId, () => -1).holds)
  }

  private shareOfCopies(copies: number): number {
    const open = this.image().brokers.filter(({ isDraining }) => isDraining !== true)
    return Math.ceil(copies / Math.max(1, open.length))
  }
}

/** Returns how many files this process may have open, or Infinity if the system doesn't report it. */
export function openFileLimit(): number {
  try {
    const limit = Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1])
    return limit > 0 ? limit : Number.POSITIVE_INFINITY
  } catch {
    return Number.POSITIVE_INFINITY
  }
}
