/**
 * Keeps the leader of each set for quick look-ups, and announces changes.
 * Runs on: main. Touches: its listeners.
 */
import type { ClusterState } from '../placement/cluster-state.js'
import type { Leaders, Minority, SetLeader } from './leaders.js'

const nobody: SetLeader = { brokerId: -1, term: 0, inSync: [] }

export class LeaderTable implements Leaders {
  minority: Minority | undefined
  isAccessStale = false
  private leaders: readonly SetLeader[] = []
  private state: ClusterState | undefined
  /** A summary of everything that listeners may depend on, used to detect changes. */
  private summary = ''
  private readonly listeners: (() => void)[] = []

  of(setId: number): SetLeader {
    return this.leaders[setId] ?? nobody
  }

  isUp(brokerId: number): boolean {
    return this.state?.isUp(brokerId) ?? false
  }

  onChange(listener: () => void): void {
    this.listeners.push(listener)
  }

  setMinority(minority: Minority | undefined): void {
    this.minority = minority
    for (const listener of this.listeners) listener()
  }

  setAccessStale(isStale: boolean): void {
    this.isAccessStale = isStale
    for (const listener of this.listeners) listener()
  }

  update(state: ClusterState): void {
    const leaders = state.cluster.sets.map((set) => state.leaderOf(set))
    const summary = [
      state.image.version,
      ...state.image.brokers.map(({ brokerId }) => state.isUp(brokerId)),
      ...leaders.map(({ brokerId, term, inSync }) => `${brokerId} ${brokerId < 0 ? 0 : term} ${inSync.join(' ')}`),
    ].join()
    const hasChanged = summary !== this.summary
    this.summary = summary
    this.leaders = leaders
    this.state = state
    if (hasChanged) for (const listener of this.listeners) listener()
  }
}
