/**
 * Asking other brokers for figures, and adding their samples up.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { isNumber, listOf, isFlag } from '#core/base/text/json-shape.js'
import { addSamples, type BrokerSample } from '#core/frontend/figures/add-samples.js'
import { partOf } from '#core/frontend/figures/history.js'
import { type BrokerQuery, maxOpenQueries, OtherBrokers } from '#core/frontend/figures/other-brokers.js'
import { naming } from '#core/frontend/figures/shared-history.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { Principal, theBroker } from '#core/frontend/auth/principal.js'
import type { Log } from '#src/broker/process/log-sink.js'
import { PeerCalls } from '#src/broker/cluster/peer-calls.js'

const mayDescribe: BrokerQuery<number, boolean[]> = {
  subject: 'rights',
  isRequest: isNumber,
  isAnswer: listOf(isFlag),
  answer: (_guard, principal) => ['orders.eu', 'salaries'].map((name) => principal.topicRights(name) !== 0),
}

/** Broker 0 asks. Broker 1 answers, broker 3 is down, and brokers 2 and 4 are still starting. */
function firstOfFive(): OtherBrokers {
  const ids = [0, 1, 2, 3, 4]
  // Nothing is logged here, and only the brokers' numbers are read from the guard.
  const calls: PeerCalls[] = ids.map(
    (from) => new PeerCalls((to, text) => queueMicrotask(() => calls[to]!.receive(from, text)), {} as Log),
  )
  const [first] = [0, 1].map((brokerId) => {
    const cluster = { brokerId, image: () => ({ brokers: ids.map((id) => ({ brokerId: id })) }) }
    const others = new OtherBrokers()
    const clusterPeers = {
      services: { context: { cluster } } as unknown as FrontEndServices,
      peers: calls[brokerId]!,
      isUp: (id: number) => id !== 3,
      reportOf: () => ({ uptimeMs: 0 }),
    }
    others.join(clusterPeers, [mayDescribe])
    return others
  })
  return first!
}

describe('OtherBrokers', () => {
  it("applies the caller's rights on the other broker, and says why brokers are missing", async () => {
    const caller = new Principal({ name: 'shop', roles: ['consume'], topics: ['orders.'] }, 'secret')
    const { answers, missing } = await firstOfFive().ask(mayDescribe, caller, 0)
    expect([...answers]).to.deep.equal([[1, [true, false]]])
    expect(missing.map(({ reason }) => reason)).to.deep.equal(['no answer', 'down', 'no answer'])
  })

  it('limits the open questions to a broker', async () => {
    const others = firstOfFive()
    const asking = Array.from({ length: maxOpenQueries + 1 }, () => others.ask(mayDescribe, theBroker, 0))
    expect((await Promise.all(asking)).filter(({ answers }) => answers.has(1))).to.have.length(maxOpenQueries)
    expect((await others.ask(mayDescribe, theBroker, 0)).answers.size).to.equal(1)
  })
})

describe('addSamples', () => {
  const sampleOf = (counts: number[], changes: Partial<BrokerSample>): BrokerSample => {
    const produce = { bounds: [0.001, 0.01, 0.1], counts, sum: 0 }
    return { ...partOf(0, 1000, 10, 20), produce, commit: { bounds: [], counts: [], sum: 0 }, ...changes }
  }

  it('adds rates, takes percentiles of all requests, and the disk that is fullest', () => {
    const fast = sampleOf([995, 0, 0, 0], { diskFreeBytes: 900, ringShare: 0.5 })
    const slow = sampleOf([0, 0, 5, 0], { diskFreeBytes: 100, ringShare: 0.25 })
    const total = addSamples(fast, [slow])
    expect(total).to.include({ writtenPerS: 20, readPerS: 40, diskFreeBytes: 100, ringShare: 0.5, commitP99Ms: -1 })
    expect(total.produceP99Ms).to.be.closeTo(990 / 995, 1e-9)
  })
})

describe('an event in a cluster', () => {
  it('names its broker, unless it is about a topic', () => {
    const textOf = (text: string, topic = '') => naming(2, { timeMs: 0, kind: 'warn', text, topic, principal: '' }).text
    expect(textOf('The broker stops')).to.equal('Broker 2 stops')
    expect(textOf('3 writes were refused')).to.equal('3 writes were refused, on broker 2')
    expect(textOf('deleted topic orders', 'orders')).to.equal('deleted topic orders')
  })
})
