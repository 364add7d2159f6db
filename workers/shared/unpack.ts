/**
 * Unpacks compressed batches within a worker. It may block, and its event loop turns between batches, which
 * native codecs need to free their memory.
 * Runs on: workers with an event loop. Touches: the module loader, once a package.
 */
import { createRequire } from 'node:module'
import * as zlib from 'node:zlib'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { codecLoader } from '#core/storage/log/codec-table.js'
import { codecNames } from '#core/storage/log/record-batch.js'
import { maxUnpackedBytes } from '#core/storage/log/unpacked-size.js'

/** Returns undefined if the codec's package is not installed. */
export const codecOf = codecLoader({ loadPackage: createRequire(import.meta.url), zlib, buffers: Buffer })

/** Throws UNSUPPORTED_COMPRESSION_TYPE, CORRUPT_MESSAGE and MESSAGE_TOO_LARGE. */
export function unpack(codec: number, bytes: Uint8Array, start: number, end: number, maxBytes: number): Uint8Array {
  const unpacker = codecOf(codecNames[codec])?.unpack
  const name = codecNames[codec] ?? `codec ${codec}`
  if (unpacker === undefined) {
    throw new StreamBusError('UNSUPPORTED_COMPRESSION_TYPE', `the broker lacks the package for ${name}`)
  }
  const packed = bytes.subarray(start, end)
  try {
    if (maxUnpackedBytes(codec, packed, maxBytes + 1) <= maxBytes) return unpacker(packed)
  } catch (cause) {
    throw new StreamBusError('CORRUPT_MESSAGE', `a batch can't be unpacked as ${name}`, { cause })
  }
  throw new StreamBusError('MESSAGE_TOO_LARGE', `a batch unpacks to more than ${maxBytes} bytes`)
}
