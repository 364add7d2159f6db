/**
 * Retention and compaction of records whose timestamps are negative, with the real shard on a disk in memory.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { errorTable } from '#core/base/errors/error-table.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { CompactingTopic, minuteMs } from '../../support/compacting-topic.js'

const minutes = (count: number): string => String(count * minuteMs)
const retained = { 'cleanup.policy': 'delete', 'retention.ms': minutes(60), 'segment.ms': minutes(600) }

function send(topic: CompactingTopic, timestamp: number, key = 'key'): number {
  const builder = new RecordBatchBuilder()
  builder.append(Buffer.from(key), Buffer.from('value'), timestamp)
  return topic.send(builder.finish().slice()).code
}

/** Returns the log start. */
function retainAfter(topic: CompactingTopic, minutes: number): number {
  topic.age(minutes)
  for (let checks = 0; checks < 3; checks++) {
    topic.broker.shards[0]!.shard.applyRetention(topic.broker.nowMs)
    topic.turns(80)
  }
  return topic.bounds()[0]
}

function restart(topic: CompactingTopic): void {
  topic.broker.stop()
  topic.restart()
}

const offsetsOf = (topic: CompactingTopic): number[] => topic.read(topic.bounds()[0]).map(({ offset }) => offset)

describe('records without a usable timestamp', () => {
  for (const [timestamp, flush] of [
    [-1, 'commit'],
    [-86_400_000, 'os'],
  ] as const) {
    it(`expire retention.ms after they were written, across a restart (${timestamp}, flush ${flush})`, () => {
      const topic = new CompactingTopic(1, { ...retained, flush })
      send(topic, timestamp)
      expect(retainAfter(topic, 0)).to.equal(0)
      expect(retainAfter(topic, 59)).to.equal(0)
      restart(topic)
      expect(retainAfter(topic, 2)).to.equal(1)
    })
  }

  it('do not expire with the older records around them', () => {
    const topic = new CompactingTopic(1, retained)
    for (const timestamp of [1000, -1, 1000, -1, 1000]) send(topic, timestamp)
    expect(retainAfter(topic, 0)).to.equal(0)
    restart(topic)
    expect(retainAfter(topic, 59)).to.equal(0)
    expect(retainAfter(topic, 2)).to.equal(5)
  })

  it('begin a new segment after segment.ms, however often the broker restarts', () => {
    const topic = new CompactingTopic(1, { ...retained, 'segment.ms': minutes(25) })
    for (let round = 0; round < 5; round++) {
      send(topic, -1)
      retainAfter(topic, 0)
      topic.age(10)
      restart(topic)
    }
    expect(topic.filesLike(/\.log$/)).to.have.length(2)
  })

  it('wait for the minimum lag of compaction, and keep their age when it rewrites them', () => {
    const configs = { 'cleanup.policy': 'compact,delete', 'min.compaction.lag.ms': minutes(30) }
    const topic = new CompactingTopic(1, { ...configs, 'retention.ms': minutes(60) })
    for (const key of ['a', 'b', 'a']) send(topic, -1, key)
    for (const age of [0, 29]) {
      topic.age(age)
      topic.compact()
    }
    expect(offsetsOf(topic)).to.deep.equal([0, 1, 2])
    topic.age(2)
    topic.compact()
    expect(offsetsOf(topic)).to.deep.equal([1, 2])
    restart(topic)
    expect(retainAfter(topic, 28)).to.equal(0)
    expect(retainAfter(topic, 2)).to.equal(3)
  })

  it("don't take the age of an old record that compaction leaves at the start of their segment", () => {
    const topic = new CompactingTopic(1, { 'cleanup.policy': 'compact,delete', 'retention.ms': minutes(60) })
    send(topic, -1, 'a')
    send(topic, 1000, 'old')
    send(topic, -1, 'a')
    for (const age of [0, 10]) {
      topic.age(age)
      topic.compact()
    }
    expect(offsetsOf(topic)).to.deep.equal([1, 2])
    restart(topic)
    expect([retainAfter(topic, 48), retainAfter(topic, 3)]).to.deep.equal([0, 3])
  })

  it('are compacted when the maximum lag is over, and no sooner', () => {
    const topic = new CompactingTopic(1, { 'segment.ms': minutes(600), 'max.compaction.lag.ms': minutes(30) })
    for (const key of ['a', 'a']) send(topic, -1, key)
    const counts = [0, 29, 2].map((age) => {
      topic.age(age)
      topic.compact()
      return offsetsOf(topic).length
    })
    expect(counts).to.deep.equal([2, 2, 1])
  })

  it('get the same time from the broker after a power cut, with LogAppendTime', () => {
    const topic = new CompactingTopic(1, { ...retained, 'message.timestamp.type': 'LogAppendTime' })
    const sentMs = topic.broker.nowMs
    send(topic, -1)
    topic.age(59)
    topic.cutPower()
    topic.restart()
    const { log } = topic.broker.shards[0]!.shard.partitions.get(topic.partitionId)!
    expect(log.oldestTimestamp).to.be.within(sentMs, sentMs + 1000)
  })

  it('get the time of their arrival with LogAppendTime, even if the turn began earlier', () => {
    const topic = new CompactingTopic(1, { ...retained, 'message.timestamp.type': 'LogAppendTime' })
    const { shard } = topic.broker.shards[0]!
    const arrivalMs = topic.broker.nowMs + 5000
    shard.commit.clock = { timeMs: () => arrivalMs }
    send(topic, -1)
    topic.broker.stop()
    topic.restart()
    expect(topic.broker.shards[0]!.shard.partitions.get(topic.partitionId)!.log.oldestTimestamp).to.equal(arrivalMs)
  })

  it('pass message.timestamp.before.max.ms only with -1', () => {
    const topic = new CompactingTopic(1, { 'message.timestamp.before.max.ms': minutes(1) })
    expect([send(topic, -1), send(topic, -2)]).to.deep.equal([0, errorTable.INVALID_TIMESTAMP.code])
    expect(send(new CompactingTopic(1), -Number.MAX_SAFE_INTEGER)).to.equal(0)
  })
})
