/**
 * The table that compares the brokers of two checkouts.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { againstTable } from '../../../../bench/report/against-table.js'

/** Our figures are `factor` times theirs. Returns the lines for throughput and processor time. */
function linesFor(factor: number, theirs: readonly number[]): string[] {
  const figures = (value: number) => ({ recordsPerSecond: value, brokerSecondsPerMillion: value })
  const rounds = theirs.map((value) => [figures(value * factor), figures(value)])
  return againstTable([{ id: 'produce-100', rounds }], 1, 'old')
    .split('\n')
    .slice(2)
}

describe('the table of two checkouts', () => {
  it('calls more records better, and more processor time worse', () => {
    const [records, cpu] = linesFor(2, [10, 11, 12, 13, 14])
    expect(records).to.include('| 12 (10 to 14) | 24 (20 to 28) | 2.00 (').and.include('| better |')
    expect(cpu).to.include('| worse |')
  })

  it('claims no change within the noise, or from too few rounds', () => {
    expect(linesFor(1.05, [10, 11, 12, 13, 14])[0]).to.include('| same |')
    expect(linesFor(2, [10, 11])[0]).to.include('| too few |')
  })
})
