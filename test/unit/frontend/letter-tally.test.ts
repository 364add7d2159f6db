/**
 * How a broker counts the pending letters of a partition.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { LetterTally } from '#core/frontend/queues/letter-tally.js'

describe('the tally of dead letters', () => {
  /** Each word is a record: a letter such as `a`, a mark such as `-a`, or a mark that names its letter, `-a@0`. */
  function tallyOf(records: string, room = { left: 100 }) {
    const tally = new LetterTally(room)
    for (const [offset, word] of records.split(' ').entries()) {
      const [, mark, id, covered] = /(-?)(\w)@?(\d*)/.exec(word)!
      const coveredOffset = covered === '' ? undefined : Number(covered)
      tally.add({ id, group: id === 'z' ? 'other' : 'q', isOfQueue: true, isMark: mark === '-', coveredOffset }, offset)
    }
    return tally
  }

  it('leaves out the letters that were sent back, and those of other queues', () => {
    const counts = {
      'a b z': 2,
      'a a': 1,
      'a b -a': 1,
      'a b -a -a': 1,
      'a a -a': 0,
      'a -a a': 1,
      'a a -a@0': 1,
      '-a a': 1,
    }
    for (const [records, count] of Object.entries(counts))
      expect(tallyOf(records).countOf('q'), records).to.equal(count)
  })

  it('forgets the letters that the topic has deleted, and gives its room back', () => {
    const room = { left: 100 }
    const tally = tallyOf('a b c a', room)
    tally.trim(2)
    expect([tally.countOf('q'), room.left]).to.eql([2, 98])
    tally.close()
    expect(room.left).to.equal(100)
  })

  it('goes on counting when it has no room, also for a queue that comes later', () => {
    const room = { left: 2 }
    const tally = tallyOf('a b c d e z -a', room)
    expect([tally.countOf('q'), tally.countOf('other'), room.left]).to.eql([4, 1, -1])
    expect(tallyOf('a b c d -a -b -c -d', { left: 2 }).countOf('q')).to.equal(0)
  })
})
