/**
 * Unpacks a small lz4 frame into one reused buffer. The native codec returns new memory for each frame, and the full
 * garbage collections that this causes cost several times as much as unpacking.
 * Runs on: front-end threads. Touches: its buffer. Formats: lz4_Frame_format and lz4_Block_format.
 */

export const maxSmallBytes = 256 * 1024
const magic = 0x184d2204
const headerBytes = 7
/** The largest block by the frame's descriptor and its checksum: independent blocks, and no optional field. */
const blockLimits = new Map([
  [0x604082, 64 * 1024],
  [0x6050fb, 256 * 1024],
])
const minMatchBytes = 4
/** A block ends with this many literals, and its last match begins at least this far from the end. */
const [lastLiteralBytes, lastMatchBytes] = [5, 12]
/** Copies advance by 8 bytes, so they may write past their end. */
const output = new Uint8Array(maxSmallBytes + 8)
const outputView = new DataView(output.buffer)

/**
 * The result is valid until the next call. It is undefined if the frame is damaged, too large or of another kind. The
 * native codec must then decide.
 */
export function unpackSmallLz4(bytes: Uint8Array): Uint8Array | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  if (bytes.length < headerBytes + 4 || view.getUint32(0, true) !== magic) return undefined
  const maxBlockBytes = blockLimits.get(view.getUint32(4) >>> 8)
  if (maxBlockBytes === undefined) return undefined
  for (let at = headerBytes, into = 0; into >= 0; ) {
    const word = view.getInt32(at, true)
    const start = at + 4
    if (word === 0) return start === bytes.length ? output.subarray(0, into) : undefined
    const sizeBytes = word & 0x7fff_ffff
    const limit = Math.min(maxSmallBytes, into + maxBlockBytes)
    at = start + sizeBytes
    if (sizeBytes === 0 || into + sizeBytes > limit || at + 4 > bytes.length) return undefined
    if (word > 0) into = unpackBlock(view, start, at, into, limit)
    else {
      output.set(bytes.subarray(start, at), into)
      into += sizeBytes
    }
  }
  return undefined
}

/** Unpacks input[start, end) into output[first, limit). Returns where it ends, or -1. Four bytes must follow `end`. */
function unpackBlock(input: DataView, start: number, end: number, first: number, limit: number): number {
  const view = outputView
  let at = start
  let into = first
  let minEnd = first + 1
  while (at < end) {
    const token = input.getUint8(at++)
    let length = token >> 4
    if (length === 15) for (let more = 255; more === 255 && at < end; length += more) more = input.getUint8(at++)
    if (at + length > end || into + length > limit) return -1
    for (let done = 0; done < length; done += 4) view.setInt32(into + done, input.getInt32(at + done, true), true)
    at += length
    into += length
    if (at === end) return into >= minEnd ? into : -1
    const distance = input.getUint16(at, true)
    at += 2
    length = token & 15
    if (length === 15) for (let more = 255; more === 255 && at < end; length += more) more = input.getUint8(at++)
    const matchEnd = into + length + minMatchBytes
    if (distance === 0 || distance > into - first || matchEnd > limit) return -1
    minEnd = Math.max(into + lastMatchBytes, matchEnd + lastLiteralBytes)
    if (distance < 4) for (; into < matchEnd; into++) view.setUint8(into, view.getUint8(into - distance))
    for (; into < matchEnd; into += 8) {
      view.setInt32(into, view.getInt32(into - distance, true), true)
      view.setInt32(into + 4, view.getInt32(into + 4 - distance, true), true)
    }
    into = matchEnd
  }
  return -1
}
