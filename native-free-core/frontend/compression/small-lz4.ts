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
  for (let at = headerBytes, into = 0; into >= 0;) {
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

/**
 * Unpacks input[start, end) into output[first, limit). Returns where it ends, or -1. Four bytes must follow `end`.
 * `| 0` saves V8's overflow checks. With the first copy outside its loop, that takes a fifth off the time.
 */
function unpackBlock(input: DataView, start: number, end: number, first: number, limit: number): number {
  const view = outputView
  let at = start | 0
  let into = first | 0
  let matchStart = -1
  while (at < end) {
    const token = input.getUint8(at++)
    let length = token >> 4
    if (length === 15) for (let more = 255; more === 255 && at < end; length += more) more = input.getUint8(at++)
    if (((at + length) | 0) > end || ((into + length) | 0) > limit) return -1
    view.setInt32(into, input.getInt32(at, true), true)
    for (let done = 4; done < length; done += 4) {
      view.setInt32((into + done) | 0, input.getInt32((at + done) | 0, true), true)
    }
    at = (at + length) | 0
    into = (into + length) | 0
    if (at === end) {
      const endsWell = matchStart < 0 ? length > 0 : length >= lastLiteralBytes && into - matchStart >= lastMatchBytes
      return endsWell ? into : -1
    }
    const distance = input.getUint16(at, true)
    at = (at + 2) | 0
    length = (token & 15) + 4
    if (length === 19) for (let more = 255; more === 255 && at < end; length += more) more = input.getUint8(at++)
    const matchEnd = (into + length) | 0
    if (distance === 0 || ((into - distance) | 0) < first || matchEnd > limit) return -1
    matchStart = into
    if (distance < 4) for (; into < matchEnd; into++) view.setUint8(into, view.getUint8(into - distance))
    for (; into < matchEnd; into = (into + 8) | 0) {
      const from = (into - distance) | 0
      view.setInt32(into, view.getInt32(from, true), true)
      view.setInt32((into + 4) | 0, view.getInt32((from + 4) | 0, true), true)
    }
    into = matchEnd
  }
  return -1
}
