/**
 * The table that compares the brokers of two checkouts.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { againstTable } from '../../../../bench/report/against-table.js'

/** Our figures are `factor` times theirs. Returns the lines for throughput and processor time. */
function linesFor(factor: number, theirs: readonly number[]): string[] {
  const run = (round: number, subject: string, value: number) => ({
    round,
    row: 'a',
    subject,
    figures: { rate: value, cpu: value },
  })
  const samples = theirs.flatMap((value, round) => [run(round, 'streambus', value * factor), run(round, 'old', value)])
  const figures = { rate: { title: 'records/s', isHigherBetter: true }, cpu: { title: 'CPU' } } as const
  const row = { id: 'a', title: 'a', subjects: [], figures, measure: () => Promise.resolve({}) }
  return againstTable([row], samples, 'old').split('\n').slice(2)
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
