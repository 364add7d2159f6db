/**
 * The free space that a batch needs if it goes beyond its journal's lap.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { errorTable } from '#core/base/errors/error-table.js'
import { WriteGate } from '#workers/shard/write-gate.js'

describe('a large batch', () => {
  it('needs more free space than an ordinary one', () => {
    const reserve = { isReached: false, bytes: 10_000, freeBytes: 15_000 }
    const gate = new WriteGate(reserve as never, undefined as never)
    gate.beyondLapsBytes = 8000
    const partition = { ring: { isDurable: true, lapBytes: 4000, largestEntryBytes: 5000 } }
    const codes = () => [1000, 4000].map((sizeBytes) => gate.refusalOfEntry(partition as never, sizeBytes))
    expect(codes()).to.deep.equal([0, errorTable.DISK_RESERVE_REACHED.code])
    reserve.freeBytes = 18_000
    expect(codes()).to.deep.equal([0, 0])
  })
})
