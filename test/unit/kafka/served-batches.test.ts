/**
 * Which batches and aborted transactions a Fetch response holds.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { type Block, BlockPool } from '#core/base/bytes/block-pool.js'
import { assignBatch, forEachBatch } from '#core/storage/log/record-batch.js'
import { anonymousGaps } from '#core/cluster/replica-set/gap-batches.js'
import { encodeMarker } from '#core/storage/transactions/marker.js'
import { abortedIn, dropEmptyBatches } from '#workers/kafka/fetching/served-batches.js'
import { batchOf } from '../../support/kafka-fixture.js'

const makers: Record<string, () => Uint8Array> = {
  r: () => batchOf(['record']),
  e: () => [...anonymousGaps(0, 1)][0]!,
  m: () => encodeMarker({ producerId: 1, epoch: 0, serial: 0, isCommit: false }, 0),
}

/** A letter for each offset: a record, an empty batch, or a marker. */
function blockOf(letters: string): Block {
  const batches = Array.from(letters, (letter, offset) => {
    const batch = Uint8Array.from(makers[letter]!())
    assignBatch(new DataView(batch.buffer), 0, offset, 0)
    return batch
  })
  const bytes = Buffer.concat(batches)
  const block = new BlockPool().take(bytes.length)
  block.bytes.set(bytes, block.start)
  return block
}

describe('the batches of a Fetch response', () => {
  it('have an empty one only at their end', () => {
    const cases = { eereerm: [2, 5, 6], reee: [0, 3], eee: [2], rr: [0, 1] }
    for (const [letters, expected] of Object.entries(cases)) {
      const block = blockOf(letters)
      dropEmptyBatches(block)
      const offsets: number[] = []
      forEachBatch(block.bytes, block.start, block.end, (batch) => batch.crcMatches() && offsets.push(batch.baseOffset))
      expect(offsets, letters).to.deep.equal(expected)
    }
  })

  it('come with their aborted transactions in order, but not with one whose marker is gone', () => {
    const aborted = [
      { producerId: 7, firstOffset: 0, markerOffset: 1 },
      { producerId: 1, firstOffset: 3, markerOffset: 4 },
      { producerId: 2, firstOffset: 2, markerOffset: 8 },
      { producerId: 3, firstOffset: 6, markerOffset: 9 },
    ]
    expect(abortedIn(blockOf('eerrmr'), aborted)).to.deep.equal([
      { producerId: 2, firstOffset: 2 },
      { producerId: 1, firstOffset: 3 },
    ])
  })
})
