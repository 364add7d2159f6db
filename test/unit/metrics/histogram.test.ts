/**
 * Percentiles of a broker's histograms.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { countsBetween, percentileMs } from '#core/threads/metrics/histogram.js'

describe('the histogram that a broker answered', () => {
  const histogram = { bounds: [0.001, 0.002, 0.004], counts: [50, 40, 9, 1], sum: 0.1 }

  it('gives percentiles within the bucket that they fall in', () => {
    expect(percentileMs(histogram, 25)).to.equal(0.5)
    expect(percentileMs(histogram, 50)).to.equal(1)
    expect(percentileMs(histogram, 70)).to.equal(1.5)
    expect(percentileMs(histogram, 99)).to.equal(4)
  })

  it('gives the last bound for what lies above it, and NaN without counts', () => {
    expect(percentileMs(histogram, 100)).to.equal(4)
    expect(percentileMs({ bounds: [1], counts: [0, 0], sum: 0 }, 99)).to.be.NaN
  })

  it('gives what came between two answers', () => {
    const later = { ...histogram, counts: [50, 40, 9, 3] }
    expect(countsBetween(histogram, later).counts).to.deep.equal([0, 0, 0, 2])
  })
})
