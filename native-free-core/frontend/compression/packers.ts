/**
 * The codecs as a front end compresses with them: on the threads of libuv.
 * Runs on: front-end threads. Touches: the module loader that it is given, once a package.
 */
import { type CodecTools, codecPackages } from '#core/storage/log/codec-table.js'
import { type CodecName, codecNames } from '#core/storage/log/record-batch.js'
import { xerialFrame } from '#core/storage/log/xerial.js'

export type Pack = (bytes: Uint8Array) => Promise<Uint8Array>

type Deflate = (bytes: Uint8Array, done: (error: Error | null, packed: Uint8Array) => void) => void

export interface PackerTools extends CodecTools {
  readonly zlib: CodecTools['zlib'] & { readonly gzip: Deflate; readonly zstdCompress: Deflate }
}

const packerTable: Readonly<Record<CodecName, (tools: PackerTools) => Pack>> = {
  none: () => async (bytes) => bytes,
  gzip: ({ zlib }) => promised(zlib.gzip),
  snappy({ loadPackage }) {
    const { compress } = loadPackage(codecPackages.snappy.name) as { compress: Pack }
    return async (bytes) => {
      // The first call only collects the blocks.
      const blocks: Uint8Array[] = []
      xerialFrame(bytes, (block) => (blocks.push(block), block.subarray(0, 0)))
      const packed: Uint8Array[] = []
      for (const block of blocks) packed.push(await compress(block))
      return xerialFrame(bytes, () => packed.shift()!)
    }
  },
  lz4: ({ loadPackage }) => (loadPackage(codecPackages.lz4.name) as { compressFrame: Pack }).compressFrame,
  zstd: ({ zlib }) => promised(zlib.zstdCompress),
}

function promised(deflate: Deflate): Pack {
  return (bytes) =>
    new Promise((resolve, reject) => deflate(bytes, (error, packed) => (error ? reject(error) : resolve(packed))))
}

/** The returned function loads a codec on first use. It returns undefined if the codec's package is not installed. */
export function packersWith(tools: PackerTools): (codec: number) => Pack | undefined {
  const loaded = new Map<number, Pack | undefined>()
  return (codec) => {
    try {
      if (!loaded.has(codec)) loaded.set(codec, packerTable[codecNames[codec]!](tools))
    } catch {
      loaded.set(codec, undefined)
    }
    return loaded.get(codec)
  }
}
