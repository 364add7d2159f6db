/**
 * The partitions of an image, indexed by location. The index is rebuilt only when a topic has changed.
 * Runs on: the metadata worker, main. Touches: its cache.
 */
import type { MetadataImage, PartitionPlace, TopicImage } from '../metadata/metadata-image.js'
import type { ClusterImage } from './cluster-image.js'
import { factorOf, type Home, homeOf, wantedFactorOf } from './partition-load.js'
import { homesOf, placesOf } from './placement-change.js'

const counted = new WeakMap<readonly TopicImage[], PlacementIndex>()

export class PlacementIndex {
  readonly moving: PartitionPlace[] = []
  readonly lost: PartitionPlace[] = []
  /**
   * Partitions whose move hasn't begun, though their topic wants a different number of copies, or they are in a pinned
   * set without an assignment.
   */
  readonly misfits: PartitionPlace[] = []
  /** Partitions that an operator has assigned to other brokers, and whose move hasn't begun. */
  readonly reassigned: PartitionPlace[] = []
  private readonly bySet: PartitionPlace[][] = []
  private readonly byBroker: PartitionPlace[][] = []

  static of(image: MetadataImage): PlacementIndex {
    if (!counted.has(image.topics)) counted.set(image.topics, new PlacementIndex(image))
    return counted.get(image.topics)!
  }

  private constructor(image: MetadataImage) {
    for (const place of placesOf(image)) {
      const { partition } = place
      if (partition.isLost === true) {
        this.lost.push(place)
        continue
      }
      const home = homeOf(partition)
      this.listAt(home).push(place)
      if (partition.move !== undefined) this.moving.push(place)
      else if (partition.wanted !== undefined) this.reassigned.push(place)
      else if (partition.assigned === undefined && !fits(image.cluster, place, home)) this.misfits.push(place)
    }
  }

  at(home: Home): readonly PartitionPlace[] {
    return this.listAt(home)
  }

  /** The partitions that move from or to the set. */
  movingThrough(setId: number): PartitionPlace[] {
    return this.moving.filter(({ partition }) =>
      homesOf(partition).some((home) => 'setId' in home && home.setId === setId),
    )
  }

  private listAt(home: Home): PartitionPlace[] {
    return 'setId' in home ? (this.bySet[home.setId] ??= []) : (this.byBroker[home.brokerId] ??= [])
  }
}

function fits(cluster: ClusterImage | undefined, place: PartitionPlace, home: Home): boolean {
  if ('setId' in home && cluster!.sets[home.setId]!.isPinned === true) return false
  return wantedFactorOf(cluster, place) === factorOf(cluster, home)
}
