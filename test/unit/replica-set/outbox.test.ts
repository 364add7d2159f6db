/**
 * When a leader's appends leave, and how long its next entry collects changes.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { Leadership } from '#core/cluster/replica-set/leadership.js'
import { Outbox } from '#core/cluster/replica-set/outbox.js'
import { readRaftMessage } from '#core/cluster/replica-set/raft-message.js'

/** Copy 1 leads. Each message is noted as `previous entry > its entries`. */
function leader(voters = [1, 2, 3], others = voters.slice(1)) {
  const sent: Record<number, string[]> = Object.fromEntries(others.map((id) => [id, []]))
  const outbox = new Outbox(10, (to, bytes) => {
    const { index, entries } = readRaftMessage(bytes)!
    sent[to].push(`${index} > ${entries.map((entry) => entry.index)}`)
  })
  const turn = (nowMs: number, overdueMs = Infinity) => outbox.sendDue(voters, overdueMs, nowMs)
  const append = (index: number, { nowMs = index, term = 2, kibibytes = 0 } = {}) => {
    const entry = [16, term, 24, index, 34, 8 + kibibytes, ...new Uint8Array(8 + kibibytes)]
    const bytes = Uint8Array.from([8, 3, 32, term, 40, term, 48, index - 1, 58, entry.length, ...entry])
    outbox.proposed(nowMs)
    for (const to of others) outbox.add(to, bytes, readRaftMessage(bytes)!, nowMs)
    turn(nowMs)
  }
  const busy = (count: number) => Array.from({ length: count }, (_, at) => append(at + 1))
  return { sent, outbox, turn, append, busy }
}

describe("a leader's outbox", () => {
  it('sends each entry to one follower at once, and to the other within 10 ms', () => {
    const { sent, busy } = leader()
    busy(12)
    expect(sent[2]).to.have.length(12)
    expect(sent[3]).to.deep.equal(['0 > 1', '1 > 2,3,4,5,6,7,8,9,10'])
  })

  it('holds back no entries that are rare or large', () => {
    const { sent, append } = leader()
    append(1)
    append(2, { nowMs: 6 })
    append(3, { nowMs: 7, kibibytes: 64 })
    expect(sent[3]).to.deep.equal(['0 > 1', '1 > 2', '2 > 3'])
  })

  it('sends the rest when the load ends', () => {
    const { sent, busy, outbox, turn } = leader()
    busy(3)
    expect(outbox.dueMs).to.equal(7)
    turn(7)
    expect([sent[3], outbox.dueMs]).to.deep.equal([['0 > 1', '1 > 2,3'], Infinity])
  })

  it('changes its quick follower when that one lags', () => {
    const { sent, busy, outbox, turn, append } = leader()
    busy(3)
    outbox.written(2, 1)
    turn(3.5, 3.5)
    expect(sent[3].at(-1)).to.equal('1 > 2,3')
    outbox.written(3, 3)
    outbox.written(2, 3)
    append(4)
    expect([sent[2].at(-1), sent[3].at(-1)]).to.deep.equal(['2 > 3', '3 > 4'])
  })

  it('has two quick followers among five voters, and no learner is one', () => {
    const { sent, busy } = leader([1, 3, 4, 5, 6], [2, 3, 4, 5, 6])
    busy(3)
    expect(Object.values(sent).map(({ length }) => length)).to.deep.equal([1, 3, 3, 1, 1])
  })

  it('joins no appends across a term or a gap', () => {
    const { sent, busy, append, turn } = leader()
    busy(2)
    append(3, { term: 3 })
    append(5, { term: 3 })
    turn(20)
    expect(sent[3]).to.deep.equal(['0 > 1', '1 > 2', '2 > 3', '4 > 5'])
  })
})

describe("a leader's next entry", () => {
  for (const [delayMs, waitMs] of [
    [0, 2],
    [2, 0],
    [20, 0],
  ]) {
    it(`collects for at most ${waitMs} ms with ${delayMs} ms between brokers`, () => {
      const leadership = new Leadership(2, { entryBytes: 1e6, bodyBytes: 1e6, unagreedBytes: 1e6, lagMs: 10 })
      for (let index = 1; index < 20; index++) {
        leadership.propose(index, 100 * index)
        leadership.applied(index, 100 * index + delayMs + 1)
      }
      expect(leadership.collectsUntilMs).to.equal(0)
      leadership.propose(20, 2000)
      expect(Math.max(0, leadership.collectsUntilMs - 2000)).to.equal(waitMs)
      leadership.body.placement(1)
      expect([leadership.capacityFor(2e6, 2000), leadership.collectsUntilMs]).to.deep.equal(['soon', 0])
    })
  }
})
