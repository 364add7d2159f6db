/**
 * Compresses the remaining records of a batch.
 * Runs on: job workers. Touches: the module loader, once a package.
 */
import { defaultMaxDecompressedBytes } from '#core/base/config/buffer-sizes.js'
import { gzipSync } from 'node:zlib'
import { assert } from '#core/base/errors/assert.js'
import { codecNames } from '#core/storage/log/record-batch.js'
import { codecOf, unpack } from '../../shared/unpack.js'

export interface Packed {
  readonly codec: number
  readonly bytes: Uint8Array
}

/**
 * The producer may have compressed harder than this does. In that case, tries gzip, which every client can read.
 * Returns undefined if the records don't fit into `maxBytes`.
 */
export function pack(records: Buffer, codec: number, maxBytes: number): Packed | undefined {
  // The batch was unpacked before, so its package is installed.
  let packed: Packed = { codec, bytes: codec === 0 ? records : codecOf(codecNames[codec])!.pack(records) }
  if (packed.bytes.length > maxBytes) {
    packed = { codec: codecNames.indexOf('gzip'), bytes: gzipSync(records, { level: 9 }) }
  }
  const { bytes } = packed
  if (bytes.length > maxBytes) return undefined
  if (packed.codec === 0) return packed
  // Verify the round trip, because the original is about to be deleted.
  const readBack = unpack(packed.codec, bytes, 0, bytes.length, defaultMaxDecompressedBytes)
  assert(records.equals(readBack), 'compressed records unpack to something else')
  return packed
}
