/**
 * Recognises the encoding of a text by its first bytes.
 * Runs on: every thread. Touches: the bytes it is given.
 */

export interface Detected {
  readonly encoding: 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32'
  /** The length of the byte order mark; 0 if there is none. */
  readonly markBytes: number
}

/** Only this many bytes at the start are examined. */
const sampleBytes = 1024
const lineFeed = 10

const marks: readonly (readonly [Detected['encoding'], readonly number[]])[] = [
  ['utf-8', [0xef, 0xbb, 0xbf]],
  ['utf-32', [0xff, 0xfe, 0, 0]],
  ['utf-32', [0, 0, 0xfe, 0xff]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
]
const unmarkedUtf8: Detected = { encoding: 'utf-8', markBytes: 0 }

/** Whether `head` is enough for `detectEncoding`. One line is, so that a slow pipe's first line doesn't wait. */
export function isEnoughToDetect(head: Uint8Array): boolean {
  if (head.length >= sampleBytes) return true
  const marked = markOf(head)
  if (marked?.encoding.startsWith('utf-16') === true) return unitsOf(head, marked.encoding).includes(lineFeed)
  // In UTF-16 and UTF-32, a line feed has zeros beside it.
  return head.includes(lineFeed) && (head.includes(0) ? head.length >= 8 : head.length > 1)
}

/**
 * UTF-8 stands for every encoding that leaves ASCII as it is. Input that `mayBeBinary` needs more evidence than text:
 * any bytes can begin like UTF-16.
 */
export function detectEncoding(head: Uint8Array, mayBeBinary: boolean): Detected {
  const sample = head.subarray(0, sampleBytes)
  const marked = markOf(sample)
  if (marked !== undefined) {
    const isInDoubt = mayBeBinary && marked.markBytes === 2
    return isInDoubt && !mayBeUtf16(sample.subarray(2), marked.encoding) ? unmarkedUtf8 : marked
  }
  if (!sample.includes(0)) return unmarkedUtf8
  if (beginsAsUtf32(sample)) return { encoding: 'utf-32', markBytes: 0 }
  for (const encoding of ['utf-16le', 'utf-16be'] as const) {
    const units = unitsOf(sample, encoding)
    if ((!mayBeBinary && isAsciiText(units[0] ?? 0)) || readsAsText(units)) return { encoding, markBytes: 0 }
  }
  return unmarkedUtf8
}

function markOf(bytes: Uint8Array): Detected | undefined {
  const found = marks.find(([, mark]) => mark.every((byte, index) => bytes[index] === byte))
  return found && { encoding: found[0], markBytes: found[1].length }
}

function unitsOf(bytes: Uint8Array, encoding: string): number[] {
  const high = encoding === 'utf-16le' ? 1 : 0
  return Array.from({ length: bytes.length >> 1 }, (_, at) => (bytes[2 * at + high]! << 8) | bytes[2 * at + 1 - high]!)
}

function isAsciiText(unit: number): boolean {
  return unit < 0x7f && !isControl(unit)
}

/** Tab, line ends, form feed and the escape that starts a colour code all occur in text. */
function isControl(unit: number): boolean {
  return unit < 32 && !(unit >= 9 && unit <= 13) && unit !== 27
}

function isMostlyAscii(units: readonly number[]): boolean {
  return 2 * units.filter(isAsciiText).length > units.length
}

function mayBeUtf16(afterMark: Uint8Array, encoding: string): boolean {
  const units = unitsOf(afterMark, encoding)
  if (units.includes(lineFeed) || isMostlyAscii(units)) return true
  return afterMark.length % 2 === 0 && !afterMark.includes(lineFeed) && !units.some(isControl)
}

/** Text in another script has little ASCII, but it has line ends. */
function readsAsText(units: readonly number[]): boolean {
  if (units.length < 2 || units.some(isControl)) return false
  const lineEnds = units.filter((unit) => unit === lineFeed || unit === 13).length
  return lineEnds >= 2 || (isMostlyAscii(units) && (lineEnds > 0 || units.length >= 4))
}

function beginsAsUtf32(sample: Uint8Array): boolean {
  if (sample.length < 8) return false
  const view = new DataView(sample.buffer, sample.byteOffset, sample.length)
  return [true, false].some((isLittleEndian) => {
    const points = Array.from({ length: sample.length >> 2 }, (_, at) => view.getUint32(4 * at, isLittleEndian))
    return points.every((point) => point < 0x2_0000 && !isControl(point)) && points.some(isAsciiText)
  })
}
