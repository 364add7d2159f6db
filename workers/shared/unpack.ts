/**
 * Unpacks compressed batches within a worker. It may block, and its event loop turns between batches, which
 * native codecs need to free their memory.
 * Runs on: workers with an event loop. Touches: the module loader, once a package.
 */
import { createRequire } from 'node:module'
import * as zlib from 'node:zlib'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { codecNames } from '#core/storage/log/record-batch.js'
import { maxUnpackedBytes } from '#core/storage/log/unpacked-size.js'
import { xerialBlocks } from '#core/storage/log/xerial.js'

type Unpack = (bytes: Buffer) => Uint8Array

interface Snappy {
  uncompressSync(input: Uint8Array, options: { copyOutputData: boolean }): Uint8Array
}

interface Lz4 {
  decompressFrameSync(data: Buffer): Uint8Array
}

interface Zstd {
  readonly Decoder: new () => { decodeSync(data: Buffer): Uint8Array }
}

const require = createRequire(import.meta.url)
const unpackers = new Map<number, Unpack | undefined>()

/** Throws UNSUPPORTED_COMPRESSION_TYPE, CORRUPT_MESSAGE and MESSAGE_TOO_LARGE. */
export function unpack(codec: number, bytes: Uint8Array, start: number, end: number, maxBytes: number): Uint8Array {
  if (!unpackers.has(codec)) unpackers.set(codec, load(codec))
  const unpacker = unpackers.get(codec)
  const name = codecNames[codec] ?? `codec ${codec}`
  if (unpacker === undefined) {
    throw new StreamBusError('UNSUPPORTED_COMPRESSION_TYPE', `the broker lacks the package for ${name}`)
  }
  const packed = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start)
  try {
    if (maxUnpackedBytes(codec, packed, maxBytes + 1) <= maxBytes) return unpacker(packed)
  } catch (cause) {
    throw new StreamBusError('CORRUPT_MESSAGE', `a batch can't be unpacked as ${name}`, { cause })
  }
  throw new StreamBusError('MESSAGE_TOO_LARGE', `a batch unpacks to more than ${maxBytes} bytes`)
}

/** Undefined: its package is not installed. */
function load(codec: number): Unpack | undefined {
  const name = codecNames[codec]
  try {
    if (name === 'gzip') return (bytes) => zlib.gunzipSync(bytes)
    if (name === 'snappy') return unpackerOfSnappy(require('snappy') as Snappy)
    if (name === 'lz4') return (require('lz4-napi') as Lz4).decompressFrameSync
    // Of Node.js 22.15 and later.
    const { zstdDecompressSync } = zlib as { zstdDecompressSync?: Unpack }
    if (zstdDecompressSync !== undefined) return (bytes) => zstdDecompressSync(bytes)
    const decoder = new (require('@toondepauw/node-zstd') as Zstd).Decoder()
    return (bytes) => decoder.decodeSync(bytes)
  } catch {
    return undefined
  }
}

function unpackerOfSnappy({ uncompressSync }: Snappy): Unpack {
  return (bytes) => Buffer.concat(xerialBlocks(bytes).map((block) => uncompressSync(block, { copyOutputData: true })))
}
