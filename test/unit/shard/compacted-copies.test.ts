/**
 * What one copy of a compacted partition gives to the others, and what it needs from them before it drops tombstones.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { brokerOfCopy } from '#core/cluster/placement/cluster-image.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import { readChanges } from '#core/cluster/replica-set/entry-body.js'
import { PullResponder } from '#workers/shard/sets/pull-responder.js'
import type { SetContext } from '#workers/shard/sets/set-context.js'
import { TombstoneLimits } from '#workers/shard/sets/tombstone-limits.js'
import { CompactingTopic } from '../../support/compacting-topic.js'
import { recordsIn } from '../../support/keyed-history.js'

describe('a copy of a compacted partition', () => {
  const partitionId = 1
  let topic: CompactingTopic
  const shard = () => topic.broker.shards[0]!.shard
  const partition = () => shard().partitions.get(partitionId)!

  before(() => {
    topic = new CompactingTopic(1, { 'delete.retention.ms': '0' })
    topic.writeSegments(4, 5, 1)
    topic.write(['a', 'b', 'c'].map((key) => [key, null]))
    topic.age(2)
    topic.compact()
  })

  it('continues another copy without a hole, even from the middle of an empty batch', () => {
    const answers = new PullResponder(1e6, 1e6, (message) => expect.fail(message))
    for (const { offset: highWatermark } of topic.history.all) {
      const { body } = answers.answer([{ partitionId, logStartOffset: 0, highWatermark }], partition, 1)!
      const batches: RecordBatchView[] = []
      readChanges(body, { append: (_, bytes) => batches.push(new RecordBatchView(bytes)), logStart: () => undefined })
      const starts = [...batches.map(({ baseOffset }) => baseOffset), topic.history.all.length]
      expect(starts).to.deep.equal([highWatermark, ...batches.map(({ lastOffset }) => lastOffset + 1)])
      const missing = topic.history.live.filter(({ offset }) => offset >= highWatermark)
      expect(batches.flatMap(({ bytes }) => recordsIn(bytes))).to.deep.equal(missing)
    }
  })

  it('keeps tombstones until all others have reported under its own placement, and while it moves', () => {
    const members = [1, 2, 3].map((raftId) => ({ raftId, storageId: `disk ${raftId}` }))
    const cluster = { placementVersion: 7, sets: [{ members }] }
    const row: { setId: number; move?: object } = { setId: 0 }
    const image = { cluster, partitionById: () => ({ partition: row }) }
    const holder = { brokerId: brokerOfCopy(1), storageId: 'disk 1' }
    // It uses no more of its context than this.
    const limits = new TombstoneLimits({ image, holder, shard: shard() } as unknown as SetContext)
    const report = (from: number, placementVersion: number, offset: number): number => {
      limits.receive(0, from, { kind: 'expired', placementVersion, offsets: [{ partitionId, offset }] })
      return limits.expiredElsewhere(partition())
    }
    expect([report(2, 7, 50), report(3, 8, 40), report(3, 6, 40), report(3, 7, 40)]).to.deep.equal([0, 0, 0, 40])
    cluster.placementVersion = 8
    expect([report(3, 8, 60), report(2, 8, 50)]).to.deep.equal([0, 50])
    row.move = {}
    expect(report(2, 8, 50)).to.equal(0)
  })
})
