/**
 * One copy of a partition: alone, as a leader and as a follower.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { ProducerState } from '#core/storage/log/producer-state.js'
import { type Completion, Completions } from '#core/storage/replica/completions.js'
import { type BatchSummary, Replica } from '#core/storage/replica/replica.js'

function empty(): Replica {
  return new Replica({ logStartOffset: 0, endOffset: 0, leaderEpoch: 0, producers: new ProducerState() })
}

function batch(baseSequence: number, producerEpoch = 0): BatchSummary {
  return { producerId: 7, producerEpoch, baseSequence, recordCount: 1, maxTimestamp: 0 }
}

function offsetsOf({ logStartOffset, nextLogStartOffset, highWatermark, logEndOffset }: Replica): number[] {
  return [logStartOffset, nextLogStartOffset, highWatermark, logEndOffset]
}

describe('a replica', () => {
  it('that is the only copy shows records and a new log start only when they are written', () => {
    const replica = empty()
    replica.append(batch(0))
    expect(offsetsOf(replica)).to.deep.equal([0, 0, 0, 1])
    expect(replica.agreeWithItself()).to.equal(false)
    replica.moveLogStart(1)
    expect(offsetsOf(replica)).to.deep.equal([0, 1, 1, 1])
    expect(replica.agreeWithItself()).to.equal(true)
    expect(offsetsOf(replica)).to.deep.equal([1, 1, 1, 1])
  })

  it('that leads recognises repeated batches on both sides of the high watermark', () => {
    const replica = empty()
    replica.agree(batch(0), 0)
    replica.lead(1)
    replica.append(batch(1))
    replica.append(batch(2))
    replica.agree(batch(1), 1)
    const kinds = [0, 1, 2, 3, 4].map((sequence) => replica.check(batch(sequence)).kind)
    expect(kinds).to.deep.equal(['duplicate', 'duplicate', 'duplicate', 'append', 'error'])
  })

  it('takes back offsets, log start, sequences and producer epochs, however far it was ahead', () => {
    const replica = empty()
    replica.agree(batch(0), 0)
    replica.lead(1)
    for (let sequence = 1; sequence < 9; sequence++) replica.append(batch(sequence))
    replica.append(batch(0, 1))
    replica.moveLogStart(1)
    replica.takeBack()
    expect(offsetsOf(replica)).to.deep.equal([0, 0, 1, 1])
    expect([0, 1].map((sequence) => replica.check(batch(sequence)).kind)).to.deep.equal(['duplicate', 'append'])
  })

  it('keeps no second copy of a producer whose batches are all agreed', () => {
    const replica = empty()
    replica.lead(1)
    replica.append(batch(0))
    replica.agree(batch(0), 0)
    replica.producers.clear()
    expect(replica.check(batch(0)).kind).to.equal('append')
  })

  it('skips what it has already, and refuses a gap', () => {
    const replica = empty()
    expect([0, 1, 0].map((offset) => replica.agree(batch(offset), offset))).to.deep.equal([true, true, false])
    expect([2, 1].map((offset) => replica.agreeLogStart(offset))).to.deep.equal([true, false])
    expect(offsetsOf(replica)).to.deep.equal([2, 2, 2, 2])
    expect(() => replica.agree(batch(3), 3)).to.throw('does not follow')
  })
})

describe('those who wait for a write', () => {
  it('learn once that it is written, and later that it is agreed', () => {
    const calls: string[] = []
    const note = (what: string) => (ticket: number) => void calls.push(`${ticket} ${what}`)
    const completion: Completion = { written: note('written'), agreed: note('agreed'), takenBack: note('taken back') }
    const completions = new Completions()
    completions.push(completion, 1, empty(), 0)
    completions.written()
    completions.written()
    completions.push(completion, 2, empty(), 0)
    completions.complete()
    completions.takeBack(1)
    expect(calls).to.deep.equal(['1 written', '1 agreed', '2 written', '2 agreed'])
  })
})
