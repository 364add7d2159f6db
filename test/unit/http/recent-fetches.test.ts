/**
 * The batches that are kept between pages.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { threadBlocks } from '#core/base/bytes/block-pool.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { RecentFetches } from '#core/frontend/http/records/recent-fetches.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'

describe('recent fetches', () => {
  const builder = new RecordBatchBuilder()
  for (let count = 0; count < 10; count++) builder.append(null, Buffer.alloc(100_000), 1)
  const batch = builder.finish()
  let nowMs: number
  let timers: (() => void)[]
  let recent: RecentFetches

  function add(partitionId: number, offset = 0) {
    const block = threadBlocks.take(batch.length)
    block.bytes.set(batch, block.start)
    return { block, fetched: recent.add(partitionId, offset, block) }
  }

  beforeEach(() => {
    nowMs = 0
    timers = []
    recent = new RecentFetches({ nowMs: () => nowMs, after: (_, task) => timers.push(task) })
  })

  it('finds only the offsets that were fetched', () => {
    add(1, 3)
    expect([2, 3, 9, 10].map((offset) => recent.find(1, offset) !== undefined)).to.eql([false, true, true, false])
    expect(recent.find(2, 3)).to.equal(undefined)
  })

  it('keeps a bounded amount, and frees no block that is being read', () => {
    const all = Array.from({ length: 40 }, (_, partitionId) => add(partitionId))
    for (const { fetched } of all.slice(1)) recent.release(fetched)
    const keptCount = Math.floor(fixedLimits.httpKeptBatchBytes / batch.length)
    const found = all.map((_, partitionId) => recent.find(partitionId, 0) !== undefined)
    expect(found).to.eql(all.map((_, index) => index >= 40 - keptCount))
    expect([all[0].fetched.userCount, all[0].block.isFree, all[1].fetched.userCount]).to.eql([1, false, 0])
  })

  it('forgets them within a second, however often they are used', () => {
    recent.release(add(1).fetched)
    nowMs = 400
    recent.release(add(2).fetched)
    const left = [500, 1000].map((timeMs) => {
      nowMs = timeMs
      timers.shift()!()
      return [1, 2].filter((partitionId) => recent.find(partitionId, 0) !== undefined)
    })
    expect([left, timers]).to.eql([[[2], []], []])
  })
})
