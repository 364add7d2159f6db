/**
 * Appending to a partition without a socket or a frame in a ring, as coordinators and followers will.
 * Runs on: the test process, a shard inline on a disk in memory.
 */
import { expect } from 'chai'
import { errorTable } from '#core/base/errors/error-table.js'
import type { Completion } from '#core/storage/replica/completions.js'
import type { Replica } from '#core/storage/replica/replica.js'
import { IncomingBatch } from '#workers/shard/incoming-batch.js'
import { Origin, type Partition } from '#workers/shard/partition.js'
import { makeBatch } from '../../support/log-fixture.js'
import { OneTopic } from '../../../bench/support/one-topic.js'

/** Notes what happens, in order. */
class Notes implements Completion {
  readonly lines: string[] = []

  written(requestId: number, _replica: Replica, offset: number): void {
    this.lines.push(`${requestId} written at ${offset}`)
  }

  agreed(requestId: number, _replica: Replica, offset: number): void {
    this.lines.push(`${requestId} agreed at ${offset}`)
  }

  takenBack(requestId: number, _replica: Replica, code: number): void {
    this.lines.push(`${requestId} taken back with ${code}`)
  }
}

function started(): { one: OneTopic; partition: Partition; notes: Notes } {
  const one = new OneTopic(1)
  one.start({ flush: 'commit' })
  return { one, partition: one.broker.shards[0]!.shard.partitions.get(1)!, notes: new Notes() }
}

function incoming(batch: Uint8Array): IncomingBatch {
  return new IncomingBatch().set(batch, new DataView(batch.buffer, batch.byteOffset), 0, batch.length)
}

const plain = makeBatch({ baseOffset: 0, count: 3 })

describe('an append without a request', () => {
  it('completes when the journal write has returned, and not before', () => {
    const { one, partition, notes } = started()
    expect(partition.append(incoming(plain), Origin.coordinator, notes, 7)).to.equal(0)
    expect(partition.append(incoming(plain), Origin.coordinator, notes, 8)).to.equal(0)
    expect([notes.lines, partition.isAgreed(3), partition.isAgreed(0)]).to.deep.equal([[], false, true])
    one.turns(10)
    expect(notes.lines).to.deep.equal(['7 written at 0', '7 agreed at 0', '8 written at 3', '8 agreed at 3'])
    expect([partition.isAgreed(6), partition.isAgreed(7)]).to.deep.equal([true, false])
    expect(one.bounds()).to.deep.equal([0, 6])
  })

  it('is taken back when the write fails', () => {
    const { one, partition, notes } = started()
    partition.append(incoming(plain), Origin.coordinator, notes, 7)
    one.fault = (operation) => (operation === 'durable write' ? 'EIO' : undefined)
    one.turns(10)
    const { code } = errorTable.KAFKA_STORAGE_ERROR
    expect([notes.lines, partition.isAgreed(3)]).to.deep.equal([[`7 taken back with ${code}`], false])
    expect(partition.append(incoming(plain), Origin.coordinator, notes, 8)).to.equal(code)
  })

  it('checks sequences of clients only', () => {
    const { partition, notes } = started()
    const late = makeBatch({ baseOffset: 0, producer: { id: 5, epoch: 0, sequence: 9 } })
    expect(partition.append(incoming(late), Origin.client, notes, 1)).to.not.equal(0)
    expect(partition.append(incoming(late), Origin.replication, notes, 2)).to.equal(0)
  })

  it('keeps the offsets of a leader, which follow those that are there', () => {
    const { one, partition, notes } = started()
    for (const baseOffset of [0, 3]) {
      const batch = makeBatch({ baseOffset, count: 3 })
      expect(partition.append(incoming(batch), Origin.replication, notes, baseOffset)).to.equal(0)
    }
    const gap = makeBatch({ baseOffset: 7, count: 3 })
    expect(() => partition.append(incoming(gap), Origin.replication, notes, 7)).to.throw('does not follow')
    one.turns(10)
    expect(notes.lines).to.include('3 agreed at 3')
  })
})
