/**
 * The bytes that copies of a set send each other.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { BodyWriter, isBodyOf, referenceTo } from '#core/cluster/replica-set/entry-body.js'
import { decodePeerMessage, encodePeerMessage } from '#core/cluster/replica-set/peer-codec.js'
import type { PeerContent } from '#core/cluster/replica-set/peer-message.js'

const bytes = Uint8Array.of(1, 2, 3)
const bounds = [{ partitionId: 2 ** 31, logStartOffset: 4, highWatermark: 2 ** 40 }]
const contents: PeerContent[] = [
  { kind: 'raft', bytes, bodies: [bytes, new Uint8Array(0), bytes] },
  { kind: 'pull', imageVersion: 7, bounds },
  { kind: 'pulled', bounds, body: bytes, reference: bytes, completeIndex: 9 },
  { kind: 'standing', appliedIndex: 3, records: 5, wish: 'claims' },
  { kind: 'inSync' },
]

describe('a message between copies', () => {
  it('arrives as it was sent, and never throws when it is cut off or damaged', () => {
    for (const content of contents) {
      const message = { slot: 1, setId: -1, from: 2 ** 33, to: 5, content }
      const sent = new Uint8Array(Buffer.concat(encodePeerMessage(message)))
      expect(decodePeerMessage(sent, 1)).to.deep.equal(message)
      for (let at = 0; at < sent.length; at++) {
        decodePeerMessage(sent.subarray(0, at), 1)
        decodePeerMessage(sent.slice().fill(255, at, at + 1), 1)
      }
    }
  })

  it("is dropped when a body matches its reference but can't be read", () => {
    const writer = new BodyWriter()
    writer.append(1, bytes)
    for (const body of [writer.take(), bytes, new Uint8Array(9).fill(99, 0, 1), new Uint8Array(9).fill(4, 0, 1)]) {
      expect(isBodyOf(referenceTo(body), body)).to.equal(false)
    }
  })
})
