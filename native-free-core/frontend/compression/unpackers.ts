/**
 * Unpacks record batches on the threads of libuv, so that the front end goes on meanwhile.
 * Runs on: front-end threads. Touches: the module loader that it is given, once a package.
 *
 * snappy, lz4 and zstd are optional packages. None of them takes a limit: the caller knows how much will come.
 */
import { codecNames } from '#core/storage/log/record-batch.js'
import { xerialBlocks } from '#core/storage/log/xerial.js'
import type { Codecs, Unpack } from './packed-batches.js'

interface Snappy {
  uncompress(input: Uint8Array, options: { copyOutputData: boolean }): Promise<Uint8Array>
}

interface Lz4 {
  decompressFrame(data: Uint8Array): Promise<Uint8Array>
}

interface Zstd {
  readonly Decoder: new () => { decode(data: Uint8Array): Promise<Uint8Array> }
}

type Inflate = (
  bytes: Uint8Array,
  options: { maxOutputLength: number; chunkSize: number },
  done: (error: Error | null, unpacked: Uint8Array) => void,
) => void

/** What a thread brings of Node.js. */
export interface UnpackerTools {
  loadPackage(name: string): unknown
  /** `zstdDecompress` is in Node.js 22.15 and later. */
  readonly zlib: { readonly gunzip: Inflate; readonly zstdDecompress?: Inflate }
  readonly buffers: { from(memory: ArrayBufferLike, start: number, length: number): Uint8Array }
}

const smallestChunkBytes = 64
/** A frame of snappy may have thousands of blocks. */
const blocksPerTurn = 16

export function unpackersWith(tools: UnpackerTools): Codecs['unpackerOf'] {
  const loaded = new Map<number, Unpack | undefined>()
  return (codec) => {
    if (!loaded.has(codec)) loaded.set(codec, load(codec, tools))
    return loaded.get(codec)
  }
}

function load(codec: number, { loadPackage, zlib, buffers }: UnpackerTools): Unpack | undefined {
  const name = codecNames[codec]
  try {
    if (name === 'gzip') return bounded(zlib.gunzip)
    if (name === 'snappy') return snappyUnpacker(loadPackage('snappy') as Snappy)
    if (name === 'lz4') return (loadPackage('lz4-napi') as Lz4).decompressFrame
    if (zlib.zstdDecompress !== undefined) return bounded(zlib.zstdDecompress)
    const { Decoder } = loadPackage('@toondepauw/node-zstd') as Zstd
    return (bytes) => new Decoder().decode(buffers.from(bytes.buffer, bytes.byteOffset, bytes.length))
  } catch {
    return undefined
  }
}

/**
 * One piece takes everything: zlib would join several here, which takes 300 ms for 64 MiB. It has one byte more,
 * because zlib allocates another piece as soon as one is full.
 */
function bounded(inflate: Inflate): Unpack {
  return (bytes, maxBytes) => {
    const chunkSize = Math.max(maxBytes + 1, smallestChunkBytes)
    return new Promise((resolve, reject) => {
      inflate(bytes, { maxOutputLength: maxBytes, chunkSize }, (error, all) => (error ? reject(error) : resolve(all)))
    })
  }
}

function snappyUnpacker({ uncompress }: Snappy): Unpack {
  return async (bytes, maxBytes) => {
    const blocks = xerialBlocks(bytes)
    const unpacked = new Uint8Array(maxBytes)
    let sizeBytes = 0
    for (let first = 0; first < blocks.length; first += blocksPerTurn) {
      const some = blocks.slice(first, first + blocksPerTurn)
      for (const block of await Promise.all(some.map((one) => uncompress(one, { copyOutputData: true })))) {
        unpacked.set(block, sizeBytes)
        sizeBytes += block.length
      }
    }
    return unpacked.subarray(0, sizeBytes)
  }
}
