/**
 * How much of a drain or a rebalance is done. The cluster plans one move after the other and knows no total, so this
 * compares the partitions that brokers hold with those that they will hold.
 * Runs on: main. Touches: nothing.
 */
import type { ClusterDocument, MoveStatus } from '#core/cluster/status/cluster-document.js'

/** How many partitions a broker held at the start, and how many it will hold. */
export interface HoldsChange {
  readonly brokerId: number
  readonly before: number
  readonly after: number
}

export class MoveGoal {
  /** Counted in partition copies. */
  readonly total: number
  /** Never decreases, and stays below the total, because the command ends when the cluster is done. */
  done = 0
  private readonly changes: readonly HoldsChange[]

  /** Pass the brokers that gain, or those that lose. Both together would count each copy twice. */
  constructor(changes: readonly HoldsChange[]) {
    this.changes = changes
    this.total = changes.reduce((sum, { before, after }) => sum + Math.abs(after - before), 0)
  }

  update(cluster: ClusterDocument): void {
    const moved = this.changes.reduce((sum, { brokerId, before, after }) => {
      const distance = (heldBy(cluster, brokerId) - before) * Math.sign(after - before)
      return sum + Math.max(0, Math.min(distance, Math.abs(after - before)))
    }, 0)
    this.done = Math.max(this.done, Math.min(Math.floor(moved), this.total - 1))
  }
}

/** A copy that is being moved counts in proportion to its progress. */
function heldBy(cluster: ClusterDocument, brokerId: number): number {
  const holds = cluster.brokers.find((broker) => broker.brokerId === brokerId)?.holds ?? 0
  return cluster.moves.reduce((sum, move) => sum + correctionFor(cluster, move, brokerId), holds)
}

/** `holds` counts a set's partitions for all its members, but a single moving partition only for its source. */
function correctionFor({ sets }: ClusterDocument, { what, from, to, progress }: MoveStatus, brokerId: number): number {
  const direction = Number(to.includes(brokerId)) - Number(from.includes(brokerId))
  const set = sets.find(({ setId }) => what === `set ${setId}`)
  if (set === undefined || direction === 0) return direction * progress
  return -set.partitions * (direction > 0 ? 1 - progress : progress)
}
