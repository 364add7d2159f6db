/**
 * The format of producer snapshots: Kafka's version 1. Big-endian.
 * Runs on: shards, recovery, `log dump`. Touches: the bytes it is given.
 *
 *  0             2             6         10
 *  +-------------+-------------+---------+- - - - - -+
 *  | version: i16| crc32c: u32 | count   | entries   |   crc: of everything from byte 6 on
 *  +-------------+-------------+---------+- - - - - -+
 *  entry:
 *  0             8        10              14            22             26          34            38             46
 *  +-------------+--------+---------------+-------------+--------------+-----------+-------------+--------------+
 *  | producer id | epoch  | last sequence | last offset | offset delta | timestamp | last serial | transaction's|
 *  | i64         | i16    | i32           | i64         | i32          | i64       | ended: i32  | first offset |
 *  +-------------+--------+---------------+-------------+--------------+-----------+-------------+--------------+
 * Kafka stores a producer's last batch. We store up to five, oldest first, as entries with the same producer id.
 * Kafka's reader keeps the last one. Ours keeps them all, so that duplicates are still detected after a restart.
 *
 * A producer's last marker is an entry with sequence -1, ahead of its batches. A partition with aborted transactions
 * has one entry of producer -1: its timestamp counts them, and its offset is that of the last one's marker.
 */
import { readInt64, writeInt64 } from '#core/base/bytes/int64.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { crc32cOf } from './crc32c.js'

export interface RememberedBatch {
  baseSequence: number
  lastSequence: number
  baseOffset: number
  lastOffset: number
  /** The largest timestamp in the batch. */
  timestamp: number
}

const maxSequence = 0x7fffffff

export const snapshotVersion = 1
export const snapshotEntryBytes = 46
export const SnapshotLayout = { versionAt: 0, crcAt: 2, countAt: 6, entriesAt: 10 } as const

const EntryLayout = {
  producerIdAt: 0,
  epochAt: 8,
  lastSequenceAt: 10,
  lastOffsetAt: 14,
  offsetDeltaAt: 22,
  timestampAt: 26,
  endedSerialAt: 34,
  transactionFirstOffsetAt: 38,
} as const

/** The fields that are repeated in all of a producer's entries. */
interface ProducerHead {
  readonly epoch: number
  readonly endedSerial: number
  readonly transactionFirstOffset: number
}

const nobody: ProducerHead = { epoch: -1, endedSerial: -1, transactionFirstOffset: -1 }

export class SnapshotWriter {
  private readonly bytes: Uint8Array
  private readonly view: DataView
  private at: number = SnapshotLayout.entriesAt

  constructor(entryCount: number) {
    this.bytes = new Uint8Array(SnapshotLayout.entriesAt + entryCount * snapshotEntryBytes)
    this.view = new DataView(this.bytes.buffer)
    this.view.setInt16(SnapshotLayout.versionAt, snapshotVersion)
    this.view.setInt32(SnapshotLayout.countAt, entryCount)
  }

  add(producerId: number, producer: ProducerHead, batch: Omit<RememberedBatch, 'baseSequence'>): void {
    const { view, at } = this
    writeInt64(view, at + EntryLayout.producerIdAt, producerId)
    view.setInt16(at + EntryLayout.epochAt, producer.epoch)
    view.setInt32(at + EntryLayout.lastSequenceAt, batch.lastSequence)
    writeInt64(view, at + EntryLayout.lastOffsetAt, batch.lastOffset)
    view.setInt32(at + EntryLayout.offsetDeltaAt, batch.lastOffset - batch.baseOffset)
    writeInt64(view, at + EntryLayout.timestampAt, batch.timestamp)
    view.setInt32(at + EntryLayout.endedSerialAt, producer.endedSerial)
    writeInt64(view, at + EntryLayout.transactionFirstOffsetAt, producer.transactionFirstOffset)
    this.at += snapshotEntryBytes
  }

  addMarker(producerId: number, producer: ProducerHead, offset: number): void {
    this.add(producerId, producer, { lastSequence: -1, baseOffset: offset, lastOffset: offset, timestamp: -1 })
  }

  addAborts(count: number, lastOffset: number): void {
    this.add(-1, nobody, { lastSequence: -1, baseOffset: lastOffset, lastOffset, timestamp: count })
  }

  finish(): Uint8Array {
    this.view.setUint32(SnapshotLayout.crcAt, crc32cOf(this.bytes, SnapshotLayout.countAt))
    return this.bytes
  }
}

export interface SnapshotEntry {
  readonly producerId: number
  readonly epoch: number
  readonly batch: RememberedBatch
  readonly endedSerial: number
  readonly transactionFirstOffset: number
}

/** The entry at byte `at` of a snapshot file. */
export function readSnapshotEntry(view: DataView, at: number): SnapshotEntry {
  const lastSequence = view.getInt32(at + EntryLayout.lastSequenceAt)
  const lastOffset = readInt64(view, at + EntryLayout.lastOffsetAt)
  const delta = view.getInt32(at + EntryLayout.offsetDeltaAt)
  // Sequences wrap after 2^31 - 1, so the first may be the larger number.
  const baseSequence = lastSequence >= delta ? lastSequence - delta : lastSequence - delta + maxSequence + 1
  const timestamp = readInt64(view, at + EntryLayout.timestampAt)
  return {
    producerId: readInt64(view, at + EntryLayout.producerIdAt),
    epoch: view.getInt16(at + EntryLayout.epochAt),
    batch: { baseSequence, lastSequence, baseOffset: lastOffset - delta, lastOffset, timestamp },
    endedSerial: view.getInt32(at + EntryLayout.endedSerialAt),
    transactionFirstOffset: readInt64(view, at + EntryLayout.transactionFirstOffsetAt),
  }
}

/** Returns the position at which a producer's entries end, given that its first is at byte `at`. */
export function endOfProducer(view: DataView, at: number): number {
  const producerId = readInt64(view, at + EntryLayout.producerIdAt)
  let endAt = at + snapshotEntryBytes
  while (endAt < view.byteLength && readInt64(view, endAt + EntryLayout.producerIdAt) === producerId) {
    endAt += snapshotEntryBytes
  }
  return endAt
}

function lastOffsetAt(view: DataView, at: number): number {
  return readInt64(view, at + EntryLayout.lastOffsetAt)
}

/** The offset of each producer's last record, in the order of the file. */
export function lastOffsetsIn(view: DataView): number[] {
  const offsets: number[] = []
  for (let at: number = SnapshotLayout.entriesAt; at < view.byteLength;) {
    at = endOfProducer(view, at)
    offsets.push(lastOffsetAt(view, at - snapshotEntryBytes))
  }
  return offsets
}

export function checkedSnapshot(bytes: Uint8Array): DataView {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (bytes.length < SnapshotLayout.entriesAt) throw badSnapshot(`it has ${bytes.length} bytes; expected 10 or more`)
  const version = view.getInt16(SnapshotLayout.versionAt)
  if (version !== snapshotVersion) throw badSnapshot(`it has version ${version}; expected ${snapshotVersion}`)
  const size = SnapshotLayout.entriesAt + view.getInt32(SnapshotLayout.countAt) * snapshotEntryBytes
  if (size !== bytes.length) throw badSnapshot(`it has ${bytes.length} bytes; its count says ${size}`)
  if (crc32cOf(bytes, SnapshotLayout.countAt) !== view.getUint32(SnapshotLayout.crcAt)) {
    throw badSnapshot('it fails its CRC-32C')
  }
  return view
}

function badSnapshot(what: string): StreamBusError {
  return new StreamBusError('CORRUPT_MESSAGE', `a producer snapshot can't be read: ${what}`)
}
