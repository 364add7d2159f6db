/**
 * The sending end of a shard's rings: order when requests have to wait, room for every answer, the budget.
 * Runs on: the test process; the test is the shard.
 */
import { expect } from 'chai'
import { ProduceReply, partitionIdAt, requestIdAt, RequestType } from '#core/threads/mailbox/shard-frames.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { createRing, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import type { ProducedBatch, ProduceOwner } from '#core/frontend/shards/produce-target.js'
import { ShardProxy } from '#core/frontend/shards/shard-proxy.js'
import { Random, seedOfRun } from '../../../bench/support/random.js'

const nowMs = (): number => performance.now()
const replay = 'npx mocha build/test/unit/frontend/shard-proxy.test.js'

class Shard {
  readonly memory = { requests: createRing(64 * 1024), replies: createRing(16 * 1024), doorbell: createDoorbell() }
  readonly seen: number[] = []
  private readonly requests = new RingConsumer(this.memory.requests)
  private readonly replies = new RingProducer(this.memory.replies)
  private unanswered: number[] = []

  /** Takes up to `count` requests. */
  take(count: number): void {
    for (; count > 0 && this.requests.next(); count--) {
      const { view, bodyPosition: at } = this.requests
      this.seen.push(view.getUint32(at + partitionIdAt, true))
      const id = view.getUint32(at + requestIdAt, true)
      if (this.requests.type === RequestType.produce && id !== 0xffff_ffff) this.unanswered.push(id)
      this.requests.release()
    }
  }

  /** Room for answers is promised: a full ring is the failure that this test looks for. */
  answer(count: number): void {
    for (const id of this.unanswered.splice(0, count)) {
      const at = this.replies.claim(1, ProduceReply.sizeBytes)
      expect(at, 'room for an answer').to.be.at.least(0)
      this.replies.view.setUint32(at + requestIdAt, id, true)
      this.replies.view.setInt32(at + 4, 0, true)
      this.replies.publish()
    }
  }

  get unansweredCount(): number {
    return this.unanswered.length
  }
}

function batchFor(partitionId: number, bytes: Uint8Array, token = 0, acks = -1): ProducedBatch {
  return { token, partitionId, acks, bytes, start: 0, length: bytes.length, startedMs: 0 }
}

describe('ShardProxy', () => {
  it('keeps order and finds room for every answer, whatever waits where', () => {
    const seed = seedOfRun()
    const random = new Random(seed)
    try {
      for (let round = 0; round < 30; round++) oneRun(random)
    } catch (error) {
      throw new Error(`seed ${seed}; replay: STREAMBUS_SEED=${seed} ${replay}`, { cause: error })
    }
  })

  function oneRun(random: Random): void {
    const shard = new Shard()
    const budget = { usedBytes: 0, maxBytes: 256 * 1024 }
    const proxy = new ShardProxy({ ...shard.memory, nowMs, budget })
    const sent: number[] = []
    const answered: number[] = []
    const expected: number[] = []
    const pace = random.pick([0.02, 0.1, 0.4])
    const owner: ProduceOwner = { produced: ({ token }) => void answered.push(token) }
    for (let step = 0; step < 4000; step++) {
      const acks = random.chance(0.2) ? 0 : -1
      const bytes = new Uint8Array(random.below(random.chance(0.1) ? 20_000 : 60))
      if (random.chance(0.6) && proxy.produce(owner, batchFor(step, bytes, step, acks)) === 0) {
        sent.push(step)
        if (acks !== 0) expected.push(step)
      }
      // Long stretches in which somebody does nothing: all rings run full.
      if (random.chance(pace)) shard.take(random.below(100))
      if (random.chance(pace)) shard.answer(random.below(400))
      if (random.chance(pace / 4)) proxy.drain(Number.POSITIVE_INFINITY)
      if (random.chance(0.3)) proxy.pumpWaiting()
      expect(budget.usedBytes).to.be.at.most(budget.maxBytes)
    }
    while (proxy.hasWaiting || shard.seen.length < sent.length || answered.length < expected.length) {
      shard.take(1000)
      shard.answer(1000)
      proxy.drain(Number.POSITIVE_INFINITY)
      proxy.pumpWaiting()
    }
    expect(shard.seen).to.deep.equal(sent)
    expect(answered).to.deep.equal(expected)
    expect(budget.usedBytes).to.equal(0)
    expect(shard.unansweredCount).to.equal(0)
  }

  it('refuses beyond the budget with THROTTLING_QUOTA_EXCEEDED, and never what is its own', () => {
    const shard = new Shard()
    const proxy = new ShardProxy({ ...shard.memory, nowMs, budget: { usedBytes: 0, maxBytes: 0 } })
    const owner: ProduceOwner = { produced: () => undefined }
    const batch = new Uint8Array(8000)
    let code = 0
    for (let count = 0; code === 0 && count < 100; count++) code = proxy.produce(owner, batchFor(0, batch))
    expect(code).to.equal(89)
    const handler = { onReply: () => undefined }
    expect(proxy.request(RequestType.fetch, 0, 8000, 100, handler, false, () => undefined)).to.equal(-1)
    expect(proxy.request(RequestType.fetch, 0, 8000, 100, handler, true, () => undefined)).to.be.at.least(0)
  })

  it('lets a fetch pass requests that wait, but no read of its account that waits', () => {
    const shard = new Shard()
    const proxy = new ShardProxy({ ...shard.memory, nowMs, budget: { usedBytes: 0, maxBytes: 1 << 20 } })
    const owner: ProduceOwner = { produced: () => undefined }
    const ask = (type: number, partitionId: number, bodyBytes = 16) =>
      proxy.request(type, partitionId, bodyBytes, 100, { onReply: () => undefined }, false, () => undefined)
    for (let count = 0; count < 5; count++) proxy.produce(owner, batchFor(1, new Uint8Array(20_000)))
    ask(RequestType.fetch, 2)
    ask(RequestType.listOffsets, 3)
    ask(RequestType.fetch, 4)
    ask(RequestType.survey, 5, 20_000)
    ask(RequestType.fetch, 6)
    shard.take(100)
    expect(shard.seen).to.deep.equal([1, 1, 1, 2, 4])
  })

  describe('with one sender that floods it', () => {
    const batch = new Uint8Array(8000)
    let shard: Shard
    let proxy: ShardProxy
    let flood: ProduceOwner
    let other: ProduceOwner

    beforeEach(() => {
      shard = new Shard()
      proxy = new ShardProxy({ ...shard.memory, nowMs, budget: { usedBytes: 0, maxBytes: 256 * 1024 } })
      flood = { produced: () => undefined }
      other = { produced: () => undefined }
      while (proxy.produce(flood, batchFor(1, batch)) === 0);
    })

    it('has room for another', () => {
      expect(proxy.produce(other, batchFor(2, batch))).to.equal(0)
    })

    it("takes each other's requests in turn, and those of one sender in order", () => {
      for (const partitionId of [2, 3]) proxy.produce(other, batchFor(partitionId, batch))
      shard.take(100)
      const inRing = shard.seen.length
      proxy.pumpWaiting()
      shard.take(100)
      expect(shard.seen.slice(inRing, inRing + 5)).to.deep.equal([1, 2, 1, 3, 1])
    })
  })
})
