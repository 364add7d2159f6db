/**
 * A partition remembers what a producer has sent, also when those records are deleted and the broker crashes.
 * Runs on: the test process, a shard inline on a disk in memory.
 */
import { expect } from 'chai'
import { makeBatch } from '../../support/log-fixture.js'
import { OneTopic, startMs } from '../../../bench/support/one-topic.js'

const configs = { flush: 'commit' }

function batchOf(sequence: number): Uint8Array {
  return makeBatch({ baseOffset: 0, timestamp: startMs, producer: { id: 5, epoch: 0, sequence } })
}

/** One batch of the producer, then others. Recovery begins their segments, and writes no snapshots for them. */
function afterRecovery(seed: number): OneTopic {
  const one = new OneTopic(seed, 1, {}, 4 << 20)
  one.start(configs)
  one.send(batchOf(0))
  for (let count = 0; count < 3; count++) one.produce(40_000)
  one.kill()
  one.start(configs)
  expect(one.files().filter((name) => name.endsWith('.snapshot'))).to.deep.equal([])
  return one
}

const segmentsOf = (one: OneTopic): string[] => one.files().filter((name) => name.endsWith('.log'))

describe('a producer whose records were deleted', () => {
  for (const crash of ['kill', 'cutPower'] as const) {
    it(`goes on where it was, and stores nothing twice (${crash} at any moment)`, () => {
      for (const turns of [0, 1, 2, 4, 6, 8, 10, 12, 15, 18, 22, 26, 30, 200]) {
        const one = afterRecovery(turns + 1)
        one.deleteRecords(4)
        one.turns(turns)
        if (turns === 200) expect(segmentsOf(one)).to.have.lengthOf(1)
        one[crash]()
        one.start(configs)
        one.cutPower()
        one.start(configs)
        expect(one.send(batchOf(0)), `after ${turns} turns`).to.deep.equal({ code: 0, offset: 0 })
        expect(one.send(batchOf(1))).to.deep.equal({ code: 0, offset: 4 })
      }
    })
  }
})

describe('segments that wait for a snapshot of their producers', () => {
  function killedBeforeTheyGo(): OneTopic {
    const one = afterRecovery(1)
    one.fault = (_operation, path) => (path.includes('.snapshot') ? 'EIO' : undefined)
    one.deleteRecords(4)
    one.turns(200)
    one.kill()
    expect(segmentsOf(one)).to.have.lengthOf(3)
    return one
  }

  it("don't pile up while the log start keeps moving", () => {
    const one = new OneTopic(1)
    one.start(configs)
    const batch = makeBatch({ baseOffset: 0, timestamp: startMs, valueBytes: 40_000 })
    for (let count = 0; count < 200; count++) {
      if (one.broker.waitingBytes < 100_000) {
        one.broker.produce(1, batch, () => undefined)
        one.broker.deleteRecords(1, -1, () => undefined)
      }
      one.broker.turnAt(startMs + count)
    }
    expect(segmentsOf(one).length).to.be.below(20)
    expect(one.bounds()[1]).to.be.above(60)
  })

  it("don't stop a start when they can't be read", () => {
    const one = killedBeforeTheyGo()
    one.fault = (operation, path) => (operation === 'read' && path.endsWith('002.log') ? 'EIO' : undefined)
    one.start(configs)
    expect(one.send(batchOf(1))).to.deep.equal({ code: 0, offset: 4 })
  })

  it('make room for it on a full disk', () => {
    const one = killedBeforeTheyGo()
    one.fault = (operation) => (operation === 'write' && segmentsOf(one).length === 3 ? 'ENOSPC' : undefined)
    one.start(configs)
    expect(one.send(batchOf(1))).to.deep.equal({ code: 0, offset: 4 })
  })
})
