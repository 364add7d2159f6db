/**
 * The end of a shard's reply to a refused batch, which names its bad records: the index of the first as u32, and one
 * bit for that record and each that follows. A list would need far more of the reserved space in the reply ring.
 * Runs on: front-end threads, shards. Touches: the frame that it is given.
 */
const maxBitmapBytes = 1024

/** The front end reserves this much, by the count in the batch's header. A batch of one record needs none. */
export function refusalBytesFor(recordCount: number): number {
  return recordCount < 2 ? 0 : 4 + Math.min(maxBitmapBytes, Math.ceil(recordCount / 8))
}

/** Leaves out the indexes for which there is no space. There must be at least one, and they must ascend. */
export function writeRefusal(view: DataView, at: number, sizeBytes: number, indexes: readonly number[]): void {
  const first = indexes[0]!
  view.setUint32(at, first, true)
  const bits = new Uint8Array(view.buffer, view.byteOffset + at + 4, sizeBytes - 4).fill(0)
  for (const index of indexes) {
    const bit = index - first
    if (bit >> 3 < bits.length) bits[bit >> 3]! |= 1 << (bit & 7)
  }
}

export function readRefusal(view: DataView, at: number, sizeBytes: number): number[] {
  const first = view.getUint32(at, true)
  const indexes: number[] = []
  for (let bit = 0; bit < (sizeBytes - 4) * 8; bit++) {
    if ((view.getUint8(at + 4 + (bit >> 3)) >> (bit & 7)) & 1) indexes.push(first + bit)
  }
  return indexes
}
