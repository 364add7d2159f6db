/**
 * Where batches lie in the journal: the circle grows and shrinks while its beginning moves.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { ExtentIndex } from '#workers/shard/extent-index.js'
import { ExtentSweep } from '#workers/shard/extent-sweep.js'
import { Random } from '../../../bench/support/random.js'

const slotsOf = (index: ExtentIndex): number => index['lengths'].length

describe('ExtentIndex', () => {
  it('keeps every extent when it grows in the middle of its circle', () => {
    const index = new ExtentIndex()
    const push = (number: number): void => index.push(number * 10, 10, number * 100, number + 1, number * 1000, 0)
    for (let number = 0; number < 12; number++) push(number)
    index.settledCount = 7
    index.trimBelow(700)
    expect([index.count, index.settledCount]).to.deep.equal([5, 0])
    for (let number = 12; number < 300; number++) push(number)
    expect(index.count).to.equal(293)
    for (let at = 0; at < index.count; at++) {
      const number = at + 7
      expect([
        index.baseOffsetAt(at),
        index.endOffsetAt(at),
        index.positionAt(at),
        index.lengthAt(at),
        index.maxTimestampAt(at),
      ]).to.deep.equal([number * 10, number * 10 + 10, number * 100, number + 1, number * 1000])
      expect(index.find(number * 10 + 9)).to.equal(at)
    }
    // Extent N has N + 8 bytes.
    expect(index.bytesBetween(0, 0)).to.equal(8)
    expect(index.bytesBetween(3, 5)).to.equal(11 + 12 + 13)
    expect([index.find(69), index.find(3000)]).to.deep.equal([-1, -1])
  })

  it('keeps every extent above the floor when it shrinks, wherever its circle begins', () => {
    const random = new Random(1)
    const index = new ExtentIndex()
    let [floor, end, shrinks] = [0, 0, 0]
    for (let round = 0; round < 300; round++) {
      for (let left = random.below(1000); left > 0; left--, end++) index.push(end, 1, end, end % 7, 2 * end, floor)
      index.settledCount = index.count
      floor = Math.max(floor, end - random.below(200))
      const slots = slotsOf(index)
      index.shrink(floor)
      if (slotsOf(index) < slots) shrinks++
      expect(slotsOf(index)).to.be.at.most(Math.max(64, 8 * (end - floor)))
      const kept = Array.from({ length: end - floor }, (_, at) => floor + at)
      const seen = kept.map((offset) => {
        const at = index.find(offset)
        return [index.endOffsetAt(at), index.positionAt(at), index.lengthAt(at), index.maxTimestampAt(at)].join()
      })
      expect(seen).to.deep.equal(kept.map((offset) => [offset + 1, offset, offset % 7, 2 * offset].join()))
      if (kept.length === 0) continue
      expect(index.bytesBetween(index.find(floor), index.count - 1)).to.equal(
        kept.reduce((sum, at) => sum + (at % 7), 0),
      )
    }
    expect(shrinks).to.be.above(50)
  })
})

describe('ExtentSweep', () => {
  it("holds memory for about a journal's batches while partitions have bursts in turn", () => {
    const journal = { floorPosition: 0, bytes: new Uint8Array(4096) }
    const partitions = new Map<number, { extents: ExtentIndex; ring: typeof journal }>()
    const sweep = new ExtentSweep({ journal, volatileRing: { floorPosition: 0 }, partitions } as never)
    for (let id = 0; id < 20; id++) {
      const extents = new ExtentIndex()
      partitions.set(id, { extents, ring: journal })
      for (let at = 0; at < 4096; at++) extents.push(at, 1, 4096 * id + at, 1, 0, journal.floorPosition)
      extents.settledCount = extents.count
      journal.floorPosition = 4096 * id
      sweep.look()
    }
    const slots = Array.from(partitions.values(), ({ extents }) => slotsOf(extents))
    expect(slots).to.deep.equal([...Array.from({ length: 19 }, () => 64), 4096])
  })
})
