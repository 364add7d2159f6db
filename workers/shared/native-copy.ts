/**
 * Gives the core a plain memcpy. Buffer's `fill` is a memcpy on every release of Node.js.
 * Runs on: shards, once at their start. Touches: the core's choice of how to copy.
 */
import { setNativeCopy } from '#core/base/bytes/copy-bytes.js'

export function installNativeCopy(): void {
  setNativeCopy(
    (from, into, at) => void Buffer.from(into.buffer, into.byteOffset, into.length).fill(from, at, at + from.length),
  )
}
