/**
 * The segments of a topic with delays: when they roll, and what thinning removes from them.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { gzipSync } from 'node:zlib'
import { errorTable } from '#core/base/errors/error-table.js'
import { type BatchOptions, RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { timeOfUnread } from '#workers/shard/counts/time-of-unread.js'
import { PowerCut } from '../../../bench/support/memory-disk.js'
import { CompactingTopic, minuteMs } from '../../support/compacting-topic.js'

const configs = { 'cleanup.policy': 'delete', 'delay.max.ms': `${1000 * minuteMs}`, 'retention.ms': `${10 * minuteMs}` }
const gzip: BatchOptions = { codec: 1, compress: (_, bytes, start, end) => gzipSync(bytes.subarray(start, end)) }

class DelayTopic extends CompactingTopic {
  constructor(seed = 1, more: Record<string, string> = {}) {
    super(seed, { ...configs, ...more })
  }

  get partition() {
    return this.broker.shards[0]!.shard.partitions.get(this.partitionId)!
  }

  /** Each job has the same key, and its delay in minutes as its value. Null stands for no timestamp. */
  add(minutes: readonly (number | null)[], options?: BatchOptions): number {
    const builder = new RecordBatchBuilder()
    for (const delay of minutes) {
      const timeMs = delay === null ? -1 : this.broker.nowMs + delay * minuteMs
      builder.append(Buffer.from('key'), Buffer.from(`${delay}`), timeMs)
    }
    return this.send(builder.finish(options).slice()).code
  }

  /** Checks retention and thinning once a minute. */
  pass(minutes: number, afterStep?: () => void): void {
    for (let left = minutes; left > 0; left--) {
      this.age(1)
      this.broker.shards[0]!.shard.applyRetention(this.broker.nowMs)
      this.compact(afterStep)
    }
  }

  jobs(): string[] {
    const [start, end] = this.bounds()
    return start === end ? [] : this.read(start).map(({ offset, value }) => `${offset}:${value}`)
  }
}

describe('a topic with delays', () => {
  it('takes timestamps up to delay.max.ms ahead, and rolls segments by the clock', () => {
    const topic = new DelayTopic()
    for (const minutes of [0, 10, 100, 1000]) expect(topic.add([minutes])).to.equal(0)
    expect(topic.add([1001])).to.equal(errorTable.INVALID_TIMESTAMP.code)
    const settle = () => topic.partition.settle(Infinity, Infinity, Infinity, topic.broker.nowMs)
    settle()
    expect(topic.partition.log.segmentCount).to.equal(1)
    topic.age(2)
    topic.add([0])
    settle()
    expect(topic.partition.log.segmentCount).to.equal(2)
  })

  it("doesn't take a due time for the age of a consumer's lag", () => {
    const topic = new DelayTopic()
    const { nowMs } = topic.broker
    for (const minutes of [0, 10]) topic.add([minutes])
    expect([0, 1].map((offset) => timeOfUnread(topic.partition, offset, topic.broker.nowMs).timeMs)).to.deep.equal([
      nowMs,
      -1,
    ])
  })

  it('keeps each job for retention.ms after it is due, and no others because of it', () => {
    const topic = new DelayTopic()
    topic.add([0, 60, 0], gzip)
    topic.add([0, 0])
    topic.add([null, null])
    topic.pass(3)
    topic.add([15, -100, 0])
    topic.pass(6)
    expect(topic.jobs()).to.have.length(10)
    topic.pass(10)
    expect(topic.jobs()).to.deep.equal(['1:60', '7:15'])
    topic.restart()
    topic.pass(25)
    expect(topic.jobs()).to.deep.equal(['1:60'])
    topic.pass(25)
    expect(topic.jobs()).to.deep.equal(['1:60'])
    topic.pass(4)
    expect(topic.bounds()).to.deep.equal([10, 10])
    expect(topic.warnings).to.deep.equal([])
  })

  it('merges the segments that it has emptied, and still knows a repeated batch', () => {
    const topic = new DelayTopic()
    const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
    topic.add([500])
    topic.add([0, 0], producer)
    for (let count = 0; count < 20; count++) {
      topic.add([0])
      topic.pass(2)
    }
    topic.pass(12)
    expect(topic.partition.log.segmentCount).to.be.at.most(3)
    topic.restart()
    expect(topic.add([0, 0], producer)).to.equal(0)
    expect(topic.jobs()).to.deep.equal(['0:500'])
  })

  it('is not thinned without retention, without a trusted clock, or if retention deletes the segments soon', () => {
    const forEver = new DelayTopic(1, { 'retention.ms': '-1' })
    const short = new DelayTopic()
    forEver.add([0, 500])
    short.add([0, 3])
    for (const topic of [forEver, short]) topic.pass(12)
    const untrusted = new DelayTopic()
    untrusted.add([0, 500])
    untrusted.pass(3)
    untrusted.age(20)
    untrusted.compactor.check(Number.NEGATIVE_INFINITY)
    expect(untrusted.compactor.isIdle).to.equal(true)
    for (const topic of [forEver, short, untrusted]) expect(topic.jobs()).to.have.length(2)
  })

  it('loses no waiting job in a power cut at any moment of a pass', () => {
    for (let cutAt = 1, wasCut = true; wasCut; cutAt += 2) {
      const topic = new DelayTopic(cutAt)
      for (const minutes of [100, 0, 200]) {
        topic.add([0, minutes])
        topic.pass(2)
      }
      topic.age(10)
      let count = 0
      topic.fault = (operation) => (operation !== 'read' && ++count === cutAt ? 'power cut' : undefined)
      try {
        topic.compact()
      } catch (error) {
        if (!(error instanceof PowerCut)) throw error
      }
      wasCut = count >= cutAt
      topic.fault = () => undefined
      topic.cutPower()
      topic.restart()
      topic.compact()
      expect(topic.jobs(), `cut at operation ${cutAt}`).to.deep.equal(['1:100', '5:200'])
    }
  })
})
