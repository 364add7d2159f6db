/**
 * The decoders of lz4 and snappy blocks in WebAssembly. Its memory has one place for packed and one for unpacked bytes,
 * so a batch needs no new memory.
 * Runs on: front-end threads, one for each. Touches: its memory.
 */
import { decodeBase64 } from '#core/base/bytes/base64.js'
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { xerialBlocks } from '#core/storage/log/xerial.js'
import { blockCodecsModule } from './block-codecs.generated.js'
import { maxQuickBlocks, maxQuickBytes } from './quick-check.js'

/** Takes positions in the memory. Returns the unpacked size, or -1. */
type Decode = (from: number, sizeBytes: number, into: number, roomBytes: number) => number

interface Exports extends Record<'lz4' | 'snappy', Decode> {
  readonly memory: WebAssembly.Memory
  xxh32(from: number, sizeBytes: number): number
}

const pageBytes = 65_536
const lz4Magic = 0x184d2204
/** The flags of a frame, as in lz4_Frame_format. `usual` is version 1 with independent blocks and no dictionary. */
const Lz4Flag = { contentChecksum: 4, contentSize: 8, blockChecksums: 16, usual: 0x60, optional: 28 } as const

export class BlockCodecs {
  /** Where the results are. Other codecs may use it too. */
  readonly output: Uint8Array
  private readonly input: Uint8Array
  private readonly bytes: Uint8Array
  private readonly view: DataView
  private readonly exports: Exports

  constructor() {
    const module = new WebAssembly.Module(decodeBase64(blockCodecsModule.replaceAll('\n', ''))!)
    // A module's exports have no types. tools/block-codecs/lib.rs declares them.
    this.exports = new WebAssembly.Instance(module).exports as unknown as Exports
    const { memory } = this.exports
    const start = pageBytes * memory.grow((2 * maxQuickBytes) / pageBytes + 1)
    this.bytes = new Uint8Array(memory.buffer)
    this.view = new DataView(memory.buffer)
    this.input = this.bytes.subarray(start, start + maxQuickBytes)
    this.output = this.bytes.subarray(start + maxQuickBytes, start + 2 * maxQuickBytes)
  }

  /** Returns the size in `output`, or -1 if the bytes are damaged or too large. May throw. */
  snappy(packed: Uint8Array): number {
    const { input, output } = this
    copyBytes(packed, input, 0)
    const blocks = xerialBlocks(input.subarray(0, packed.length))
    if (blocks.length > maxQuickBlocks) return -1
    let sizeBytes = 0
    for (const { byteOffset, length } of blocks) {
      const added = this.exports.snappy(byteOffset, length, output.byteOffset + sizeBytes, output.length - sizeBytes)
      if (added < 0) return -1
      sizeBytes += added
    }
    return sizeBytes
  }

  /** Returns the size in `output`, or -1 if the frame is damaged, too large or unusual. */
  lz4(packed: Uint8Array): number {
    const { bytes, view, exports } = this
    const [start, first] = [this.input.byteOffset, this.output.byteOffset]
    const end = start + packed.length
    copyBytes(packed, bytes, start)
    const [flags, sizeCode] = [bytes[start + 4]!, bytes[start + 5]!]
    const isUsual = (flags & ~Lz4Flag.optional) === Lz4Flag.usual && (sizeCode & 0xcf) === 0x40
    if (view.getUint32(start, true) !== lz4Magic || !isUsual) return -1
    const hasSize = (flags & Lz4Flag.contentSize) !== 0
    let at = start + (hasSize ? 14 : 6)
    if (((exports.xxh32(start + 4, at - start - 4) >> 8) & 255) !== bytes[at++]) return -1
    const maxBlockBytes = 256 << (2 * (sizeCode >> 4))
    let into = first
    for (let count = 0, word; (word = view.getInt32(at, true)) !== 0; count++) {
      const [from, sizeBytes] = [at + 4, word & 0x7fff_ffff]
      const roomBytes = Math.min(maxBlockBytes, first + maxQuickBytes - into)
      at = from + sizeBytes
      if (count === maxQuickBlocks || at > end || sizeBytes > roomBytes) return -1
      if (word < 0) bytes.copyWithin(into, from, at)
      const added = word < 0 ? sizeBytes : exports.lz4(from, sizeBytes, into, roomBytes)
      // The native codec takes an empty block for the end.
      if (added <= 0) return -1
      into += added
      if ((flags & Lz4Flag.blockChecksums) === 0) continue
      if (exports.xxh32(from, sizeBytes) !== view.getInt32(at, true)) return -1
      at += 4
    }
    const hasChecksum = (flags & Lz4Flag.contentChecksum) !== 0
    if (at + (hasChecksum ? 8 : 4) !== end) return -1
    if (hasChecksum && exports.xxh32(first, into - first) !== view.getInt32(at + 4, true)) return -1
    return hasSize && view.getBigUint64(start + 6, true) !== BigInt(into - first) ? -1 : into - first
  }
}
