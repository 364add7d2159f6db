/**
 * What transactions may make grow in a partition, and among the offsets of groups.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { SharedBudget } from '#core/coordinators/common/shared-budget.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { PendingOffsets } from '#core/coordinators/group/pending-offsets.js'
import { ProducerState } from '#core/storage/log/producer-state.js'
import { refusalOfTransaction } from '#workers/shard/transactions.js'
import { PendingRecords } from '#core/coordinators/group/pending-records.js'

describe('transactions in one place', () => {
  it('are limited while an open one keeps aborted ones ahead of readers', () => {
    const producers = new ProducerState()
    const replica = { producers, newestStateOf: () => producers }
    const refusalOf = (producerId: number, serial: number) =>
      refusalOfTransaction(replica as never, { producerId, producerEpoch: 0, serial } as never)
    let offset = 0
    const begin = (producerId: number): void => {
      producers.append(producerId, 0, offset, 1, offset, 0)
      producers.joinTransaction(producerId, offset++)
    }
    begin(1)
    for (let serial = 1; serial < fixedLimits.transactionsPerPartition; serial++) {
      begin(2)
      producers.endTransaction({ producerId: 2, epoch: 0, serial, isCommit: false }, offset++)
    }
    expect([refusalOf(1, 1), refusalOf(3, 1), refusalOf(3, -1)]).to.deep.equal([
      0,
      errorTable.CONCURRENT_TRANSACTIONS.code,
      0,
    ])
    producers.endTransaction({ producerId: 1, epoch: 0, serial: 1, isCommit: true }, offset++)
    expect(refusalOf(3, 1)).to.equal(0)
  })

  it('may have only so many bytes of offsets pending', () => {
    const pending = new PendingOffsets(new PendingRecords(), new SharedBudget(1 << 30))
    const add = (partition: number) => () => {
      const offsets = [
        {
          group: 'shop',
          topicId: '1'.repeat(32),
          partition,
          offset: 1,
          leaderEpoch: -1,
          metadata: 'x'.repeat(200),
          replacedOffset: -1,
        },
      ]
      pending.add({ producerId: 1, serial: 1 }, offsets, 'ann', { nowMs: 0, maxBytes: 1500 })
    }
    add(0)()
    add(0)()
    expect(add(1)).to.throw('commit fewer partitions')
    expect(pending.partitionsOf('shop')).to.have.lengthOf(1)
  })
})
