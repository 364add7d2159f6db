/**
 * Sums up in one line the progress of a cluster's moves, and what it is waiting for.
 * Runs on: main. Touches: nothing.
 */
import type { ClusterDocument, MoveStatus } from '#core/cluster/status/cluster-document.js'
import { progressText } from '#src/terminal/progress-line.js'
import { percentText } from '#core/base/text/quantities.js'
import type { MoveGoal } from './move-goal.js'

export class MoveProgress {
  private cluster: ClusterDocument | undefined
  private leftCount = 0
  private doneCount = 0
  private readonly goal: MoveGoal | undefined

  /** Without a goal, it counts the moves that the cluster has planned. */
  constructor(goal?: MoveGoal) {
    this.goal = goal?.total === 0 ? undefined : goal
  }

  /** The cluster reports only what is left, so what is done is counted here. */
  update(cluster: ClusterDocument): void {
    const leftCount = cluster.moves.length + (cluster.waitingMoves ?? 0)
    this.doneCount += Math.max(0, this.leftCount - leftCount)
    this.leftCount = leftCount
    this.cluster = cluster
    this.goal?.update(cluster)
  }

  /** Returns an empty string while nothing has to move. */
  text(seconds: number): string {
    const { cluster, doneCount: done, leftCount, goal } = this
    if (cluster !== undefined && goal !== undefined) {
      const count = { done: goal.done, total: goal.total, unit: 'partitions' }
      return `${progressText(count, seconds)}; ${waitText(cluster, ({ what }) => what)}`
    }
    if (cluster === undefined || leftCount === 0) return ''
    const waiting = waitText(cluster, ({ what, progress }) => `${what}, ${percentText(progress)}`)
    return `${progressText({ done, total: done + leftCount, unit: 'moves' }, seconds)}; ${waiting}`
  }
}

function waitText({ moves, brokers }: ClusterDocument, textOf: (move: MoveStatus) => string): string {
  const isNeeded = (brokerId: number) =>
    moves.length === 0 || moves.some(({ from, to }) => from.includes(brokerId) || to.includes(brokerId))
  const late = brokers.find(
    ({ brokerId, state }) => (state === 'down' || state === 'catching up') && isNeeded(brokerId),
  )
  if (late?.state === 'down') return `broker ${late.brokerId} is down`
  const [slowest] = [...moves].sort((one, other) => one.progress - other.progress)
  if (slowest !== undefined && slowest.progress < 1) return `copying ${textOf(slowest)}`
  if (late !== undefined) return `waiting for broker ${late.brokerId} to catch up`
  return slowest === undefined
    ? 'waiting for the next move to start'
    : `waiting for new copies to take over ${slowest.what}`
}
