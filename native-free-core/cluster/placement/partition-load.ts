/**
 * Counts the partitions that each broker is meant to lead, and chooses where the next one fits best.
 * Runs on: the metadata worker, main. Touches: its cache.
 */
import type { MetadataImage, PartitionImage, PartitionPlace, TopicImage } from '../metadata/metadata-image.js'
import type { ClusterImage, PartitionMove } from './cluster-image.js'
import { isLocalTopic } from './replica-role.js'
import { CountMap } from './count-map.js'

/** A set, or the broker that has the only copy. */
export type Home = PartitionMove['to']

export function homeOf({ setId, leader }: PartitionImage): Home {
  return setId === undefined ? { brokerId: leader } : { setId }
}

export function factorOf(cluster: ClusterImage | undefined, home: Home): number {
  return 'setId' in home ? cluster!.sets[home.setId]!.replicationFactor : 1
}

/** The broker that is meant to lead the home's partitions. */
export function leaderAt(cluster: ClusterImage, home: Home): number {
  return 'setId' in home ? cluster.sets[home.setId]!.preferredLeader : home.brokerId
}

/** The number of copies that a partition without an assignment should have. */
export function wantedFactorOf(cluster: ClusterImage | undefined, { topic, partition }: PartitionPlace): number {
  return topic.wantedFactor ?? factorOf(cluster, homeOf(partition))
}

interface HomeCount {
  readonly home: Home
  readonly slot: number
  count: number
}

/** Counts the partitions of each home and slot. An update recounts only the topics that have changed. */
class HomeCounts {
  private readonly counts = new Map<number, HomeCount>()
  private counted: ReadonlySet<TopicImage> = new Set()

  /** Relies on the image replacing any topic that changes, and on its slot count being fixed. */
  update(topics: readonly TopicImage[], slotCount: number): Iterable<HomeCount> {
    const current = new Set(topics)
    for (const topic of this.counted) if (!current.has(topic)) this.add(topic, slotCount, -1)
    for (const topic of current) if (!this.counted.has(topic)) this.add(topic, slotCount, 1)
    this.counted = current
    return this.counts.values()
  }

  private add(topic: TopicImage, slotCount: number, count: number): void {
    if (isLocalTopic(topic)) return
    for (const partition of topic.partitions) {
      const home = partition.move?.to ?? homeOf(partition)
      const slot = partition.partitionId % slotCount
      const key = ('setId' in home ? 2 * home.setId : 2 * home.brokerId + 1) * slotCount + slot
      const known = this.counts.get(key)
      if (known === undefined) this.counts.set(key, { home, slot, count })
      else known.count += count
    }
  }
}

const countsByImage = new WeakMap<MetadataImage, HomeCounts>()

/** The load of the partitions with one replication factor. A moving partition counts at its destination. */
export class PartitionLoad {
  private readonly cluster: ClusterImage
  private readonly byLeader = new CountMap()
  private readonly byLeaderAndSlot = new CountMap()
  private readonly bySet = new CountMap()

  /** `cluster` may have sets that the image doesn't have yet. */
  static ofImage(cluster: ClusterImage, image: MetadataImage, factor: number): PartitionLoad {
    if (!countsByImage.has(image)) countsByImage.set(image, new HomeCounts())
    return new PartitionLoad(cluster, countsByImage.get(image)!.update(image.topics, cluster.slotCount), factor)
  }

  /** A topic that doesn't exist yet has no load. */
  static ofTopic(cluster: ClusterImage, topic: TopicImage | undefined, factor: number): PartitionLoad {
    const counts = topic === undefined ? [] : new HomeCounts().update([topic], cluster.slotCount)
    return new PartitionLoad(cluster, counts, factor)
  }

  private constructor(cluster: ClusterImage, counts: Iterable<HomeCount>, factor: number) {
    this.cluster = cluster
    for (const { home, slot, count } of counts) if (factorOf(cluster, home) === factor) this.add(home, slot, count)
  }

  add(home: Home, partitionId: number, count: number): void {
    this.byLeader.add(this.leaderOf(home), count)
    this.byLeaderAndSlot.add(this.shardKey(home, partitionId), count)
    if ('setId' in home) this.bySet.add(home.setId, count)
  }

  /** How many partitions the leader of that home leads. */
  ledWith(home: Home): number {
    return this.byLeader.of(this.leaderOf(home))
  }

  /**
   * Spreads the topic first, then all partitions over brokers, their shards and their sets. The earlier home wins a
   * tie.
   */
  best(homes: readonly Home[], partitionId: number, ofTopic: PartitionLoad): Home | undefined {
    let best: Home | undefined
    let minOfTopic = Number.POSITIVE_INFINITY
    for (const home of homes) {
      const led = ofTopic.ledWith(home)
      if (led > minOfTopic || (led === minOfTopic && this.compare(home, best!, partitionId) >= 0)) continue
      best = home
      minOfTopic = led
    }
    return best
  }

  /** Negative if `home` has less load than `other`. */
  private compare(home: Home, other: Home, partitionId: number): number {
    const { byLeaderAndSlot } = this
    return (
      this.ledWith(home) - this.ledWith(other) ||
      byLeaderAndSlot.of(this.shardKey(home, partitionId)) - byLeaderAndSlot.of(this.shardKey(other, partitionId)) ||
      this.inSet(home) - this.inSet(other)
    )
  }

  private inSet(home: Home): number {
    return 'setId' in home ? this.bySet.of(home.setId) : 0
  }

  private leaderOf(home: Home): number {
    return leaderAt(this.cluster, home)
  }

  private shardKey(home: Home, partitionId: number): number {
    const { slotCount } = this.cluster
    return this.leaderOf(home) * slotCount + (partitionId % slotCount)
  }
}
