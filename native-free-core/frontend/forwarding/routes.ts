/**
 * Which broker serves a request for a partition.
 * Runs on: main. Touches: nothing.
 */
import { brokerOfCopy } from '#core/cluster/placement/cluster-image.js'
import { isLocalTopic } from '#core/cluster/placement/replica-role.js'
import type { Leaders } from '#core/cluster/reports/leaders.js'
import { errorTable } from '#core/base/errors/error-table.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'

/**
 * - leader: nobody else can serve it.
 * - newest: the leader, which knows all that was acknowledged. Without one, any copy.
 * - nearest: this broker's copy while it is in sync, and otherwise as `newest`.
 */
export type ReplicaRequirement = 'leader' | 'newest' | 'nearest'

export const nobody = -1

export interface RouteSources {
  readonly brokerId: number
  readonly leaders: Pick<Leaders, 'of' | 'minority'>
  image(): MetadataImage
  /** Only for brokers other than this one. */
  isReachable(brokerId: number): boolean
}

export class Routes {
  readonly self: number
  private readonly sources: RouteSources

  constructor(sources: RouteSources) {
    this.self = sources.brokerId
    this.sources = sources
  }

  /** This broker has no majority, so waiting for an election is of no use. */
  get isCutOff(): boolean {
    return this.sources.leaders.minority !== undefined
  }

  /** `tried`: brokers that have refused the request. */
  brokerFor(partitionId: number, need: ReplicaRequirement, tried?: readonly number[]): number {
    const { self, sources } = this
    const image = sources.image()
    const place = image.partitionById(partitionId)
    if (place === undefined) return nobody
    const { setId, leader, isLost } = place.partition
    if (isLocalTopic(place.topic)) return this.isUsable(self, tried) ? self : nobody
    if (setId === undefined) return isLost !== true && this.isUsable(leader, tried) ? leader : nobody
    const { brokerId, inSync } = sources.leaders.of(setId)
    if (need === 'nearest' && inSync.includes(self) && this.isUsable(self, tried)) return self
    if (this.isUsable(brokerId, tried)) return brokerId
    if (need === 'leader') return nobody
    const copies = image.cluster!.sets[setId]!.members.filter(({ state }) => state !== 'joining')
    const holders = copies.map(({ raftId }) => brokerOfCopy(raftId)).filter((id) => this.isUsable(id, tried))
    return holders.includes(self) ? self : (holders[0] ?? nobody)
  }

  /** The error code if no broker will ever serve the partition, or 0. */
  finalCodeOf(partitionId: number): number {
    const place = this.sources.image().partitionById(partitionId)
    if (place === undefined) return errorTable.UNKNOWN_TOPIC_ID.code
    return place.partition.isLost === true ? errorTable.PARTITION_LOST.code : 0
  }

  private isUsable(brokerId: number, tried: readonly number[] | undefined): boolean {
    return tried?.includes(brokerId) !== true && (brokerId === this.self || this.sources.isReachable(brokerId))
  }
}
