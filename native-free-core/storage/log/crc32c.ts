/**
 * CRC-32C (Castagnoli), the checksum of record batches, journals and snapshots.
 * Runs on: every thread, and browsers. Touches: the bytes it is given.
 *
 * Slicing by eight: eight tables let one step take eight bytes (Kounavis and Berry, 2005). The native one is several
 * times faster on long batches, but its call costs about 150 ns: `npm run bench -- gate --only crc`.
 */

const polynomial = 0x82f63b78
const tables = buildTables()
const [t0, t1, t2, t3, t4, t5, t6, t7] = tables as [
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
]

function buildTables(): Int32Array[] {
  const all = Array.from({ length: 8 }, () => new Int32Array(256))
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ polynomial : crc >>> 1
    all[0]![byte] = crc
  }
  for (let byte = 0; byte < 256; byte++) {
    for (let table = 1; table < 8; table++) {
      const before = all[table - 1]![byte]!
      all[table]![byte] = (before >>> 8) ^ all[0]![before & 255]!
    }
  }
  return all
}

/**
 * Returns the unsigned CRC-32C of bytes[start, end). To continue a checksum, pass the result for the preceding bytes as
 * `seed`.
 */
export function crc32c(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  let crc = ~seed
  let at = start
  for (const last = end - 8; at <= last; at += 8) {
    const low = crc ^ (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24))
    crc =
      t7[low & 255]! ^
      t6[(low >>> 8) & 255]! ^
      t5[(low >>> 16) & 255]! ^
      t4[low >>> 24]! ^
      t3[bytes[at + 4]!]! ^
      t2[bytes[at + 5]!]! ^
      t1[bytes[at + 6]!]! ^
      t0[bytes[at + 7]!]!
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ t0[(crc ^ bytes[at]!) & 255]!
  return ~crc >>> 0
}

/** CRC-32C of a whole view, unsigned; `seed` as above. */
export type NativeCrc32c = (bytes: Uint8Array, seed?: number) => number

/** Below this length the table is faster than the call of the native one (both take about 170 ns at 256 bytes). */
export const nativeFromBytes = 256

let native: NativeCrc32c | undefined

/** Makes `crc32cOf` use a native implementation in this thread. Pass undefined to go back to the table. */
export function setNativeCrc32c(implementation: NativeCrc32c | undefined): void {
  native = implementation
}

/** Returns the CRC-32C of bytes[start, end), using the fastest implementation that this thread has. */
export function crc32cOf(bytes: Uint8Array, start = 0, end = bytes.length, seed = 0): number {
  if (native === undefined || end - start < nativeFromBytes) return crc32c(bytes, start, end, seed)
  return native(bytes.subarray(start, end), seed)
}
