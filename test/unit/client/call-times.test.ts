/**
 * The age of the oldest call in progress.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { CallTimes } from '#src/client/processing/call-times.js'

describe('call times', () => {
  it('follow the oldest call that has not ended', () => {
    const times = new CallTimes()
    const calls = [1000, 1000, 3000].map((nowMs) => times.begin(nowMs))
    const longest = calls.map((call) => {
      times.end(call)
      return times.longestMs(5000)
    })
    expect(longest).to.deep.equal([4000, 2000, 0])
  })
})
