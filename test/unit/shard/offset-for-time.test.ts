/**
 * A shard's searches by time, on a disk in memory.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { largestTime } from '#core/storage/log/time-in-batch.js'
import { offsetForTime } from '#workers/shard/offset-for-time.js'
import { OneTopic } from '../../../bench/support/one-topic.js'

describe('a search by time', () => {
  it('finds no record that was deleted before it reached a segment', () => {
    const topic = new OneTopic(1)
    topic.start({})
    for (let count = 0; count < 5; count++) topic.produce()
    topic.deleteRecords(5)
    const partition = topic.broker.shards[0]!.shard.partitions.get(topic.partitionId)!
    partition.settle(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY)
    expect(partition.log.logStartOffset, 'the log still has some').to.be.below(partition.log.endOffset)
    expect([0, largestTime].map((time) => offsetForTime(partition, time).offset)).to.deep.equal([-1, -1])
  })
})
