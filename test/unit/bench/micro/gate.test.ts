/**
 * The gate of micro-benchmarks: what it calls slower.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { findCommit } from '../../../../bench/micro/earlier-version.js'
import { compare, measureForGate, verdictOf } from '../../../../bench/micro/gate-judge.js'
import { timeCase } from '../../../../bench/micro/time-case.js'
import type { Timer } from '../../../../bench/micro/timer.js'

describe('the gate of micro-benchmarks', () => {
  it('calls slower or faster what is beyond its tolerance', () => {
    expect([1.19, 1.21, 0.8].map((ratio) => verdictOf(ratio, 20))).to.deep.equal(['same', 'slower', 'faster'])
  })

  it('tells slower code from a machine that becomes slower', async () => {
    let slowness = 1
    const timerOf = (costs: Record<string, number>): Timer => ({
      names: Object.keys(costs),
      seconds: (name) => Promise.resolve(costs[name]! * (slowness *= 1.05)),
      close: () => undefined,
    })
    const found = await compare(timerOf({ a: 1, b: 1 }), timerOf({ a: 1, b: 1.5 }), ['a', 'b'], 7)
    expect(slowness).to.be.above(5)
    expect(found.map(({ ratio }) => verdictOf(ratio, 20))).to.deep.equal(['same', 'slower'])
  })

  it('measures what seems slower once more, and calls it slower only if it is so again', async () => {
    const measured: (readonly string[])[] = []
    const answers: Record<string, number>[] = [
      { steady: 1, once: 2, twice: 2 },
      { once: 1.1, twice: 3 },
    ]
    const found = await measureForGate(['steady', 'once', 'twice'], 20, (names) => {
      measured.push(names)
      const ratios = answers.shift()!
      return Promise.resolve(names.map((name) => ({ name, ratio: ratios[name]!, rate: 1 })))
    })
    expect(measured).to.deep.equal([
      ['steady', 'once', 'twice'],
      ['once', 'twice'],
    ])
    expect(found.map(({ ratio }) => ratio)).to.deep.equal([1, 1.1, 2])
  })

  it('finds no commit for a version that never existed', () => {
    for (const version of ['0.0.99', 'no-such-branch', '--all']) expect(findCommit(version)).to.equal(undefined)
  })

  it('times by processor time', async () => {
    const run = () => Array.from({ length: 200_000 }, (_, index) => String(index)).sort()
    expect((await timeCase({ name: 'sort', count: 1, run }, 1)).processorSeconds).to.be.greaterThan(0)
  })

  it("runs a case once for each of benny's samples", async () => {
    let runCount = 0
    const { samples } = await timeCase({ name: 'count', count: 1, run: () => runCount++ }, 3)
    expect([samples.length, runCount]).to.deep.equal([3, 3])
  })

  it('fails with a case that fails', async () => {
    const run = () => Promise.reject(new Error('broken'))
    const error = await timeCase({ name: 'fail', count: 1, run }, 1).catch((thrown: Error) => thrown)
    expect(error).to.have.property('message', 'broken')
  })
})
