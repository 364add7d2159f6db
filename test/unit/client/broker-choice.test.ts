/**
 * Which broker a client moves to, on a clock that the test owns.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { BrokerChoice, type KnownBroker, type ChoiceInputs } from '#core/client/broker-choice.js'

const brokers = [0, 1, 2].map((brokerId) => ({ brokerId, host: 'h', port: 1 }))

function broker(brokerId: number, more: Partial<KnownBroker> = {}): KnownBroker {
  return { brokerId, brokers, unreachable: [], isInSync: true, isSilent: false, ...more }
}

/** The broker that it moves to within five seconds, if every spare answers its pings. */
function target(given: Partial<ChoiceInputs<KnownBroker>>, choice = new BrokerChoice()): number | undefined {
  let pingedAtMs = -1
  const usual = { home: undefined, spares: [], needsRecords: true, hasUnsafeBatches: false }
  for (let nowMs = 0; nowMs < 5000; nowMs += 100) {
    const next = choice.step(nowMs, { ...usual, aliveAtMs: () => pingedAtMs, ...given })
    if (next.kind === 'move') return next.to.brokerId
    if (next.kind === 'ping') pingedAtMs = nowMs
  }
  return undefined
}

describe('the choice of a broker', () => {
  const [one, two] = [broker(1, { unreachable: [0] }), broker(2, { unreachable: [0] })]
  const cutOff = {
    'lists itself': broker(0, { unreachable: [0], isInSync: false }),
    'still blames the others': broker(0, { unreachable: [1, 2], isInSync: false }),
    "hasn't noticed yet": broker(0),
  }
  for (const [how, lone] of Object.entries(cutOff)) {
    it(`leaves a broker that is cut off and ${how}, and doesn't return`, () => {
      const choice = new BrokerChoice()
      expect(target({ home: lone, spares: [one, two], needsRecords: false }, choice)).to.equal(1)
      expect(target({ spares: [lone, one, two] }, choice), 'during a slow handshake').to.equal(undefined)
      expect(target({ home: { ...one, isInSync: false }, spares: [lone] })).to.equal(undefined)
      expect(target({ spares: [lone, two] }), 'after a lost connection').to.equal(2)
    })
  }

  it('settles for a broker that is cut off when it has no other', () => {
    expect(target({ spares: [cutOff['lists itself']] })).to.equal(0)
  })

  it('stays at either end of a broken link', () => {
    expect(target({ home: broker(0, { unreachable: [1] }), spares: [one, broker(2)] })).to.equal(undefined)
  })

  it('leaves a broker that is behind only for the sake of records', () => {
    const situation = { home: broker(0, { isInSync: false }), spares: [broker(1)] }
    expect([target(situation), target({ ...situation, needsRecords: false })]).to.deep.equal([1, undefined])
  })

  it('gives a broker that is behind more time while a move could store a batch twice', () => {
    const home = broker(0, { isInSync: false })
    expect(target({ home, spares: [broker(1)], hasUnsafeBatches: true })).to.equal(undefined)
  })

  it('moves only to a broker that has just answered', () => {
    expect(target({ spares: [broker(1)], aliveAtMs: () => -1 })).to.equal(undefined)
  })

  it('gives up a move whose target falls silent', () => {
    const choice = new BrokerChoice()
    expect(target({ spares: [broker(1), broker(2)] }, choice)).to.equal(1)
    expect(target({ spares: [broker(1, { isSilent: true }), broker(2)] }, choice)).to.equal(2)
  })

  it('leaves a silent broker, but with batches that could be stored twice only if the cluster has lost it too', () => {
    const home = broker(0, { isSilent: true })
    expect(target({ home, spares: [broker(1)] })).to.equal(1)
    expect(target({ home, spares: [broker(1)], hasUnsafeBatches: true })).to.equal(undefined)
    expect(target({ home, spares: [one], hasUnsafeBatches: true })).to.equal(1)
  })
})
