/**
 * Recovery points: what they may name, and which one counts when two shards name the same partition.
 * Runs on: the test process, shards inline on a disk in memory.
 */
import { expect } from 'chai'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { decodeRecoveryPoints } from '#workers/shared/recovery-point.js'
import { readWhole } from '#workers/shared/segmented-log/replaced-files.js'
import { OneTopic } from '../../../bench/support/one-topic.js'

describe('recovery points', () => {
  it('of two for one partition the further one counts', () => {
    const one = new OneTopic(1, 1)
    const fill = (): void => {
      one.start({ flush: 'commit' })
      for (let count = 0; count < 10; count++) one.produce(30_000)
    }
    const stop = (): void => {
      one.broker.stop()
      one.kill()
    }
    fill()
    stop()
    // Partition 1 moves from shard 0, whose point stays, to shard 1.
    one.shardCount = 2
    fill()
    one.deleteRecords(15)
    stop()
    one.start({ flush: 'commit' })
    expect(one.bounds()).to.deep.equal([15, 20])
  })

  it('name no log start above the records that they cover', () => {
    const one = new OneTopic(1)
    const path = '/data/journals/shard-0.recovery-point'
    const ends = new Set<number>()
    one.start({ flush: 'commit' })
    // The log start follows the end, so it moves while the files of a round are being synced.
    for (let count = 1; count <= 40; count++) {
      one.produce(30_000)
      one.deleteRecords(count)
      if (!one.disk.exists(path)) continue
      for (const point of decodeRecoveryPoints(readWhole(one.disk, path), path, crc32cOf).partitions) {
        expect(point.logStartOffset).to.be.at.most(point.endOffset)
        ends.add(point.endOffset)
      }
    }
    expect(ends.size).to.be.above(3)
  })
})
