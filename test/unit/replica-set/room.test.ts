/**
 * Copies that lack room: on the disk, in the journal, or for one large batch.
 * Runs on: the test process, everything inline.
 */
import { expect } from 'chai'
import { errorTable } from '#core/base/errors/error-table.js'
import { batchOf, holds, journalBytes } from './three.js'

describe('a copy without room', () => {
  holds('applies retention by itself when its disk is too full to follow the leader', [], (three) => {
    const full = three.followers[0]!
    const configs = { 'segment.bytes': '65536', 'retention.bytes': '10000000' }
    const { partitionId } = three.createTopic('kept', 1, configs).partitions[0]!
    three.fill(three.leader, partitionId)
    full.disk.free = 0
    three.wait(1100)
    for (const { partitions, run } of three.brokers) {
      const partition = partitions.get(partitionId)!
      partition.configure({ ...partition.config, retentionBytes: 100_000 }, partition.keyRules)
      run!.shards[0]!.shard.applyRetention(run!.nowMs)
    }
    three.wait(500)
    expect(full.disk.exists('/data/topics/kept-0/00000000000000000000.log')).to.equal(false)
    full.crash('power cut', 0)
    full.disk.free = 2 ** 40
    three.becomeWell()
  })

  holds("settles early when an entry doesn't fit into the journal", [], (three) => {
    for (const { run } of three.brokers) {
      Object.assign(run!.shards[0]!.shard.settler['options'], { startBytes: 0.9 * journalBytes })
    }
    for (let count = 0; count < 12; count++)
      expect(three.produce(three.leader, batchOf(count, 60_000)).code).to.equal(0)
  })

  holds('is never sent a batch that only a larger journal holds', [], (three) => {
    const first = three.brokers[0]!
    for (const broker of three.brokers) {
      broker.journalBytes *= 2
      broker.crash('kill', 0)
    }
    three.becomeWell()
    const large = batchOf(0, 80_000)
    const { code } = three.produce(first, large, 4)
    // As before the broker became part of a cluster.
    first.run!.shards[0]!.shard.gate.largestBatchBytes = Number.POSITIVE_INFINITY
    expect(three.produce(first, large, 4).code).to.equal(0)
    three.operator.move(4, { setId: 0 })
    three.wait(1500)
    three.operator.cancelMoves()
    three.brokers[1]!.journalBytes = journalBytes
    three.operator.replaceDisk(three.brokers[1]!)
    three.becomeWell()
    expect(code).to.equal(errorTable.MESSAGE_TOO_LARGE.code)
  })
})
