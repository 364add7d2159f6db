/**
 * Unpacks record batches on the threads of libuv, so that the front end goes on meanwhile.
 * Runs on: front-end threads. Touches: the module loader that it is given, once a package.
 */
import { type CodecTools, codecLoader } from '#core/storage/log/codec-table.js'
import { codecNames } from '#core/storage/log/record-batch.js'
import type { Codecs } from './packed-batches.js'

export function unpackersWith(tools: CodecTools): Codecs['unpackerOf'] {
  const codecOf = codecLoader(tools)
  return (codec) => codecOf(codecNames[codec])?.unpackAsync
}
