/**
 * Loads the codecs in Node.js on first use: snappy and lz4 from optional packages, the others from zlib.
 * Runs on: main thread of clients. Touches: the module loader, once a package.
 *
 * The packages free their output only when the event loop turns. Neither takes a limit, so the size is checked
 * first.
 */
import * as zlib from 'node:zlib'
import { type Codec, codecLoader, codecPackages } from '#core/storage/log/codec-table.js'
import { codecNames } from '#core/storage/log/record-batch.js'
import { maxUnpackedBytes } from '#core/storage/log/unpacked-size.js'
import { loadPackage } from './node-packages.js'
import type { PackerName, ReadyPacker } from './platform.js'

const codecOf = codecLoader({ loadPackage, zlib, buffers: Buffer })
const packers = new Map<PackerName, ReadyPacker | undefined>()

export function nodePackerRemedy(name: PackerName): string {
  if (name === 'gzip' || name === 'zstd') return `Use a build of Node.js whose zlib has ${name}.`
  return `Install the package: npm install ${codecPackages[name].name}@${codecPackages[name].testedVersion}`
}

/** Returns undefined if the codec's package is not installed. */
export function nodePacker(name: PackerName): ReadyPacker | undefined {
  if (!packers.has(name)) packers.set(name, packerOf(name, codecOf(name)))
  return packers.get(name)
}

function packerOf(name: PackerName, codec: Codec | undefined): ReadyPacker | undefined {
  if (codec === undefined) return undefined
  const id = codecNames.indexOf(name)
  return {
    pack: name === 'gzip' ? (bytes) => zlib.gzipSync(bytes, { level: zlib.constants.Z_BEST_SPEED }) : codec.pack,
    unpack(bytes, maxBytes) {
      if (!codec.takesLimit && maxUnpackedBytes(id, bytes, maxBytes) > maxBytes) return undefined
      try {
        return codec.unpack(bytes, maxBytes)
      } catch (error) {
        // Errors of zlib have a code.
        if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') return undefined
        throw error
      }
    },
  }
}
