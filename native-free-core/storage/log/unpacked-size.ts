/**
 * Computes the decompressed size of compressed bytes without decompressing them. The snappy, lz4 and zstd libraries
 * accept no limit, and a few kilobytes can hold gigabytes.
 * Runs on: clients, browsers, the broker's main thread. Touches: the bytes it is given. Formats: RFC 1952, snappy's
 * format_description, lz4_Frame_format with lz4_Block_format, and RFC 8878.
 */
import { codecNames } from './record-batch.js'
import { xerialBlocks } from './xerial.js'

/**
 * Returns the decompressed size of a batch's bytes, given their codec id; for zstd it is an upper bound. Stops counting
 * beyond `enoughBytes`. Throws if the codec can't have written the bytes.
 */
export function maxUnpackedBytes(codec: number, bytes: Uint8Array, enoughBytes: number): number {
  switch (codecNames[codec]) {
    case 'gzip':
      return gzipUnpackedBytes(bytes)
    case 'snappy':
      return xerialBlocks(bytes).reduce((sum, block) => sum + snappyUnpackedBytes(block), 0)
    case 'lz4':
      return lz4UnpackedBytes(bytes, enoughBytes)
    case 'zstd':
      return zstdMaxBytes(bytes, enoughBytes)
    case 'none':
    case undefined:
      throw new Error(`codec ${codec} does not pack`)
  }
}

const gzipMagic = 0x1f8b08
/** The header and trailer around the smallest possible content. */
const minGzipBytes = 20
/** Deflate's best possible compression ratio. */
const deflateRatio = 1032

/** Returns the size stored at the end of a single-member gzip file. */
export function gzipUnpackedBytes(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (bytes.length < minGzipBytes || view.getUint32(0) >>> 8 !== gzipMagic) throw new Error('no gzip file')
  const size = view.getUint32(bytes.length - 4, true)
  if (size > bytes.length * deflateRatio) throw new Error('a gzip file that is cut off')
  return size
}

const maxVarintBytes = 5

/**
 * Returns the size stored at the start of a raw snappy block, which the libraries enforce. Throws if there is no valid
 * length.
 */
export function snappyUnpackedBytes(bytes: Uint8Array): number {
  let length = 0
  for (let index = 0; index < maxVarintBytes; index++) {
    const byte = byteAt(bytes, index)
    length += (byte & 127) * 2 ** (7 * index)
    if (byte < 128) return length
  }
  throw new Error('no length at the start of a snappy block')
}

const lz4Magic = 0x184d2204
const lz4MaxBlockBytes = [0, 0, 0, 0, 64 * 1024, 256 * 1024, 1024 * 1024, 4 * 1024 * 1024]
const uncompressedBit = 0x8000_0000
const minMatchBytes = 4

/** Measures the first frame in `bytes`, and stops counting beyond `enoughBytes`. Throws if it isn't an lz4 frame. */
export function lz4UnpackedBytes(bytes: Uint8Array, enoughBytes: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (bytes.length < 7 || view.getUint32(0, true) !== lz4Magic) throw new Error('no lz4 frame')
  const flags = bytes[4]!
  const maxBlockBytes = lz4MaxBlockBytes[(bytes[5]! >> 4) & 7]!
  if (maxBlockBytes === 0) throw new Error('an lz4 frame of an unknown block size')
  const checksumBytes = (flags & 16) !== 0 ? 4 : 0
  let position = 7 + ((flags & 8) !== 0 ? 8 : 0) + ((flags & 1) !== 0 ? 4 : 0)
  let unpackedBytes = 0
  for (;;) {
    if (position + 4 > bytes.length) throw new Error('an lz4 frame that is cut off')
    const word = view.getUint32(position, true)
    if (word === 0) return unpackedBytes
    const isPlain = (word & uncompressedBit) !== 0
    const size = word & ~uncompressedBit
    const start = position + 4
    if (size > bytes.length - start) throw new Error('an lz4 block that is cut off')
    unpackedBytes += isPlain ? size : lz4BlockBytes(bytes, start, start + size, maxBlockBytes)
    if (unpackedBytes > enoughBytes) return unpackedBytes
    position = start + size + checksumBytes
  }
}

/** Adds up the lengths in the block's tokens, without copying anything. */
function lz4BlockBytes(bytes: Uint8Array, start: number, end: number, maxBlockBytes: number): number {
  let position = start
  let unpackedBytes = 0
  while (position < end) {
    const token = bytes[position++]!
    let literals = token >> 4
    if (literals === 15) {
      let more = 255
      while (more === 255) {
        more = byteAt(bytes, position++)
        literals += more
      }
    }
    position += literals
    unpackedBytes += literals
    if (position >= end) break
    position += 2
    let match = (token & 15) + minMatchBytes
    if ((token & 15) === 15) {
      let more = 255
      while (more === 255) {
        more = byteAt(bytes, position++)
        match += more
      }
    }
    unpackedBytes += match
  }
  if (unpackedBytes > maxBlockBytes) throw new Error('an lz4 block that unpacks to more than its frame allows')
  return unpackedBytes
}

const zstdMagic = 0xfd2fb528
const skippableMagic = 0x184d2a50
const zstdMaxBlockBytes = 128 * 1024
const ZstdBlock = { raw: 0, rle: 1, compressed: 2 } as const

/**
 * Measures all frames in `bytes`. A compressed block counts at its maximum size, so the result is up to 128 KiB too
 * large per frame. Stops counting beyond `enoughBytes`. Throws if the bytes aren't zstd frames. With
 * `minBlockBytes`, every block and skipped frame counts as at least that much, which also limits their number.
 */
export function zstdMaxBytes(bytes: Uint8Array, enoughBytes: number, minBlockBytes = 0): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const total = { unpackedBytes: 0, minBlockBytes }
  let position = 0
  if (bytes.length === 0) throw new Error('no zstd frame')
  while (position < bytes.length) {
    if (position + 8 > bytes.length) throw new Error('a zstd frame that is cut off')
    const magic = view.getUint32(position, true)
    if ((magic & 0xffff_fff0) >>> 0 === skippableMagic) {
      position += 8 + view.getUint32(position + 4, true)
      total.unpackedBytes += minBlockBytes
    } else if (magic === zstdMagic) position = zstdFrameEnd(bytes, position, total, enoughBytes)
    else throw new Error('no zstd frame')
    if (total.unpackedBytes > enoughBytes) break
  }
  return total.unpackedBytes
}

function zstdFrameEnd(
  bytes: Uint8Array,
  start: number,
  total: { unpackedBytes: number; readonly minBlockBytes: number },
  enoughBytes: number,
): number {
  const descriptor = byteAt(bytes, start + 4)
  const isSingleSegment = (descriptor & 32) !== 0
  const sizeFlag = descriptor >> 6
  const sizeBytes = sizeFlag === 0 ? (isSingleSegment ? 1 : 0) : 2 ** sizeFlag
  const dictionaryBytes = [0, 1, 2, 4][descriptor & 3]!
  const blockBytes = isSingleSegment ? zstdMaxBlockBytes : zstdBlockBytes(byteAt(bytes, start + 5))
  let position = start + 5 + (isSingleSegment ? 0 : 1) + dictionaryBytes + sizeBytes
  for (let isLast = false; !isLast;) {
    const header = byteAt(bytes, position) | (byteAt(bytes, position + 1) << 8) | (byteAt(bytes, position + 2) << 16)
    isLast = (header & 1) === 1
    const type = (header >> 1) & 3
    const size = header >>> 3
    if (type === 3) throw new Error('a zstd block of an unknown type')
    position += 3 + (type === ZstdBlock.rle ? 1 : size)
    total.unpackedBytes += Math.max(total.minBlockBytes, type === ZstdBlock.compressed ? blockBytes : size)
    if (total.unpackedBytes > enoughBytes) return bytes.length
  }
  return position + ((descriptor & 4) !== 0 ? 4 : 0)
}

function zstdBlockBytes(windowDescriptor: number): number {
  const base = 2 ** (10 + (windowDescriptor >> 3))
  return Math.min(zstdMaxBlockBytes, base + (base / 8) * (windowDescriptor & 7))
}

function byteAt(bytes: Uint8Array, position: number): number {
  const byte = bytes[position]
  if (byte === undefined) throw new Error('packed bytes that are cut off')
  return byte
}
