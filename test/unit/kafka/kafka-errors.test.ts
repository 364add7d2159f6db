/**
 * What a Kafka client receives for each row of the error table.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { errorNameOf, errorRows } from '#core/base/errors/error-table.js'
import { kafkaCodeOf } from '#workers/kafka/kafka-errors.js'

describe('errors for Kafka clients', () => {
  const rows = Object.entries(errorRows)

  for (const area of ['produce', 'fetch', 'group', 'admin'] as const) {
    it(`are Kafka's own, never a success, and retriable if ours is: ${area}`, () => {
      for (const [name, { code, retriable }] of rows) {
        const sent = kafkaCodeOf(code, area)
        expect(sent, name).to.be.within(-1, 133)
        expect(sent === 0, name).to.equal(code === 0)
        expect(sent, name).not.to.equal(errorRows.THROTTLING_QUOTA_EXCEEDED.code)
        if (retriable) expect(errorRows[errorNameOf(sent)].retriable, name).to.equal(true)
      }
    })
  }

  it('in a fetch are only those that the Java consumer accepts', () => {
    for (const [name, { code }] of rows)
      expect(kafkaCodeOf(code, 'fetch'), name).to.be.oneOf([-1, 0, 1, 2, 3, 6, 29, 56])
  })

  it('call a full disk a storage error', () => {
    expect(kafkaCodeOf(errorRows.DISK_RESERVE_REACHED.code, 'produce')).to.equal(56)
  })
})
