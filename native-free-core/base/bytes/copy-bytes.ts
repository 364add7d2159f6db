/**
 * Copies records into or out of shared memory. V8's `set` does that byte by byte unless both sides are aligned alike:
 * 256 KiB take 200 µs, where a plain memcpy takes 25.
 * Runs on: every thread. Touches: the bytes it is given.
 */

type Fill = (this: Uint8Array, from: Uint8Array, start: number, end: number) => unknown

/** Below this, the native call costs more than it saves. */
const nativeFromBytes = 512
let fill: Fill | undefined

/** Pass the prototype of Node's `Buffer`, whose `fill` is a memcpy on every release. It applies to this thread only. */
export function setNativeCopy(prototype: { readonly fill: Fill }): void {
  fill = prototype.fill
}

/** Works like `into.set(from, at)`. The two must not overlap. */
export function copyBytes(from: Uint8Array, into: Uint8Array, at: number): void {
  if (fill === undefined || from.length < nativeFromBytes) into.set(from, at)
  else fill.call(into, from, at, at + from.length)
}

/** Works like `new Uint8Array(from)`. */
export function copyOfBytes(from: Uint8Array): Uint8Array {
  const copy = new Uint8Array(from.length)
  copyBytes(from, copy, 0)
  return copy
}
