/**
 * Batches that consumers can't read, whole or in part: the faulty ones packed, packings that are faulty themselves, and
 * some with known damage.
 * Runs on: the test process. Touches: nothing.
 */
import { gzipSync } from 'node:zlib'
import { batchHeaderBytes, BatchLayout } from '#core/storage/log/record-batch.js'
import { nodePacker } from '#src/client/platform/node-packers.js'
import { batchAround, faultyPlainBatches, type RawRecord, recordsOf } from './faulty-batches.js'

interface Named {
  readonly name: string
  /** Made when it is needed: some are large. */
  make(): Uint8Array
}

const zstd = nodePacker('zstd')!
const lz4 = nodePacker('lz4')!
const sound = recordsOf([{}, {}, {}])
const noise = new Uint8Array(40).fill(0x5a)
const tooLarge = () => Buffer.alloc((64 << 20) + 1)

function packed({ name, bytes }: { name: string; bytes: Uint8Array }): Named[] {
  const records = bytes.subarray(batchHeaderBytes)
  const count = Buffer.from(bytes).readInt32BE(BatchLayout.recordCountAt)
  return [
    { name: `${name}, in gzip`, make: () => batchAround(gzipSync(records), { count, codec: 1 }) },
    { name: `${name}, in lz4`, make: () => batchAround(lz4.pack(records), { count, codec: 3 }) },
    { name: `${name}, in zstd`, make: () => batchAround(zstd.pack(records), { count, codec: 4 }) },
  ]
}

const packings: readonly (readonly [name: string, codec: number, pack: () => Uint8Array])[] = [
  ['gzip that is noise', 1, () => noise],
  ['snappy that is noise', 2, () => noise],
  ['lz4 that is noise', 3, () => noise],
  ['zstd that is noise', 4, () => noise],
  ['gzip, marked as zstd', 4, () => gzipSync(sound)],
  ['zstd, marked as gzip', 1, () => zstd.pack(sound)],
  ['one byte as gzip', 1, () => new Uint8Array(1)],
  ['a truncated gzip', 1, () => gzipSync(sound).subarray(0, -12)],
  ['a truncated zstd', 4, () => zstd.pack(sound).subarray(0, -4)],
  ['gzip of nothing', 1, () => gzipSync('')],
  ['gzip of more than 64 MiB', 1, () => gzipSync(tooLarge())],
  ['zstd of more than 64 MiB', 4, () => zstd.pack(tooLarge())],
]

export const faultyPackedBatches: readonly Named[] = [
  ...faultyPlainBatches.flatMap(packed),
  ...packings.map(([name, codec, pack]) => ({ name, make: () => batchAround(pack(), { count: 3, codec }) })),
]

/** Three records that can be read. */
export function soundBatch(): Uint8Array {
  return batchAround(sound, { count: 3 })
}

/** Three records, of which the second can't be read. */
export function batchWithOneUnreadable(): Uint8Array {
  return batchAround(recordsOf([{}, { headerCount: -1 }, {}]), { count: 3 })
}

/** Records with right lengths, of which none can be read. */
export function batchOfUnreadable(count: number): Uint8Array {
  return batchAround(recordsOf(Array<RawRecord>(count).fill({ headerCount: -1 })), { count })
}
