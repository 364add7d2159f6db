/**
 * The codecs as a front end uses them: on the spot into one reused buffer, or on libuv's threads for large batches.
 * Runs on: front-end threads. Touches: the module loader that it is given, once a package.
 */
import { codecLoader } from '#core/storage/log/codec-table.js'
import { type CodecName, codecNames } from '#core/storage/log/record-batch.js'
import { gzipUnpackedBytes, zstdMaxBytes } from '#core/storage/log/unpacked-size.js'
import { BlockCodecs } from './block-codecs.js'
import type { Codecs } from './packed-batches.js'
import { type PackerTools, packersWith } from './packers.js'
import { maxQuickBlocks, maxQuickBytes } from './quick-check.js'
import { ZlibDecoder } from './zlib-decoder.js'

type ZlibConstant = 'Z_BLOCK' | 'Z_FINISH' | 'ZSTD_e_end' | 'ZSTD_d_windowLogMax'

export interface UnpackerTools extends PackerTools {
  readonly zlib: PackerTools['zlib'] & {
    readonly constants: Readonly<Record<ZlibConstant, number>>
    createGunzip(): object
    createZstdDecompress(options: { params: Record<number, number> }): object
  }
}

/** zstd's decoder keeps a buffer of the size that a frame asks for. Levels up to 19 ask for at most 8 MiB. */
const maxWindowLog = 23

export function unpackersWith(tools: UnpackerTools): Omit<Codecs, 'prepare'> {
  const codecOf = codecLoader(tools)
  const { zlib } = tools
  const { Z_BLOCK, Z_FINISH, ZSTD_e_end, ZSTD_d_windowLogMax } = zlib.constants
  let blocks: BlockCodecs | undefined
  let gzip: ZlibDecoder | undefined
  let zstd: ZlibDecoder | undefined
  /** Each returns the size in `output`, or -1. None accepts bytes that the codec's other decoder would refuse. */
  const quickTable: Partial<Record<CodecName, (packed: Uint8Array, codecs: BlockCodecs) => number>> = {
    snappy: (packed, codecs) => codecs.snappy(packed),
    lz4: (packed, codecs) => codecs.lz4(packed),
    gzip(packed, { output }) {
      const sizeBytes = gzipUnpackedBytes(packed)
      if (sizeBytes >= output.length) return -1
      gzip ??= new ZlibDecoder(zlib.createGunzip())
      return gzip.unpack(packed, output, Z_BLOCK, Z_FINISH, maxQuickBlocks) === sizeBytes ? sizeBytes : -1
    },
    zstd(packed, { output }) {
      if (zstdMaxBytes(packed, maxQuickBytes, maxQuickBytes / maxQuickBlocks) > maxQuickBytes) return -1
      zstd ??= new ZlibDecoder(zlib.createZstdDecompress({ params: { [ZSTD_d_windowLogMax]: maxWindowLog } }))
      return zstd.unpack(packed, output, ZSTD_e_end, ZSTD_e_end, 1)
    },
  }
  return {
    unpackerOf: (codec) => codecOf(codecNames[codec])?.unpackAsync,
    packerOf: packersWith(tools),
    unpackAtOnce(codec, packed) {
      const unpack = quickTable[codecNames[codec]!]
      if (unpack === undefined || packed.length > maxQuickBytes) return undefined
      try {
        const sizeBytes = unpack(packed, (blocks ??= new BlockCodecs()))
        return sizeBytes < 0 ? undefined : blocks.output.subarray(0, sizeBytes)
      } catch {
        // The headers are damaged, which the other decoder reports.
        return undefined
      }
    },
  }
}
