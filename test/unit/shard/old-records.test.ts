/**
 * Retention counts from the write, whatever a record's timestamp says. The real shard runs on a disk in memory.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { CompactingTopic, minuteMs } from '../../support/compacting-topic.js'

const dayMinutes = 24 * 60

function sendOld(topic: CompactingTopic, key = 'key'): void {
  const builder = new RecordBatchBuilder()
  builder.append(Buffer.from(key), Buffer.from('value'), 1000)
  expect(topic.send(builder.finish().slice()).code).to.equal(0)
}

/** Returns the log start. */
function retainAfter(topic: CompactingTopic, days: number): number {
  topic.age(days * dayMinutes)
  for (let checks = 0; checks < 3; checks++) {
    topic.broker.shards[0]!.shard.applyRetention(topic.broker.nowMs)
    topic.turns(80)
  }
  return topic.bounds()[0]
}

const topicWith = (policy: string) =>
  new CompactingTopic(1, { 'cleanup.policy': policy, 'segment.ms': `${7 * dayMinutes * minuteMs}` })

describe('records with old timestamps', () => {
  it('stay for retention.ms after they were written, across a restart', () => {
    const topic = topicWith('delete')
    sendOld(topic)
    expect([retainAfter(topic, 0), retainAfter(topic, 6.9)]).to.deep.equal([0, 0])
    topic.broker.stop()
    topic.restart()
    expect(retainAfter(topic, 0.2)).to.equal(1)
  })

  it('keep that age when compaction rewrites them', () => {
    const topic = new CompactingTopic(1, { 'cleanup.policy': 'compact,delete' })
    for (const key of ['a', 'b', 'a']) sendOld(topic, key)
    retainAfter(topic, 0)
    topic.age(3 * dayMinutes)
    topic.compact()
    expect(topic.read().map(({ offset }) => offset)).to.deep.equal([1, 2])
    expect([retainAfter(topic, 3.9), retainAfter(topic, 0.2)]).to.deep.equal([0, 3])
  })

  it('expire although more of them keep coming', () => {
    const topic = topicWith('delete')
    for (let day = 0; day < 20; day++) {
      sendOld(topic)
      retainAfter(topic, 0)
      topic.age(dayMinutes)
    }
    expect(retainAfter(topic, 0)).to.equal(14)
  })
})
