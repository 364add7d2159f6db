/**
 * Tracks what a single sample of the reports can't show: how long a move has been in its phase, and its source's end
 * offset a moment ago. A new metadata leader starts with no history, which only delays a move.
 * Runs on: main. Touches: nothing.
 */
import { PlacementIndex } from '../placement/placement-index.js'
import type { ClusterState } from '../placement/cluster-state.js'

export interface MoveHistory {
  readonly version: number
  readonly sinceMs: number
  /**
   * The source's end offset up to a second ago. A target that has reached it is nearly caught up, at any write rate.
   */
  readonly earlierEnd: number | undefined
  readonly sampledEnd: number | undefined
  readonly sampledMs: number
}

/** By partition id. */
export type MoveHistories = ReadonlyMap<number, MoveHistory>

const sampleEveryMs = 500

export function watchMoves(state: ClusterState, before: MoveHistories): MoveHistories {
  const { nowMs } = state
  const histories = new Map<number, MoveHistory>()
  for (const { partition } of PlacementIndex.of(state.image).moving) {
    const { version } = partition.move!
    const sample = { sampledEnd: state.progressOf(partition).source?.endOffset, sampledMs: nowMs }
    let history = before.get(partition.partitionId)
    if (history?.version !== version) history = { version, sinceMs: nowMs, earlierEnd: undefined, ...sample }
    else if (nowMs - history.sampledMs >= sampleEveryMs)
      history = { ...history, earlierEnd: history.sampledEnd, ...sample }
    histories.set(partition.partitionId, history)
  }
  return histories
}
