/**
 * The codecs as a front end uses them: on the threads of libuv, or on the spot for a small batch.
 * Runs on: front-end threads. Touches: the module loader that it is given, once a package.
 */
import { type CodecTools, codecLoader } from '#core/storage/log/codec-table.js'
import { codecNames } from '#core/storage/log/record-batch.js'
import type { Codecs } from './packed-batches.js'

export function unpackersWith(tools: CodecTools): Omit<Codecs, 'prepare'> {
  const codecOf = codecLoader(tools)
  return {
    unpackerOf: (codec) => codecOf(codecNames[codec])?.unpackAsync,
    // gzip and zstd are slower, and a small frame of snappy may need thousands of calls.
    quickUnpackerOf: (codec) => (codecNames[codec] === 'lz4' ? codecOf('lz4')?.unpack : undefined),
  }
}
