/**
 * What the status says of a broker that has returned with an empty disk.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { wholeClusterLines } from '#src/cli/cluster/cluster-lines.js'
import { coloursFor } from '#src/terminal/colours.js'
import { clusterOf } from '../../../bench/support/model-cluster.js'

describe('the status of a broker with an emptied disk', () => {
  it('has one lag, that of the new copy', () => {
    const model = clusterOf(3)
    model.create('orders', 1, 3)
    model.run(1)
    const copies = [
      { brokerId: 0, state: 'in sync', behindRecords: 0, behindMs: 0 },
      { brokerId: 1, state: 'in sync', behindRecords: 0, behindMs: 0 },
      { brokerId: 2, state: 'lost', behindRecords: 70, behindMs: 9000 },
      { brokerId: 2, state: 'joining', behindRecords: 500, behindMs: 2000 },
    ] as const
    const sets = [{ setId: 0, leader: 0, term: 1, partitions: 1, copies }]
    const text = wholeClusterLines({ ...model.document, sets }, 0, coloursFor({ isTTY: false }, {})).join('\n')
    expect(text).to.match(/ broker 2 lost; broker 2 joining, 500 records \(2\.0 s\) behind$/m)
  })
})
