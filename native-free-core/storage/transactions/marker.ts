/**
 * Markers: the control batches that end a producer's transaction in a partition, byte for byte Kafka's.
 * Runs on: shards, recovery, jobs. Touches: the bytes it is given. Big-endian.
 *
 *   key: version i16 = 0 | type i16 (0 abort, 1 commit)        value: version i16 = 0 | serial i32
 *
 * Kafka stores the coordinator's epoch where we store the serial. Both only grow, and both fence late markers.
 */
import { readInt64, writeInt64 } from '#core/base/bytes/int64.js'
import {
  BatchAttribute,
  batchHeaderBytes,
  BatchLayout,
  batchMagic,
  batchPrefixBytes,
  correctMaxTimestamp,
} from '../log/record-batch.js'

export interface Marker {
  readonly producerId: number
  /** Batches of lower epochs are refused from here on. */
  readonly epoch: number
  /** Numbers the transactions of a transactional id. */
  readonly serial: number
  readonly isCommit: boolean
}

export const markerBytes = 78
const typeAt = 68
const serialAt = 73
/** Length 16, no attributes, both deltas 0, a key of 4 bytes; then a value of 6 bytes. Lengths are zigzag varints. */
const recordStart = [32, 0, 0, 0, 8, 0, 0, 0, 0, 12]
const maxSerial = 0x7fff_ffff

export function nextSerial(serial: number): number {
  return (serial + 1) & maxSerial
}

/** Serials wrap, so the nearer side counts. Every serial comes after -1, which stands for none. */
export function isSerialAfter(serial: number, earlier: number): boolean {
  const distance = (serial - earlier) & maxSerial
  return serial >= 0 && (earlier < 0 || (distance > 0 && distance <= maxSerial / 2))
}

export function encodeMarker({ producerId, epoch, serial, isCommit }: Marker, timestamp: number): Uint8Array {
  const bytes = new Uint8Array(markerBytes)
  const view = new DataView(bytes.buffer)
  view.setInt32(BatchLayout.lengthAt, markerBytes - batchPrefixBytes)
  view.setInt8(BatchLayout.magicAt, batchMagic)
  view.setUint16(BatchLayout.attributesAt, BatchAttribute.transactional | BatchAttribute.control)
  writeInt64(view, BatchLayout.baseTimestampAt, timestamp)
  writeInt64(view, BatchLayout.producerIdAt, producerId)
  view.setInt16(BatchLayout.producerEpochAt, epoch)
  view.setInt32(BatchLayout.baseSequenceAt, -1)
  view.setInt32(BatchLayout.recordCountAt, 1)
  bytes.set(recordStart, batchHeaderBytes)
  view.setInt16(typeAt, isCommit ? 1 : 0)
  view.setInt32(serialAt, serial)
  // This sets the CRC.
  correctMaxTimestamp(bytes, view, 0, timestamp)
  return bytes
}

/** Returns undefined if the batch isn't a marker. A batch of a marker's size must be entirely within the view. */
export function markerAt(view: DataView, position: number): Marker | undefined {
  if ((view.getUint16(position + BatchLayout.attributesAt) & BatchAttribute.control) === 0) return undefined
  if (view.getInt32(position + BatchLayout.lengthAt) !== markerBytes - batchPrefixBytes) return undefined
  const type = view.getInt16(position + typeAt)
  if (type !== 0 && type !== 1) return undefined
  return {
    producerId: readInt64(view, position + BatchLayout.producerIdAt),
    epoch: view.getInt16(position + BatchLayout.producerEpochAt),
    serial: view.getInt32(position + serialAt),
    isCommit: type === 1,
  }
}
