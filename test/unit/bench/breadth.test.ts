/**
 * The order of the rows of `breadth`, and what its seed decides.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { gapsTable } from '../../../bench/breadth/gaps.js'
import { drawMix } from '../../../bench/breadth/mixes.js'
import { Random } from '../../../bench/support/random.js'

describe('the benchmark breadth', () => {
  it('lists failed rows first, and then the larger gap of time and rate', () => {
    const run = (row: string, subject: string, brokerSecondsPerMillion: number, recordsPerSecond: number) => ({
      round: 1,
      row,
      subject,
      figures: { brokerSecondsPerMillion, recordsPerSecond },
    })
    const rows = ['good', 'costly', 'slow', 'broken'].map((id) => ({ id, title: id, subjects: ['streambus', 'kafka'] }))
    const samples = [
      ...rows.map(({ id }) => run(id, 'kafka', 2, 1200)),
      run('good', 'streambus', 1, 2400),
      run('costly', 'streambus', 4, 1200),
      run('slow', 'streambus', 1, 400),
      { round: 1, row: 'broken', subject: 'streambus', failed: 'no' },
    ]
    const lines = gapsTable(rows, samples).trim().split('\n').slice(2)
    const gaps = lines.map((line) =>
      line
        .split('|')
        .slice(2, 4)
        .map((cell) => cell.trim())
        .join(' '),
    )
    expect(gaps).to.deep.equal(['broken 1 runs failed', 'slow 3', 'costly 2', 'good 0.5'])
  })

  it('draws the same mix from the same seed, and others from other seeds', () => {
    const mixOf = (seed: number) => drawMix({ recordsPerTransaction: 1 }, 500, new Random(seed))
    expect(mixOf(1)).to.deep.equal(mixOf(1)).and.not.to.deep.equal(mixOf(2))
  })
})
