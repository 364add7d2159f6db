/**
 * What the archivist does when the metadata refuses to move a tiered start.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { moveStarts } from '#workers/archive/topic-starts.js'

async function logOf(errorName) {
  const lines = []
  const host = {
    image: () => ({ topics: [{ name: 'clicks', partitions: [{ partition: 0, partitionId: 7 }] }] }),
    change: () => Promise.reject(new StreamBusError(errorName, 'the cause')),
    log: (level, line) => lines.push(`${level}: ${line}`),
  }
  await moveStarts(host, new Map([[7, { start: 50 }]]))
  return lines.join()
}

describe("a tiered start that can't be moved", () => {
  it('is logged, unless the cause passes by itself or the topic is gone', async () => {
    expect(await logOf('INVALID_REQUEST')).to.match(/^warn: .*clicks.*the cause/)
    expect([await logOf('NOT_CONTROLLER'), await logOf('UNKNOWN_TOPIC_ID')]).to.deep.equal(['', ''])
  })
})
