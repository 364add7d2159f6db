/**
 * How accounts share a shard's ring, and the gate for changes of topics.
 * Runs on: the test process; the test is the shard, and owns the clock.
 */
import { setImmediate as settled } from 'node:timers/promises'
import { expect } from 'chai'
import { ProposalGate } from '#core/frontend/admission/proposal-gate.js'
import { Account } from '#core/frontend/fair/account.js'
import { ShardProxy } from '#core/frontend/shards/shard-proxy.js'
import { partitionIdAt, ProduceReply, RequestType } from '#core/threads/mailbox/shard-frames.js'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import { createRing, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import { BufferBudget } from '#workers/kafka/buffer-budget.js'

const nothing = (): void => undefined
const bytes = new Uint8Array(256 * 1024)
const senderOf = (account = new Account('')) => ({ account, produced: nothing })
const countOf = (label: number, seen: number[]): number => seen.filter((one) => one === label).length

/** Each request carries a label in place of a partition id. */
function ringOf(doorbell = createDoorbell()) {
  const memory = { requests: createRing(8 << 20), replies: createRing(1 << 20), doorbell }
  const [requests, replies] = [new RingConsumer(memory.requests), new RingProducer(memory.replies)]
  const budget = { usedBytes: 0, maxBytes: 64 << 20 }
  const clock = { nowMs: 0 }
  const proxy = new ShardProxy({ ...memory, budget, nowMs: () => clock.nowMs })
  const unanswered: number[] = []
  const cancelled: number[] = []
  const produce = (sender, label: number, length = bytes.length): number =>
    proxy.produce(sender, { token: 0, partitionId: label, acks: -1, bytes, start: 0, length, startedMs: 0 })
  const flood = (sender, label: number, count: number) => Array.from({ length: count }, () => produce(sender, label))
  const ask = (sender, label: number, type: number = RequestType.coordinate, replyBytes = 40): number =>
    proxy.request(type, label, 32, replyBytes, { sender, onReply: nothing }, false, nothing)
  const read = (costMsOf = (_label: number) => 0): number[] => {
    const labels: number[] = []
    for (proxy.pumpWaiting(); requests.next(); requests.release()) {
      const ids = requests.type === RequestType.cancelFetch ? cancelled : unanswered
      ids.push(requests.view.getUint32(requests.bodyPosition, true))
      labels.push(requests.view.getUint32(requests.bodyPosition + partitionIdAt, true))
      requests.noteCost(costMsOf(labels.at(-1)!))
    }
    return labels
  }
  const turns = (count: number, costMsOf?: (label: number) => number): number[] =>
    Array.from({ length: count }).flatMap(() => {
      const labels = read(costMsOf)
      for (const id of unanswered.splice(0)) {
        replies.view.setUint32(replies.claim(1, ProduceReply.sizeBytes), id, true)
        replies.publish()
      }
      proxy.drain(Number.POSITIVE_INFINITY)
      return labels
    })
  return { proxy, budget, clock, cancelled, doorbell, produce, flood, ask, read, turns }
}

describe("the gate of a shard's ring", () => {
  const [noisy, quiet] = [senderOf(), senderOf()]
  let ring: ReturnType<typeof ringOf>
  beforeEach(() => {
    ring = ringOf()
    ring.produce(quiet, 2, 10)
    ring.turns(1)
  })

  it('gives a producer the whole ring once no other client has written for a second', () => {
    ring.clock.nowMs += 1000
    ring.ask(undefined, 0)
    ring.ask(quiet, 2, RequestType.fetch)
    ring.flood(noisy, 1, 31)
    expect(ring.proxy.hasWaiting).to.equal(false)
  })

  it('keeps to the window for a minute after another principal has written', () => {
    const shop = senderOf(new Account('shop'))
    ring.clock.nowMs += 59_000
    ring.flood(shop, 1, 31)
    expect(ring.turns(1)).to.have.length(6)
    ring.clock.nowMs += 1000
    expect(ring.read()).to.have.length(25)
  })

  it('puts a quiet account behind one window of a flood', () => {
    ring.flood(noisy, 1, 31)
    ring.produce(quiet, 2, 10)
    expect(ring.read()).to.deep.equal([...Array(6).fill(1), 2])
  })

  it('keeps to the window for a client of another thread too', () => {
    ringOf(ring.doorbell).produce(noisy, 1, 10)
    ring.flood(quiet, 2, 31)
    expect(ring.read()).to.have.length(6)
  })

  it('counts batches until they are answered, but not for as long as a set stalls', () => {
    ring.flood(noisy, 1, 31)
    expect([ring.read().length, ring.read().length]).to.deep.equal([6, 0])
    ring.clock.nowMs += 50
    expect(ring.read()).to.have.length(6)
  })

  it('gives one connection as much as a hundred, and leaves it memory', () => {
    const codes = Array.from({ length: 100 }, () => ring.flood(senderOf(noisy.account), 1, 3)).flat()
    expect(codes).to.include(89)
    expect(ring.flood(quiet, 2, 12)).not.to.include(89)
    ring.turns(10)
    ring.flood(quiet, 2, 50)
    ring.turns(2)
    expect(countOf(2, ring.turns(8))).to.be.within(23, 25)
  })

  it('shares by the time that the shard has measured', () => {
    const costMsOf = (label: number): number => (label === 1 ? 10 : 1)
    for (let left = 3000; left > 0; left--) {
      ring.ask(noisy, 1)
      ring.ask(quiet, 2)
    }
    ring.turns(100, costMsOf)
    const seen = ring.turns(100, costMsOf)
    expect(countOf(2, seen) / countOf(1, seen)).to.be.within(9, 11)
    expect(countOf(1, seen)).to.be.at.most(100)
  })

  it('fills the ring of a shard that has stalled, so that it finds all heartbeats', () => {
    for (let left = 3000; left > 0; left--) ring.ask(noisy, 1)
    expect(ring.proxy.hasWaiting).to.equal(true)
    ring.clock.nowMs += 1000
    expect(ring.read()).to.have.length(3000)
  })

  it('keeps the order of a sender whose account changes, and of its queries', () => {
    const sender = senderOf()
    ring.flood(sender, 1, 20)
    sender.account = quiet.account
    ring.produce(sender, 2, 10)
    ring.ask(sender, 3, RequestType.deleteRecords)
    expect(ring.turns(5)).to.deep.equal([...Array(20).fill(1), 2, 3])
    expect(ring.budget.usedBytes).to.equal(0)
  })

  it('sends a cancel after its fetch, and never to the next fetch in that slot', () => {
    const [first, second] = [1, 2].map((label) => ring.ask(noisy, label, RequestType.fetch, 600_000))
    for (const id of [first, second]) ring.proxy.cancelFetch(id!)
    expect(ring.turns(1)).to.deep.equal([1])
    expect(ring.ask(quiet, 1, RequestType.fetch)).to.equal(first)
    expect(ring.read()).to.deep.equal([1, 2, 1, 2])
    expect(ring.cancelled).to.deep.equal([0xffff_ffff, second])
  })

  it("pauses only the Kafka connections of the account that has filled the shards' memory", () => {
    const router = { proxies: [ring.proxy], waitingBudget: ring.budget }
    const services = { packed: { waitingBytesOf: () => 0 }, context: { router } }
    const buffers = new BufferBudget({ maxInFlightBytes: 4 << 20 }, services, new Set(), {})
    while (buffers.admits(noisy)) ring.produce(noisy, 1)
    const areAdmitted = [buffers.admits(quiet), buffers.admits(noisy)]
    for (const sender of [noisy, quiet]) buffers.delete(sender)
    expect(areAdmitted).to.deep.equal([true, false])
  })
})

describe('the gate for changes of topics', () => {
  it("proposes eight at a time, another account's first, and doesn't wait for one that hangs", async () => {
    const timers: (() => void)[] = []
    const every = (_intervalMs: number, task: () => void) => {
      timers.push(task)
      return nothing
    }
    const gate = new ProposalGate({ nowMs: () => 0, every })
    const senders = { a: senderOf(), b: senderOf() }
    const proposals: { name: string; reject: (error: string) => void }[] = []
    const outcomes = Array.from('aaaaaaaaaaaab', (name) =>
      gate.run(senders[name], () => new Promise((_, reject) => proposals.push({ name, reject }))).catch(String),
    )
    await settled(proposals[0]!.reject('early'))
    await settled(timers[1]!())
    expect(proposals.map(({ name }) => name).join('')).to.equal('aaaaaaaaba')
    proposals[1]!.reject('late')
    expect(await Promise.all(outcomes.slice(0, 2))).to.deep.equal(['early', 'late'])
  })
})
