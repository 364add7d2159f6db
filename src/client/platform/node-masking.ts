/**
 * The native masking of WebSocket frames, from the optional package bufferutil.
 * Runs on: main thread of clients and of the broker. Touches: the module loader.
 */
import { loadPackage } from './node-packages.js'

export interface Masking {
  readonly mask: (source: Uint8Array, mask: Uint8Array, into: Uint8Array, at: number, lengthBytes: number) => void
  readonly unmask: (payload: Uint8Array, mask: Uint8Array) => void
}

let loaded: { readonly masking?: Masking } | undefined

/** Returns undefined if the package is missing, which only costs speed. */
export function loadMasking(): Masking | undefined {
  try {
    loaded ??= { masking: loadPackage('bufferutil') as Masking }
  } catch {
    loaded = {}
  }
  return loaded.masking
}
