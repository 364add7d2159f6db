/**
 * The pool of reused buffers: what it keeps, and for how long.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { BlockPool } from '#core/base/bytes/block-pool.js'

const MiB = 1 << 20

describe('the pool of blocks', () => {
  let pool: BlockPool
  let timers: (() => void)[]
  const seen = new Set()

  /** Takes the blocks, releases them, and returns how many were new. */
  function burst(count: number, sizeBytes = MiB): number {
    const blocks = Array.from({ length: count }, () => pool.take(sizeBytes / 2))
    const before = seen.size
    for (const block of blocks) pool.release((seen.add(block), block))
    return seen.size - before
  }

  beforeEach(() => {
    timers = []
    pool = new BlockPool()
    pool.startTimer = (task) => ({ unref: () => timers.push(task) })
  })
  afterEach(() => seen.clear())

  it('keeps what bursts need while they go on, and then only 8 MiB', () => {
    expect(burst(40)).to.equal(40)
    for (let period = 0; period < 3; period++) {
      timers.pop()!()
      expect(burst(40)).to.equal(0)
    }
    while (timers.length > 0) timers.pop()!()
    expect(burst(40)).to.equal(32)
  })

  it('holds at most 72 MiB, and makes room for the sizes that are in use', () => {
    expect([burst(80), burst(80)]).to.deep.equal([80, 8])
    timers.pop()!()
    expect([burst(10, 2 * MiB), burst(10, 2 * MiB)]).to.deep.equal([10, 0])
  })

  it('notices a block that is released twice', () => {
    const block = pool.take(10)
    pool.release(block)
    expect(() => pool.release(block)).to.throw('released twice')
  })
})
