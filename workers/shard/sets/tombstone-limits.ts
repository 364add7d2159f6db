/**
 * Keeps a tombstone until it has expired on every copy. Otherwise a copy that still holds the deleted value could catch
 * up past the gap, or hand that value to a new copy, and the key would come back to life.
 * Runs on: shard worker. Touches: the network.
 *
 * Reports count only under this broker's own placement version. A copy serves only the members and moves that it knows,
 * so any copy that got records from it before the report is named in that placement, or is being deleted.
 */
import { memberOf } from '#core/cluster/placement/replica-role.js'
import type { ExpiredTombstones } from '#core/cluster/replica-set/peer-message.js'
import type { Partition } from '../partition.js'
import type { SetContext } from './set-context.js'

interface Reports {
  readonly placementVersion: number
  /** By raft id. */
  readonly offsets: Map<number, number>
}

export class TombstoneLimits {
  private readonly context: SetContext
  private readonly reports = new WeakMap<Partition, Reports>()

  constructor(context: SetContext) {
    this.context = context
  }

  /** Sends the other copies the offsets below which tombstones have expired here. */
  announce(partitions: readonly Partition[], offsetOf: (partition: Partition) => number): void {
    const { image, holder, network } = this.context
    const { placementVersion, sets } = image.cluster!
    const bySet = new Map<number, ExpiredTombstones['offsets'][number][]>()
    for (const partition of partitions) {
      const { partitionId } = partition.identity
      const setId = image.partitionById(partitionId)?.partition.setId
      const offset = offsetOf(partition)
      if (setId === undefined || offset === 0) continue
      if (!bySet.has(setId)) bySet.set(setId, [])
      bySet.get(setId)!.push({ partitionId, offset })
    }
    for (const [setId, offsets] of bySet) {
      const set = sets[setId]!
      const from = memberOf(set, holder)?.raftId
      if (from === undefined) continue
      const content = { kind: 'expired', placementVersion, offsets } as const
      for (const to of this.othersIn(setId)) network.send({ slot: set.slot, setId, from, to, content })
    }
    network.flush()
  }

  receive(setId: number, from: number, { placementVersion, offsets }: ExpiredTombstones): void {
    const { image, shard } = this.context
    if (placementVersion !== image.cluster!.placementVersion || !this.othersIn(setId).includes(from)) return
    for (const { partitionId, offset } of offsets) {
      const partition = shard.partitions.get(partitionId)
      if (partition !== undefined) this.reportsOf(partition).set(from, offset)
    }
  }

  /** Returns the offset below which tombstones have expired on all other copies. */
  expiredElsewhere(partition: Partition): number {
    const row = this.context.image.partitionById(partition.identity.partitionId)?.partition
    if (row === undefined || row.move !== undefined) return 0
    if (row.setId === undefined) return Number.POSITIVE_INFINITY
    return Math.min(...this.othersIn(row.setId).map((raftId) => this.reportsOf(partition).get(raftId) ?? 0))
  }

  private reportsOf(partition: Partition): Reports['offsets'] {
    const { placementVersion } = this.context.image.cluster!
    if (this.reports.get(partition)?.placementVersion !== placementVersion) {
      this.reports.set(partition, { placementVersion, offsets: new Map() })
    }
    return this.reports.get(partition)!.offsets
  }

  private othersIn(setId: number): number[] {
    const set = this.context.image.cluster!.sets[setId]
    if (set === undefined) return []
    const own = memberOf(set, this.context.holder)
    return set.members.filter((member) => member !== own).map(({ raftId }) => raftId)
  }
}
