/**
 * The lz4 decoder for small frames, with the native codec as its oracle.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { maxSmallBytes, unpackSmallLz4 } from '#core/frontend/compression/small-lz4.js'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'
import { codecOf } from '#workers/shared/unpack.js'

const { pack, unpack } = codecOf('lz4')!
const replay = 'npm test -- test/unit/frontend/small-lz4.test.ts'

/** Noise, and repeats at short and long distances. */
function contentOf(random: Random, sizeBytes: number): Uint8Array {
  const bytes = random.bytes(sizeBytes)
  const longest = random.pick([1, 8, 40, 700])
  for (let at = 1; at < sizeBytes; at += random.between(1, longest)) {
    const distance = random.between(1, Math.min(at, random.pick([9, 70_000])))
    for (let left = random.below(longest); left > 0 && at < sizeBytes; left--, at++) bytes[at] = bytes[at - distance]!
  }
  return bytes
}

/** Has the header that Java's client writes. */
function frameOf(...blocks: number[][]): Uint8Array {
  const body = blocks.flatMap((block) => [block.length & 255, block.length >> 8, 0, 0, ...block])
  return Uint8Array.from([0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82, ...body, 0, 0, 0, 0])
}

const literals = (count: number): number[] => [count << 4, ...Array<number>(count).fill(7)]

/** A block that unpacks to this many sevens. */
function runOf(sizeBytes: number): number[] {
  const more = sizeBytes - 1 - 19 - 5
  return [0x1f, 7, 1, 0, ...Array<number>(Math.floor(more / 255)).fill(255), more % 255, ...literals(5)]
}

describe('the decoder of small lz4 frames', () => {
  it('returns what was packed', () => {
    withSeed(seedOfRun(), replay, (random) => {
      for (let round = 0; round < 200; round++) {
        const content = contentOf(random, round === 0 ? maxSmallBytes : random.between(1, random.pick([40, 20_000])))
        expect(Buffer.compare(unpackSmallLz4(pack(content))!, content)).to.equal(0)
      }
    })
  })

  it('accepts a changed frame only if the native codec reads the same from it', () => {
    withSeed(seedOfRun(), replay, (random) => {
      let acceptedCount = 0
      for (let round = 0; round < 5000; round++) {
        const frame = pack(contentOf(random, random.between(1, 300)))
        expect(unpackSmallLz4(frame.subarray(0, random.below(frame.length))), 'cut off').to.equal(undefined)
        frame[random.below(frame.length)] = random.pick([0, 255, random.word()])
        const unpacked = unpackSmallLz4(frame)
        if (unpacked === undefined) continue
        acceptedCount++
        expect(Buffer.compare(unpacked, unpack(frame))).to.equal(0)
      }
      expect(acceptedCount).to.be.within(1000, 4800)
    })
  })

  it('joins blocks up to its limit', () => {
    const full = Array<number[]>(4).fill(runOf(65_536))
    expect(Buffer.compare(unpackSmallLz4(frameOf(...full))!, Buffer.alloc(maxSmallBytes, 7))).to.equal(0)
    expect(unpackSmallLz4(frameOf(...full, literals(1)))).to.equal(undefined)
  })

  it('leaves frames that break a rule to the native codec', () => {
    expect(unpackSmallLz4(frameOf([0x10, 7, 1, 0, ...literals(8)]))).to.have.length(13)
    const frames = {
      'a distance of 0': frameOf([0x10, 7, 0, 0, ...literals(8)]),
      'a match in the block before': frameOf(literals(9), [0x10, 7, 2, 0, ...literals(8)]),
      'a late match': frameOf([0x10, 7, 1, 0, ...literals(7)]),
      'too few last literals': frameOf([0x1e, 7, 1, 0, ...literals(4)]),
      'a block that is too large': frameOf(runOf(65_537)),
      'an empty block': frameOf(literals(0), literals(9)),
      'bytes after the end': Uint8Array.from([...frameOf(literals(9)), 0]),
    }
    for (const [name, frame] of Object.entries(frames)) expect(unpackSmallLz4(frame), name).to.equal(undefined)
  })
})
