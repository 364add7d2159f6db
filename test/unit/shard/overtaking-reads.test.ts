/**
 * Reads don't wait for the writes that are queued before them, and one front end's writes don't starve another's.
 * Runs on: the test process, shards inline on a disk in memory.
 */
import { expect } from 'chai'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { ProduceRequest, partitionIdAt, RequestType } from '#core/threads/mailbox/shard-frames.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { createRing, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import { ReplyPort } from '#workers/shard/reply-port.js'
import type { FetchAnswer } from '../../../bench/support/inline-shard.js'
import { OneTopic, startMs } from '../../../bench/support/one-topic.js'

describe('behind more writes than a commit takes', () => {
  const builder = new RecordBatchBuilder()
  builder.append(null, new Uint8Array(600_000), startMs)
  const batch = builder.finish()
  let one: OneTopic

  beforeEach(() => {
    one = new OneTopic(1, 1, {}, 8 << 20)
    one.start({ 'segment.bytes': '100000000' })
    one.produce()
  })

  it("another front end's write doesn't wait for all of them", () => {
    const rings = { requests: createRing(2 << 20), replies: createRing(4096), doorbell: createDoorbell() }
    one.broker.shards[0]!.shard.adapter.open(new ReplyPort(rings))
    let answeredCount = 0
    for (let count = 0; count < 12; count++) one.broker.produce(1, batch, () => answeredCount++)
    const requests = new RingProducer(rings.requests)
    const at = requests.claim(RequestType.produce, ProduceRequest.batchAt + batch.length)
    requests.view.setUint32(at + partitionIdAt, 1, true)
    requests.view.setInt32(at + ProduceRequest.acksAt, -1, true)
    requests.view.setUint32(at + ProduceRequest.lengthAt, batch.length, true)
    requests.bytes.set(batch, at + ProduceRequest.batchAt)
    requests.publish()
    const replies = new RingConsumer(rings.replies)
    for (let left = 100; left > 0 && replies.isEmpty(); left--) one.broker.turnAt(one.broker.nowMs + 1)
    expect(answeredCount).to.be.within(1, 5)
  })

  it('a fetch is answered in the first turn, once, and the writes keep their order', () => {
    // Several laps of the request ring.
    for (let round = 0; round < 5; round++) {
      const end = 1 + 7 * round
      const offsets: number[] = []
      const answers: FetchAnswer[] = []
      for (let count = 0; count < 7; count++) one.broker.produce(1, batch, ({ offset }) => offsets.push(offset))
      one.broker.fetch(1, end - 1, (answer) => answers.push(answer))
      one.broker.turnAt(one.broker.nowMs + 1)
      expect(answers.map(({ code, highWatermark }) => [code, highWatermark])).to.deep.equal([[0, end]])
      one.broker.until(() => offsets.length === 7, 'the writes')
      one.turns(50)
      expect([answers.length, offsets]).to.deep.equal([1, Array.from({ length: 7 }, (_, index) => end + index)])
    }
  })
})
