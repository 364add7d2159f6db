/**
 * Copies records into or out of shared memory. V8's `set` does that byte by byte unless both sides are aligned alike:
 * 256 KiB take 200 µs, where a plain memcpy takes 25.
 * Runs on: every thread. Touches: the bytes it is given.
 */

type Copy = (from: Uint8Array, into: Uint8Array, at: number) => void

/** Below this, the native call costs more than it saves. */
const nativeFromBytes = 512
let native: Copy | undefined

/** Installs the native copy for this thread only. */
export function setNativeCopy(implementation: Copy): void {
  native = implementation
}

/** Works like `into.set(from, at)`. The two must not overlap. */
export function copyBytes(from: Uint8Array, into: Uint8Array, at: number): void {
  if (native === undefined || from.length < nativeFromBytes) into.set(from, at)
  else native(from, into, at)
}
