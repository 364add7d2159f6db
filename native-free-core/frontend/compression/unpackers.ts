/**
 * The codecs as a front end uses them: on the threads of libuv, or on the spot for a small batch.
 * Runs on: front-end threads. Touches: the module loader that it is given, once a package.
 */
import { codecLoader } from '#core/storage/log/codec-table.js'
import { codecNames } from '#core/storage/log/record-batch.js'
import { lz4UnpackedBytes } from '#core/storage/log/unpacked-size.js'
import type { Codecs } from './packed-batches.js'
import { type PackerTools, packersWith } from './packers.js'
import type { QuickUnpack } from './quick-check.js'
import { maxSmallBytes, unpackSmallLz4 } from './small-lz4.js'

export function unpackersWith(tools: PackerTools): Omit<Codecs, 'prepare'> {
  const codecOf = codecLoader(tools)
  const unpackLz4: QuickUnpack = (bytes) =>
    unpackSmallLz4(bytes) ??
    (lz4UnpackedBytes(bytes, maxSmallBytes) > maxSmallBytes ? undefined : codecOf('lz4')?.unpack(bytes))
  return {
    unpackerOf: (codec) => codecOf(codecNames[codec])?.unpackAsync,
    packerOf: packersWith(tools),
    // gzip and zstd are slower, and a small frame of snappy may need thousands of calls.
    quickUnpackerOf: (codec) => (codecNames[codec] === 'lz4' ? unpackLz4 : undefined),
  }
}
