/**
 * Runs of the key index that outlive their records in a power cut.
 * Runs on: the test process, shards inline on a disk in memory.
 */
import { expect } from 'chai'
import { OneTopic } from '../../../bench/support/one-topic.js'

const folder = '/data/topics/one-0'
const runName = (startOffset: number, endOffset: number): string =>
  `${String(startOffset).padStart(20, '0')}-${String(endOffset).padStart(20, '0')}.keys`

/** Five records, each with a run that has reached the disk. */
function indexed(seed: number, flush: string): OneTopic {
  const one = new OneTopic(seed)
  one.start({ flush })
  one.broker.stop()
  one.start({ flush })
  for (let offset = 0; offset < 5; offset++) {
    one.produce()
    one.disk.close(one.disk.open(`${folder}/${runName(offset, offset + 1)}`, 'create'))
  }
  one.disk.syncFolder(folder)
  return one
}

const runsOf = (one: OneTopic): string[] => one.files().filter((name) => name.endsWith('.keys'))

describe('runs of the key index after a power cut', () => {
  it('are gone for good before other records can take the lost offsets', () => {
    let lostCount = 0
    for (let seed = 1; seed <= 10; seed++) {
      const one = indexed(seed, 'os')
      one.cutPower()
      one.start({ flush: 'os' })
      const endOffset = one.bounds()[1]!
      lostCount += 5 - endOffset
      for (let offset = endOffset; offset < 5; offset++) one.produce()
      one.cutPower()
      const kept = Array.from({ length: endOffset }, (_, offset) => runName(offset, offset + 1))
      expect(runsOf(one), `seed ${seed}`).to.deep.equal(kept)
    }
    expect(lostCount).to.be.above(0)
  })

  it('stay if the journal brings their records back', () => {
    const one = indexed(1, 'commit')
    one.cutPower()
    one.start({ flush: 'commit' })
    expect(runsOf(one)).to.have.length(5)
  })
})
