/**
 * What a partition remembers about the tombstones that it no longer has.
 * Runs on: the test process.
 */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { anonymousGaps } from '#core/cluster/replica-set/gap-batches.js'
import { IncomingBatch } from '#workers/shard/incoming-batch.js'
import { Origin } from '#workers/shard/partition.js'
import { decodeCheckpoint, encodeCheckpoint } from '#workers/shared/segmented-log/compaction-checkpoint.js'
import { checkpointName } from '#workers/shared/segmented-log/log-compaction.js'
import { replaceNow } from '#workers/shared/segmented-log/replaced-files.js'
import { CompactingTopic, minuteMs } from '../../support/compacting-topic.js'

describe('the offset below which tombstones may be gone', () => {
  let topic: CompactingTopic
  const partition = () => topic.broker.shards[0]!.shard.partitions.get(topic.partitionId)!
  const removedOffset = () => partition().log.compaction.checkpoint.removedOffset
  const compactAfter = (minutes: number): void => {
    topic.age(minutes)
    topic.compact()
  }

  beforeEach(() => {
    topic = new CompactingTopic(1, { 'delete.retention.ms': `${10 * minuteMs}` })
    for (const value of ['old', 'new']) topic.write([['a', value]])
  })

  it('moves only when tombstones go, and outlasts a restart', () => {
    compactAfter(2)
    compactAfter(20)
    topic.write([['a', null]])
    compactAfter(2)
    expect([topic.read().length, removedOffset()]).to.deep.equal([1, 0])
    compactAfter(20)
    topic.restart()
    expect([topic.read().length, removedOffset()]).to.deep.equal([0, 3])
  })

  it('covers the whole log if the checkpoint is damaged', () => {
    compactAfter(2)
    replaceNow(topic.disk, `${partition().log.folder}/${checkpointName}`, new Uint8Array(60))
    topic.restart()
    expect(removedOffset()).to.equal(2)
  })

  it('covers a gap that was copied from another broker', () => {
    const [gap] = anonymousGaps(2, 50)
    const batch = new IncomingBatch().set(gap!, new DataView(gap!.buffer), 0, gap!.length)
    expect(partition().append(batch, Origin.replication, undefined, 0)).to.equal(0)
    compactAfter(0)
    topic.restart()
    expect(removedOffset()).to.equal(50)
  })

  it('is read from stored checkpoints, and is the last milestone in those of 0.26', () => {
    const [old, current] = readFileSync('test/vectors/compaction-checkpoints.hex', 'utf8').trim().split('\n')
    const milestones = [
      { offset: 300, timeMs: 1_795_000_000_000 },
      { offset: 900, timeMs: 1_795_086_400_000 },
    ]
    const fields = { cleanOffset: 1000, wantedOffset: 1200, uniqueOffset: 900, tombstoneOffset: 450, milestones }
    expect(decodeCheckpoint(Buffer.from(old!, 'hex'))).to.deep.equal({ ...fields, removedOffset: 900 })
    expect(decodeCheckpoint(Buffer.from(current!, 'hex'))).to.deep.equal({ ...fields, removedOffset: 300 })
    expect(Buffer.from(encodeCheckpoint({ ...fields, removedOffset: 300 })).toString('hex')).to.equal(current)
  })
})
