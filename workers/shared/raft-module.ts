/**
 * Loads etcd's raft: the module that the build unpacked beside the bundle, or the compressed one of the source tree.
 * Runs on: the metadata worker, shards in a cluster. Touches: the module's file (read only, not data: no Disk).
 */
import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type * as V8 from 'node:v8'
import type * as Zlib from 'node:zlib'
import { MessageChannel } from 'node:worker_threads'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { guardZlib } from './guard-zlib.js'

const places = ['./raft.wasm', '../../native-free-core/cluster/metadata/raft/raft.wasm.br']

/** About 10 ms unpacked, 25 ms compressed. Throws UNSUITABLE_RUNTIME when the file is not there. */
export function loadRaftModule(base = import.meta.url): WebAssembly.Module {
  const url = places.map((place) => new URL(place, base)).find((candidate) => existsSync(candidate))
  if (url === undefined) {
    throw new StreamBusError('UNSUITABLE_RUNTIME', `${new URL(places[0]!, base).pathname} is missing`, {
      remedy: 'Build again: npm run build.',
    })
  }
  // These aren't static imports, because a standalone broker's shards include this file too, and would load both for
  // nothing.
  const load = createRequire(import.meta.url)
  const { setFlagsFromString } = load('node:v8') as typeof V8
  const zlib = (): typeof Zlib => {
    guardZlib()
    return load('node:zlib') as typeof Zlib
  }
  // Validating each function on its first call halves the load time (measured: from 16 to 8 ms).
  setFlagsFromString('--wasm-lazy-validation')
  // With V8's default, Go's start alone gets code optimised, which costs an idle broker several MB.
  setFlagsFromString('--wasm-tiering-budget=15000000')
  const bytes = readFileSync(url)
  const unpacked = url.pathname.endsWith('.br') ? zlib().brotliDecompressSync(bytes) : bytes
  const module = new WebAssembly.Module(unpacked)
  release(unpacked.buffer as ArrayBuffer)
  return module
}

/**
 * Frees the memory at once, by transferring it to a port and closing that. A thread that allocates so little would
 * collect it only hours later.
 */
function release(memory: ArrayBuffer): void {
  const { port1, port2 } = new MessageChannel()
  port1.postMessage(undefined, [memory])
  port1.close()
  port2.close()
}
