/**
 * Empty batches that stand in for deleted or compacted ones when a copy catches up. They fill the offsets and carry the
 * producers' last sequences, like the empty batches of Kafka's compaction. As a result the copy only ever appends, and
 * still recognises a resent batch.
 * Runs on: shard worker. Touches: nothing.
 */
import { writeInt64 } from '#core/base/bytes/int64.js'
import type { ProducerState } from '#core/storage/log/producer-state.js'
import {
  assignBatch,
  batchHeaderBytes,
  BatchLayout,
  batchMagic,
  batchPrefixBytes,
  correctMaxTimestamp,
} from '#core/storage/log/record-batch.js'
import { encodeMarker } from '#core/storage/transactions/marker.js'

/** A batch's last offset delta is an i32. */
const maxOffsets = 2 ** 30
const nobody = { producerId: -1, epoch: -1, baseSequence: -1 }

/**
 * Covers `startOffset` up to `endOffset`, in parts. Each part ends where a real batch ended, so the copy can continue
 * with real batches after any of them.
 */
export function* gapBatches(producers: ProducerState, startOffset: number, endOffset: number): Generator<Uint8Array[]> {
  const remembered = producers.ids
    .flatMap((producerId) => standInsOf(producers, producerId))
    .filter(({ baseOffset }) => baseOffset >= startOffset && baseOffset < endOffset)
    .sort((one, other) => one.baseOffset - other.baseOffset)
  let offset = startOffset
  for (const { baseOffset, lastOffset, encode } of remembered) {
    yield [...anonymousGaps(offset, baseOffset), encode()]
    offset = lastOffset + 1
  }
  if (offset < endOffset) yield [...anonymousGaps(offset, endOffset)]
}

interface StandIn {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly encode: () => Uint8Array
}

function standInsOf(producers: ProducerState, producerId: number): StandIn[] {
  const { epoch, endedSerial: serial, markerOffset } = producers.factsOf(producerId)!
  const batches = producers.batchesOf(producerId).map(({ baseOffset, lastOffset, baseSequence }) => ({
    baseOffset,
    lastOffset,
    encode: () => emptyBatch(baseOffset, lastOffset + 1, { producerId, epoch, baseSequence }),
  }))
  // A producer's last marker is gone only if all records before it are deleted, so its outcome doesn't matter.
  const encode = (): Uint8Array => {
    const bytes = encodeMarker({ producerId, epoch, serial, isCommit: false }, 0)
    assignBatch(new DataView(bytes.buffer), 0, markerOffset, -1)
    return bytes
  }
  return markerOffset < 0 ? batches : [...batches, { baseOffset: markerOffset, lastOffset: markerOffset, encode }]
}

export function* anonymousGaps(startOffset: number, endOffset: number): Generator<Uint8Array> {
  for (let offset = startOffset; offset < endOffset; offset += maxOffsets) {
    yield emptyBatch(offset, Math.min(offset + maxOffsets, endOffset), nobody)
  }
}

function emptyBatch(baseOffset: number, endOffset: number, producer: typeof nobody): Uint8Array {
  const bytes = new Uint8Array(batchHeaderBytes)
  const view = new DataView(bytes.buffer)
  assignBatch(view, 0, baseOffset, -1)
  view.setInt32(BatchLayout.lengthAt, batchHeaderBytes - batchPrefixBytes)
  view.setInt8(BatchLayout.magicAt, batchMagic)
  view.setInt32(BatchLayout.lastOffsetDeltaAt, endOffset - baseOffset - 1)
  writeInt64(view, BatchLayout.producerIdAt, producer.producerId)
  view.setInt16(BatchLayout.producerEpochAt, producer.epoch)
  view.setInt32(BatchLayout.baseSequenceAt, producer.baseSequence)
  // This sets the CRC. With time 0 the batch never keeps a segment from expiring.
  correctMaxTimestamp(bytes, view, 0, 0)
  return bytes
}
