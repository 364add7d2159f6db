/**
 * What a shard knows about the keys of a partition's newest records.
 * Runs on: the test process. Touches: nothing.
 */
import { expect } from 'chai'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { errorCodeAt, ProduceIfRequest, RequestType } from '#core/threads/mailbox/shard-frames.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { createRing, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import { ReplyPort } from '#workers/shard/reply-port.js'
import type { Shard } from '#workers/shard/shard.js'
import { WriteConditions } from '#workers/shard/write-conditions.js'
import { batchOf } from '../../support/key-index-fixture.js'
import { OneTopic } from '../../../bench/support/one-topic.js'

/** Both kinds of request have the same layout: acks or holdMs, then 0 or sinceOffset. */
function frontEndOf(shard: Shard, type: number) {
  const rings = { requests: createRing(1 << 16), replies: createRing(1 << 16), doorbell: createDoorbell() }
  const [requests, replies] = [new RingProducer(rings.requests), new RingConsumer(rings.replies)]
  shard.adapter.open(new ReplyPort(rings))
  const send = (first: number, second: number): void => {
    const batch = batchOf([['key', 'value']])
    const at = requests.claim(type, ProduceIfRequest.batchAt + batch.length)
    for (const [index, word] of [0, 1, first, batch.length].entries())
      requests.view.setUint32(at + 4 * index, word, true)
    requests.view.setFloat64(at + ProduceIfRequest.sinceOffsetAt, second, true)
    requests.bytes.set(batch, at + ProduceIfRequest.batchAt)
    requests.publish()
  }
  const answers = (): string[] => {
    const names = []
    for (; replies.next(); replies.release())
      names.push(errorNameOf(replies.view.getInt32(replies.bodyPosition + errorCodeAt, true)))
    return names
  }
  return { send, answers }
}

function watched() {
  const conditions = new WriteConditions()
  const partition = { logEndOffset: 10, servingEpoch: 1 }
  const batch = (key: string, codec = 0) => ({ bytes: batchOf([[key, 'value']], codec), at: 0 })
  const changed = (key: string, sinceOffset: number) => conditions.mayHaveChanged(partition, batch(key), sinceOffset)
  const append = (key: string, codec = 0) => conditions.appended(partition, batch(key, codec), partition.logEndOffset++)
  expect([changed('a', 9), changed('a', 10), changed('a', 11)]).to.deep.equal([true, false, true])
  return { conditions, partition, changed, append }
}

describe('conditions of writes', () => {
  it('tells keys apart, except in compressed batches', () => {
    const { changed, append } = watched()
    append('b')
    expect([changed('a', 10), changed('b', 10), changed('b', 11)]).to.deep.equal([false, true, false])
    append('b', 1)
    expect([changed('a', 11), changed('a', 12)]).to.deep.equal([true, false])
  })

  it("doesn't vouch for records that it hasn't seen", () => {
    const { partition, changed, append } = watched()
    partition.logEndOffset++
    append('b')
    expect(changed('a', 10)).to.equal(true)
  })

  it("doesn't vouch for offsets that another leader may have filled", () => {
    const { partition, changed, append } = watched()
    append('b')
    partition.servingEpoch += 2
    expect(changed('a', 10)).to.equal(true)
  })

  for (const ending of ['the write comes again', 'the time is over']) {
    it(`holds producers, without spinning, until ${ending}`, () => {
      const one = new OneTopic(1)
      one.start({ flush: 'commit' })
      const { shard } = one.broker.shards[0]!
      const producer = frontEndOf(shard, RequestType.produce)
      const keys = frontEndOf(shard, RequestType.produceIf)
      const startMs = shard.commit.steadyMs
      const turn = (afterMs: number): string[][] => {
        shard.turn(Date.now(), startMs + afterMs)
        return [producer.answers(), keys.answers()]
      }
      producer.send(1, 0)
      keys.send(20, 0)
      expect(turn(0)).to.deep.equal([['NONE'], ['KEY_CHANGED']])
      producer.send(1, 0)
      expect(turn(1)).to.deep.equal([[], []])
      expect([shard.adapter.hasRequests, shard.nextDeadlineMs]).to.deep.equal([false, startMs + 20])
      if (ending === 'the time is over') return void expect(turn(20)).to.deep.equal([['NONE'], []])
      keys.send(0, 1)
      expect(shard.adapter.hasRequests).to.equal(true)
      expect(turn(2)).to.deep.equal([[], ['NONE']])
      expect(shard.adapter.hasRequests).to.equal(true)
      expect(turn(3)).to.deep.equal([['NONE'], []])
    })
  }

  it('holds producers for a quarter of the time at most', () => {
    const { conditions, partition } = watched()
    conditions.hold(partition, 60_000, 0)
    expect(conditions.holdEndMs).to.equal(200)
    conditions.release(200)
    conditions.hold(partition, 20, 799)
    expect(conditions.isHolding).to.equal(false)
    conditions.hold(partition, 20, 800)
    expect(conditions.holds(partition)).to.equal(true)
  })
})
