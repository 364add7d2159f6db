/**
 * Events that are found in samples.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { partOf } from '#core/frontend/figures/history.js'
import { ProblemDetector } from '#core/frontend/figures/problem-detector.js'

const sampleAt = (minute: number, rest = {}) => ({
  ...partOf(minute * 60_000, 20_000, 0, 0),
  commitP50Ms: 0.7,
  ...rest,
})

describe('ProblemDetector', () => {
  it('tell a slow synced write once in five minutes', () => {
    const detector = new ProblemDetector()
    const texts = [200, 200, 90, 200].map((slowestMs, index) =>
      detector.find(sampleAt(index * 2), slowestMs, undefined).map(({ text }) => text),
    )
    expect(texts).to.deep.equal([
      ['Synced writes took up to 200 ms (usual: 0.7 ms)'],
      [],
      [],
      ['Synced writes took up to 200 ms (usual: 0.7 ms)'],
    ])
    // A slow disk is not slower than usual.
    expect(new ProblemDetector().find(sampleAt(0, { commitP50Ms: 30 }), 200, undefined)).to.deep.equal([])
  })

  it('tell refused writes, and why most of them were', () => {
    const texts = [
      new Map(),
      new Map([['A', 3]]),
      new Map([
        ['A', 3],
        ['B', 9],
      ]),
    ].map((reasons) => new ProblemDetector().find(sampleAt(0, { refused: 1200 }), 0, undefined, reasons)[0]!.text)
    expect(texts).to.deep.equal([
      '1,200 writes were refused',
      '1,200 writes were refused with A',
      '1,200 writes were refused, most with B',
    ])
  })

  it('say nothing of starts and stops, which are events of their own', () => {
    const detector = new ProblemDetector()
    const problems = ['STARTING', undefined, 'SHUTTING_DOWN'] as const
    for (const [index, name] of problems.entries()) {
      const problem = name === undefined ? undefined : new StreamBusError(name, 'so it is')
      expect(detector.find(sampleAt(index), 0, problem)).to.deep.equal([])
    }
  })

  it('tell when the broker takes no writes, why, and when it does again', () => {
    const detector = new ProblemDetector()
    const full = new StreamBusError('DISK_RESERVE_REACHED', '2 MiB are free')
    const texts = [undefined, full, full, undefined, undefined].map((problem, index) =>
      detector.find(sampleAt(index), 0, problem).map(({ kind, text }) => `${kind}: ${text}`),
    )
    expect(texts).to.deep.equal([
      [],
      ['bad: The broker takes no writes: 2 MiB are free'],
      [],
      ['good: The broker is ready again'],
      [],
    ])
  })
})
