/**
 * The index of aborted transactions: its files, and what a read takes from it.
 * Runs on: the test process, a disk in memory.
 */
import { expect } from 'chai'
import { abortedWindow } from '#core/storage/transactions/aborted.js'
import { AbortedIndex } from '#workers/shared/segmented-log/aborted-index.js'
import { MemoryDisk } from '../../../bench/support/memory-disk.js'
import { Random } from '../../../bench/support/random.js'

const perFile = 32_768
const count = 2 * perFile + 10
const entryOf = (number: number) => ({
  producerId: number,
  firstOffset: 2 * number,
  markerOffset: 2 * number + 1,
  stableOffset: 2 * number + 2,
})

describe('the index of aborted transactions', () => {
  it('is read across files, and trimmed and truncated by whole ones', () => {
    const disk = new MemoryDisk({ random: new Random(1) })
    disk.makeFolder('/log')
    const reopened = () => new AbortedIndex(disk, '/log').find(disk.list('/log'))
    const numbersFrom = (offset: number, known = count) =>
      Array.from(reopened().from(offset, known), ({ producerId }) => producerId)
    const index = reopened()
    for (let number = 0; number < count; number++) index.write(number, entryOf(number))
    expect(numbersFrom(2 * perFile - 1, perFile + 2)).to.deep.equal([perFile - 1, perFile, perFile + 1])
    expect(numbersFrom(2 * count)).to.deep.equal([])

    index.trim(2 * perFile - 1, count)
    expect(disk.list('/log'), 'its last marker is still in the log').to.have.lengthOf(3)
    index.trim(2 * perFile, count)
    expect(numbersFrom(0)[0]).to.equal(perFile)
    index.truncate(2 * perFile)
    expect(disk.list('/log')).to.have.lengthOf(1)
    index.trim(4 * count, 2 * perFile)
    expect(numbersFrom(0, 2 * perFile), 'the newest file stays').to.have.lengthOf(perFile)
  })

  it('gives a read the long transaction that was aborted after a later, short one', () => {
    const short = { producerId: 1, firstOffset: 5, markerOffset: 6, stableOffset: 0 }
    const long = { producerId: 2, firstOffset: 0, markerOffset: 7, stableOffset: 8 }
    expect(abortedWindow([short, long], 3, 10)).to.deep.equal({ aborted: [long], endOffset: 3 })
  })
})
