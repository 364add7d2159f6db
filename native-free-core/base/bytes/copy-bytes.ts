/**
 * Copies records into or out of shared memory. V8's `set` does that byte by byte unless both sides are aligned alike:
 * 256 KiB take 200 µs, where a plain memcpy takes 25. Buffer's `fill` is a memcpy on every release of Node.js.
 * Runs on: every thread. Touches: the bytes it is given.
 */

type Fill = (this: Uint8Array, from: Uint8Array, start: number, end: number) => unknown

/** Below this, the native call costs more than it saves. */
const nativeFromBytes = 512
/** Undefined in browsers. */
const fill = (globalThis as { Buffer?: { prototype: { fill: Fill } } }).Buffer?.prototype.fill

/** Works like `into.set(from, at)`. The two must not overlap. */
export function copyBytes(from: Uint8Array, into: Uint8Array, at: number): void {
  if (fill === undefined || from.length < nativeFromBytes) into.set(from, at)
  else fill.call(into, from, at, at + from.length)
}
