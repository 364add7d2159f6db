/**
 * A shard link ends with the trust in its route.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { PeerFrameType } from '#core/threads/mailbox/peer-frames.js'
import { LinkOffers } from '#workers/peer/link-offers.js'

describe('an offered link', () => {
  const doubts = {
    'its connection closes, as after a refusal or a deleted secret': ({ connection }) => (connection.isClosed = true),
    'the route goes through a third broker': ({ peer }) => (peer.via = 2),
    'a fault is injected': ({ fault }) => (fault.isActive = true),
  }
  for (const [doubt, cause] of Object.entries(doubts)) {
    it(`ends when ${doubt}`, () => {
      const frames: number[] = []
      const [peer, connection, fault]: any[] = [{ brokerId: 0, endpoint: {}, direct: { health: 'good' } }, {}, {}]
      const faults = { of: () => ({ inbound: fault, outbound: fault }) }
      const offers = new LinkOffers({
        settings: {},
        sockets: {},
        faults,
        relays: [{ deliver: (type) => frames.push(type) }],
      } as any)
      const offer = () => offers.take(peer, connection, Buffer.from('{"slot":0,"tag":"t","secret":"s"}'))
      offer()
      offers.review()
      expect(frames).to.deep.equal([PeerFrameType.link])
      cause({ peer, connection, fault })
      offers.review()
      offer()
      expect(frames).to.deep.equal([PeerFrameType.link, PeerFrameType.unlink])
    })
  }
})
