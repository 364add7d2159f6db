/**
 * The line that says how far a cluster has come with its moves.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { MoveGoal } from '#src/cli/cluster/move-goal.js'
import { MoveProgress } from '#src/cli/cluster/move-progress.js'
import { clusterWithout } from '../../support/cluster-documents.js'

describe('MoveProgress', () => {
  it('counts the moves that are done, and says what the others wait for', () => {
    const progress = new MoveProgress()
    const textOf = (shares: number[], waitingMoves: number, state = 'up') => {
      const moves = shares.map((share, index) => ({ what: `t-${index}`, from: [1], to: [1, 2], progress: share }))
      // Only the fields that the progress line reads.
      progress.update({ moves, waitingMoves, brokers: [{ brokerId: 2, state }] } as unknown as ClusterDocument)
      return progress.text(2)
    }
    expect(textOf([1, 0.25], 2)).to.equal('0 of 4 moves (0 %), 0.0/s; copying t-1, 25 %')
    expect(textOf([], 2)).to.equal('2 of 4 moves (50 %), 1.0/s; waiting for the next move to start')
    expect(textOf([0.5], 0, 'down')).to.equal('3 of 4 moves (75 %), 1.5/s; broker 2 is down')
    expect(textOf([1], 0)).to.contain('waiting for new copies to take over t-0')
  })

  it('keeps one total for a new broker, and never goes back', () => {
    const progress = new MoveProgress(new MoveGoal([{ brokerId: 2, before: 0, after: 4 }]))
    const cluster = clusterWithout()
    const countOf = (holds: number, share?: number) => {
      const moves = share === undefined ? [] : [{ what: 'set 1', from: [0, 1], to: [0, 2], progress: share }]
      progress.update({ ...cluster, moves, brokers: cluster.brokers.map((broker) => ({ ...broker, holds })) })
      return progress.text(1).split(' partitions')[0]
    }
    const counts = [countOf(2, 0), countOf(2, 0.5), countOf(2), countOf(4, 0), countOf(2, 0), countOf(4, 1)]
    expect(counts).to.deep.equal(['0 of 4', '1 of 4', '2 of 4', '2 of 4', '2 of 4', '3 of 4'])
  })
})
