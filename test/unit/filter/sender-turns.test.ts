/**
 * How many filters of one principal work at a time.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { PrincipalScheduler } from '#workers/filter/principal-scheduler.js'

/** Counts the looks, up to 1,000, that pass before one needs a turn. */
function looksWithoutTurn(lookMs: number, pauseMs: number): number {
  const turns = new PrincipalScheduler()
  let count = 0
  for (let nowMs = 1000; count < 1000 && !turns.needsTurn(nowMs); nowMs += lookMs + pauseMs) {
    turns.tookWithoutTurn(lookMs, nowMs + lookMs)
    count++
  }
  return count
}

describe("a principal's filters", () => {
  it('work a few at a time, and pass over those that have ended meanwhile', () => {
    const turns = new PrincipalScheduler(2)
    const begun: number[] = []
    for (let id = 0; id < 6; id++) {
      turns.ask(() => {
        begun.push(id)
        return id !== 3
      })
    }
    expect(begun).to.deep.equal([0, 1])
    turns.end()
    expect(begun).to.deep.equal([0, 1, 2])
    turns.end()
    expect(begun).to.deep.equal([0, 1, 2, 3, 4])
    turns.end()
    expect(begun).to.deep.equal([0, 1, 2, 3, 4, 5])
  })

  it('look at what arrives without a turn, until they took much time', () => {
    const turns = new PrincipalScheduler()
    expect(turns.needsTurn(1000)).to.equal(false)
    turns.tookWithoutTurn(15, 1015)
    expect(turns.needsTurn(1015)).to.equal(false)
    turns.tookWithoutTurn(50, 1065)
    expect(turns.needsTurn(1065)).to.equal(true)
    expect(turns.needsTurn(1109)).to.equal(true)
    expect(turns.needsTurn(1110)).to.equal(false)
  })

  it('need a turn once short looks in a row add up to more than 20 ms', () => {
    expect(looksWithoutTurn(2, 0)).to.equal(11)
    expect(looksWithoutTurn(15, 0)).to.equal(2)
  })

  it('need no turn while they leave half of the time to others', () => {
    expect(looksWithoutTurn(2, 2)).to.equal(1000)
  })
})
