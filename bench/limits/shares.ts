/**
 * Which limits of the machine the tables show beside a row. The limits are rows of bench/single/rows.ts.
 * Runs on: main, and tests. Touches: nothing.
 */
import type { Share } from '../runner/benchmark.js'

const mebibyte = 1 << 20

function shareOf(row: string, title: string, bytesPerRecord: number): Share {
  return { row, title, figure: 'mebibytesPerSecond', of: 'recordsPerSecond', factor: (100 * bytesPerRecord) / mebibyte }
}

/** All copies of a cluster share this machine's disk and loopback. */
export function readShares(recordBytes: number, copies = 1): Share[] {
  return [shareOf('loopback', "% of loopback's LIMIT MiB/s", recordBytes * copies)]
}

/** A single copy may bypass the journal, so its limit is that of a segment alone. */
export function writeShares(recordBytes: number, copies = 1): Share[] {
  const row = copies === 1 ? 'raw-segment' : 'raw-journal'
  const disk = shareOf(row, "% of the disk's LIMIT MiB/s", recordBytes * copies)
  return [disk, ...readShares(recordBytes, copies)]
}

/** `row` measures synced writes at the same rate. */
export function latencyShares(row: string): Share[] {
  return [
    { row, title: "times the disk's P50 of LIMIT ms", figure: 'p50Ms', of: 'p50Ms', factor: 1 },
    { row, title: "times the disk's P99 of LIMIT ms", figure: 'p99Ms', of: 'p99Ms', factor: 1 },
  ]
}
