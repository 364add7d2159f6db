/**
 * Decompresses gzip with fflate and a limit on the output size, because browsers have no synchronous gunzip.
 * A page loads it when it receives its first compressed batch.
 * Runs on: browsers, main thread and workers. Touches: the bytes it is given.
 */
import { Gunzip } from 'fflate'

/**
 * Input is decompressed in steps of this size, and the limit is checked between them. A step expands at most 1032-fold.
 */
const stepBytes = 8 * 1024

/**
 * Returns undefined if the output exceeds `maxBytes`. Throws for invalid, truncated or multi-member gzip. fflate would
 * return only the first member, and no producer of record batches writes several.
 */
export function gunzip(bytes: Uint8Array, maxBytes: number): Uint8Array | undefined {
  const parts: Uint8Array[] = []
  let sizeBytes = 0
  const unpacker = new Gunzip((part) => {
    parts.push(part)
    sizeBytes += part.length
  })
  for (let start = 0; start === 0 || start < bytes.length; start += stepBytes) {
    const end = start + stepBytes
    unpacker.push(bytes.subarray(start, end), end >= bytes.length)
    if (sizeBytes > maxBytes) return undefined
  }
  if (sizeBytes % 2 ** 32 !== lengthAtEnd(bytes)) throw new Error('it is cut short, or has several members')
  return joined(parts, sizeBytes)
}

/** Returns the last member's uncompressed length, as recorded by its writer. */
function lengthAtEnd(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getUint32(bytes.length - 4, true)
}

function joined(parts: readonly Uint8Array[], sizeBytes: number): Uint8Array {
  const whole = new Uint8Array(sizeBytes)
  let position = 0
  for (const part of parts) {
    whole.set(part, position)
    position += part.length
  }
  return whole
}
