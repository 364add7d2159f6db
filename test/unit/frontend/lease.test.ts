/**
 * A lease keeps its blocks until it ends, but never one of the read thread's.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { Lease } from '#core/base/bytes/lease.js'

describe('a lease', () => {
  it('gives its memory to others only after its end', () => {
    const [first, second] = [new Lease(), new Lease()]
    const { buffer } = first.take(5000)
    expect(second.take(5000).buffer).not.to.equal(buffer)
    first.end()
    expect(second.take(5000).buffer).to.equal(buffer)
  })

  it('copies a block of the read thread, and returns it at once', () => {
    const home = []
    const block = { bytes: Uint8Array.of(1, 2, 3, 4), start: 1, end: 3, home }
    const kept = new Lease().keep(block)
    block.bytes.fill(0)
    expect([[...kept], home]).to.deep.equal([[2, 3], [block]])
  })
})
