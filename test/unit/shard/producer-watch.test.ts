/**
 * When a shard reads all its partitions to count producers and to measure waits for transactions.
 * Runs on: the test process, a shard inline on a disk in memory.
 */
import { expect } from 'chai'
import { ProducerMonitor } from '#workers/shard/producer-monitor.js'
import { makeBatch } from '../../support/log-fixture.js'
import { OneTopic } from '../../../bench/support/one-topic.js'

function watched() {
  const one = new OneTopic(1)
  one.start({ flush: 'commit' })
  const { shard } = one.broker.shards[0]!
  const watch = new ProducerMonitor(shard)
  const waits: number[] = []
  shard.metrics.transactionWait = (durationMs) => void waits.push(durationMs)
  const produce = (sequence: number) => one.send(makeBatch({ baseOffset: 0, producer: { id: 7, epoch: 0, sequence } }))
  return { one, watch, waits, produce, partition: [...shard.partitions.values()][0]! }
}

describe('the watch over producers', () => {
  it('looks only after a partition with producers has changed', () => {
    const { one, watch, waits, produce } = watched()
    one.produce()
    watch.look(0)
    expect(waits).to.deep.equal([])
    produce(0)
    for (const nowMs of [1000, 2000, 3000]) watch.look(nowMs)
    expect(waits).to.deep.equal([0])
  })

  it('follows an open transaction on an idle shard until it ends', () => {
    const { one, watch, waits, produce, partition } = watched()
    const completion = { agreed: () => undefined, takenBack: () => undefined }
    const commit = (producerId: number): void => {
      partition.endTransaction({ producerId, epoch: 0, serial: 1, isCommit: true }, completion, 0)
      one.turns(2)
    }
    produce(0)
    partition.producers.joinTransaction(7, 0)
    // Another producer's marker makes the partition compute its last stable offset again.
    commit(8)
    for (const nowMs of [0, 1000, 2000]) watch.look(nowMs)
    commit(7)
    for (const nowMs of [3000, 4000]) watch.look(nowMs)
    expect(waits).to.deep.equal([0, 1000, 2000, 0])
  })
})
