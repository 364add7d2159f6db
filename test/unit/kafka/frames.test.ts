/**
 * Frames of Kafka's protocol out of chunks.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { FrameDecoder } from '#workers/shared/kafka-lane/frame-decoder.js'
import { framed } from '../../support/kafka-client.js'
import { Random } from '../../../bench/support/random.js'

describe('Kafka frames', () => {
  it('are the same wherever the chunks end, and however late they are taken', () => {
    const random = new Random(1)
    const sent = Array.from({ length: 2000 }, () => framed(random.bytes(random.between(2, random.pick([9, 9, 3000])))))
    const stream = Buffer.concat(sent)
    const frames = new FrameDecoder()
    const taken: Buffer[] = []
    for (let at = 0; at < stream.length;) {
      const chunk = Buffer.from(stream.subarray(at, (at += random.between(1, random.pick([3, 2000, 20_000])))))
      frames.push(chunk)
      if (at >= stream.length || random.chance(0.3)) while (frames.hasFrame) taken.push(framed(frames.takeFrame()))
      frames.keep()
      chunk.fill(0)
    }
    expect(Buffer.concat(taken).equals(stream)).to.equal(true)
    expect(frames.sizeBytes).to.equal(0)
  })
})
