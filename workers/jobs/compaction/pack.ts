/**
 * Compresses the records that are left of a batch.
 * Runs on: job workers. Touches: the module loader, once a package.
 */
import { defaultMaxDecompressedBytes } from '#core/base/config/buffer-sizes.js'
import { createRequire } from 'node:module'
import * as zlib from 'node:zlib'
import { assert } from '#core/base/errors/assert.js'
import { type CodecName, codecNames } from '#core/storage/log/record-batch.js'
import { xerialFrame } from '#core/storage/log/xerial.js'
import { unpack } from '../../shared/unpack.js'

type Pack = (bytes: Buffer) => Uint8Array

export interface Packed {
  readonly codec: number
  readonly bytes: Uint8Array
}

const require = createRequire(import.meta.url)
const zstdLevel = 3
const loaded: Pack[] = []

/** The batch was unpacked before, so its package is installed. */
const loaders: Readonly<Record<CodecName, () => Pack>> = {
  none: () => (bytes) => bytes,
  gzip: () => (bytes) => zlib.gzipSync(bytes),
  snappy() {
    const snappy: { compressSync(input: Uint8Array, options: object): Uint8Array } = require('snappy')
    return (bytes) => xerialFrame(bytes, (block) => snappy.compressSync(block, { copyOutputData: true }))
  },
  lz4: () => require('lz4-napi').compressFrameSync,
  zstd() {
    // Node.js has it from 22.15 on.
    const { zstdCompressSync } = zlib as { zstdCompressSync?: Pack }
    if (zstdCompressSync !== undefined) return zstdCompressSync
    const encoder: { encodeSync: Pack } = new (require('@toondepauw/node-zstd').Encoder)(zstdLevel)
    return (bytes) => encoder.encodeSync(bytes)
  },
}

/**
 * The producer may have compressed harder than this does. Then gzip gets a try, which every client reads.
 * Undefined: the records don't fit into `maxBytes`.
 */
export function pack(records: Buffer, codec: number, maxBytes: number): Packed | undefined {
  let packed = { codec, bytes: (loaded[codec] ??= loaders[codecNames[codec]!]())(records) }
  if (packed.bytes.length > maxBytes) {
    packed = { codec: codecNames.indexOf('gzip'), bytes: zlib.gzipSync(records, { level: 9 }) }
  }
  const { bytes } = packed
  if (bytes.length > maxBytes) return undefined
  if (packed.codec === 0) return packed
  // The original is about to be deleted.
  const readBack = unpack(packed.codec, bytes, 0, bytes.length, defaultMaxDecompressedBytes)
  assert(records.equals(readBack), 'compressed records unpack to something else')
  return packed
}
