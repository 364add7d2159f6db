/**
 * The size of a partition: its records count wherever they are.
 * Runs on: the test process, a shard inline on a disk in memory.
 */
import { expect } from 'chai'
import { makeBatch } from '../../support/log-fixture.js'
import { OneTopic } from '../../../bench/support/one-topic.js'

describe('the size of a partition', () => {
  it('counts records in the journal and in segments, each once', () => {
    const one = new OneTopic(1)
    one.start({ flush: 'commit' })
    const partition = [...one.broker.shards[0]!.shard.partitions.values()][0]!
    const batch = makeBatch({ baseOffset: 0, count: 10 })
    one.send(batch)
    expect([partition.sizeBytes, partition.log.sizeBytes]).to.deep.equal([batch.length, 0])
    for (let count = 2; partition.log.sizeBytes === 0; count++) {
      one.send(batch)
      expect(partition.sizeBytes).to.equal(count * batch.length)
    }
  })
})
