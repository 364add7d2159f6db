/**
 * The decoders that unpack on the spot, with those of the readers as their oracle.
 * Runs on: the test process.
 */
import { constants, gzipSync, zstdCompressSync } from 'node:zlib'
import { expect } from 'chai'
import { maxQuickBlocks, maxQuickBytes } from '#core/frontend/compression/quick-check.js'
import { codecNames } from '#core/storage/log/record-batch.js'
import { maxUnpackedBytes } from '#core/storage/log/unpacked-size.js'
import { codecs } from '#src/broker/gateway/unpackers.js'
import { codecOf } from '#workers/shared/unpack.js'
import { compressFrameSync } from 'lz4-napi'
import { compressSync } from 'snappy'
import { type Random, seedOfRun, withSeed } from '../../../bench/support/random.js'

const replay = 'npm test -- test/unit/frontend/quick-unpackers.test.ts'
const unpackerOf = (name: string) => (bytes: Uint8Array) => codecs.unpackAtOnce!(codecNames.indexOf(name), bytes)

/** The forms in which clients write each codec. */
const packs = {
  gzip: [gzipSync],
  snappy: [codecOf('snappy')!.pack, compressSync],
  lz4: [
    codecOf('lz4')!.pack,
    (bytes) => compressFrameSync(Buffer.from(bytes), { contentChecksum: true, blockChecksums: true }),
  ],
  zstd: [zstdCompressSync, (bytes) => zstdCompressSync(bytes, { params: { [constants.ZSTD_c_checksumFlag]: 1 } })],
}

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

for (const [name, forms] of Object.entries(packs)) {
  describe(`unpacking ${name} on the spot`, () => {
    const unpack = unpackerOf(name)

    it('returns what was packed, always in the same memory', () => {
      withSeed(seedOfRun(), replay, (random) => {
        const buffers = new Set()
        for (let round = 0; round < 60; round++) {
          const content = contentOf(random, round < 2 ? 900_000 : random.between(1, random.pick([40, 20_000])))
          const unpacked = unpack(forms[round % forms.length](content))!
          expect(Buffer.compare(unpacked, content)).to.equal(0)
          buffers.add(unpacked.buffer)
        }
        expect(buffers.size).to.equal(1)
      })
    })

    it('accepts changed bytes only if readers get the same from them, and recovers from each refusal', () => {
      withSeed(seedOfRun(), replay, (random) => {
        let acceptedCount = 0
        for (let round = 0; round < 1500; round++) {
          const content = contentOf(random, random.between(1, 300))
          const packed = Uint8Array.from(random.pick(forms)(content))
          const cut = unpack(packed.subarray(0, random.below(packed.length)))
          expect(cut?.length ?? 0, 'cut off').to.equal(0)
          expect(Buffer.compare(unpack(packed)!, content)).to.equal(0)
          packed[random.below(packed.length)] = random.pick([0, 255, random.word()])
          const unpacked = unpack(packed)
          if (unpacked === undefined) continue
          acceptedCount++
          const boundBytes = maxUnpackedBytes(codecNames.indexOf(name), packed, Infinity)
          expect(boundBytes).to.be.at.least(unpacked.length)
          expect(Buffer.compare(unpacked, codecOf(name)!.unpack(packed))).to.equal(0)
        }
        expect(acceptedCount).to.be.within(30, 1400)
      })
    })

    it('leaves bombs and trailing bytes to the full check', () => {
      for (const pack of forms) {
        expect(unpack(pack(new Uint8Array(maxQuickBytes + 1)))).to.equal(undefined)
        expect(unpack(Buffer.concat([pack(new Uint8Array(100)), Buffer.from([1])]))).to.equal(undefined)
      }
    })
  })
}

describe('unpacking on the spot', () => {
  it('stops at a number of blocks, however small they are', () => {
    const repeated = (count: number, bytes: number[]) => Array<number[]>(count).fill(bytes).flat()
    const frames = {
      lz4: (count: number) => frameOf(...Array<number[]>(count).fill(literals(1))),
      gzip(count: number) {
        const empty = gzipSync('')
        return Buffer.from([...empty.subarray(0, 10), ...repeated(count, [0, 0, 0, 255, 255]), ...empty.subarray(10)])
      },
      zstd: (count: number) => Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 0, 0, ...repeated(count, [0, 0, 0]), 1, 0, 0]),
      snappy(count: number) {
        const framed = packs.snappy[0](Uint8Array.from({ length: 100 }, (_, index) => index))
        return Buffer.from([...framed.subarray(0, 16), ...repeated(count, [...framed.subarray(16)])])
      },
    }
    for (const [name, frame] of Object.entries(frames)) {
      expect(unpackerOf(name)(frame(maxQuickBlocks / 2)), name).to.not.equal(undefined)
      expect(unpackerOf(name)(frame(maxQuickBlocks + 1)), name).to.equal(undefined)
    }
  })

  it('stops a gzip bomb that claims to be small', () => {
    const bomb = gzipSync(new Uint8Array(8 * maxQuickBytes))
    bomb.writeUInt32LE(100, bomb.length - 4)
    expect(unpackerOf('gzip')(bomb)).to.equal(undefined)
  })

  it('leaves lz4 frames that break a rule to the full check', () => {
    const unpack = unpackerOf('lz4')
    expect(unpack(frameOf([0x10, 7, 1, 0, ...literals(8)]))).to.have.length(13)
    expect(unpack(frameOf(...Array<number[]>(16).fill(runOf(65_536))))).to.have.length(maxQuickBytes)
    const frames = {
      'a distance of 0': frameOf([0x10, 7, 0, 0, ...literals(8)]),
      'a match in the block before': frameOf(literals(9), [0x10, 7, 2, 0, ...literals(8)]),
      'a block that is too large': frameOf(runOf(65_537)),
      'an empty block': frameOf(literals(0), literals(9)),
    }
    for (const [name, frame] of Object.entries(frames)) expect(unpack(frame), name).to.equal(undefined)
  })
})
