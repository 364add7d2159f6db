/**
 * What a partition knows of its idempotent producers: epoch and the last five batches of each, as Kafka does.
 * Runs on: shards, recovery, `log dump`. Touches: nothing.
 * Source: Kafka's ProducerStateManager and ProducerAppendInfo, version 4.
 *
 * A producer that the partition does not know must start with sequence 0. Kafka accepts any sequence, and so stores a
 * batch twice when it is sent again after the partition has forgotten its producer. Here such a producer receives
 * OUT_OF_ORDER_SEQUENCE_NUMBER, asks for a new producer id and starts again at 0. That is safe because only producers
 * that were silent for minutes are forgotten: none of their batches is still being retried.
 *
 * Snapshot file, big-endian, Kafka's version 1:
 *  0             2             6         10
 *  +-------------+-------------+---------+- - - - - -+
 *  | version: i16| crc32c: u32 | count   | entries   |   crc: of everything from byte 6 on
 *  +-------------+-------------+---------+- - - - - -+
 *  entry:
 *  0             8        10              14            22             26          34            38             46
 *  +-------------+--------+---------------+-------------+--------------+-----------+-------------+--------------+
 *  | producer id | epoch  | last sequence | last offset | offset delta | timestamp | coordinator | transaction's|
 *  | i64         | i16    | i32           | i64         | i32          | i64       | epoch: i32  | first offset |
 *  +-------------+--------+---------------+-------------+--------------+-----------+-------------+--------------+
 * Kafka stores the last batch of a producer. We store up to five, oldest first, as entries of the same producer id:
 * Kafka's reader lets the last one win, ours keeps them all, so that a restart forgets no duplicate.
 */
import { readInt64, writeInt64 } from '../bytes/int64.js'
import type { ErrorName } from '../errors/error-table.js'
import { StreamBusError } from '../errors/streambus-error.js'
import { crc32cOf } from './crc32c.js'

export const rememberedBatchCount = 5
const maxSequence = 0x7fffffff

export interface RememberedBatch {
  baseSequence: number
  lastSequence: number
  baseOffset: number
  lastOffset: number
  /** The batch's largest. */
  timestamp: number
}

interface ProducerEntry {
  epoch: number
  /** Oldest first, 1 to 5. */
  batches: RememberedBatch[]
  coordinatorEpoch: number
  transactionFirstOffset: number
  /** The time of the first look that found nothing new of it, or `heardLately`. In memory only. */
  silentSinceMs: number
}

/**
 * Something came of the producer since the last look at who is silent. No integer: V8 would lay the entries out for
 * small integers, and convert all of them at the first look (measured: 90 ms for 100,000, else 10).
 */
const heardLately = Number.NEGATIVE_INFINITY

export type ProducerVerdict =
  | { readonly kind: 'append' }
  | { readonly kind: 'duplicate'; readonly baseOffset: number; readonly lastOffset: number; readonly timestamp: number }
  /** `expected`: the next sequence, or with INVALID_PRODUCER_EPOCH the latest epoch. */
  | { readonly kind: 'error'; readonly error: ErrorName; readonly expected: number }

const appendVerdict: ProducerVerdict = { kind: 'append' }

/** The sequence that is `count` after `sequence`; after 2^31 - 1 comes 0. */
export function sequenceAfter(sequence: number, count: number): number {
  const sum = sequence + count
  return sum > maxSequence ? sum - maxSequence - 1 : sum
}

export class ProducerState {
  private readonly producers = new Map<number, ProducerEntry>()

  get producerCount(): number {
    return this.producers.size
  }

  get ids(): number[] {
    return [...this.producers.keys()]
  }

  has(producerId: number): boolean {
    return this.producers.has(producerId)
  }

  /** The remembered batches of a producer, oldest first. */
  batchesOf(producerId: number): readonly RememberedBatch[] {
    return this.producers.get(producerId)?.batches ?? []
  }

  epochOf(producerId: number): number {
    return this.producers.get(producerId)?.epoch ?? -1
  }

  /** What to do with a batch; changes nothing. A batch without producer id (-1) is always appended. */
  check(producerId: number, epoch: number, baseSequence: number, recordCount: number): ProducerVerdict {
    if (producerId < 0) return appendVerdict
    const producer = this.producers.get(producerId)
    if (producer === undefined) {
      // Of several batches under way the first may have been refused, for want of room: were a later one taken, the
      // first would come behind it.
      if (baseSequence === 0) return appendVerdict
      return { kind: 'error', error: 'OUT_OF_ORDER_SEQUENCE_NUMBER', expected: 0 }
    }
    if (epoch < producer.epoch) return { kind: 'error', error: 'INVALID_PRODUCER_EPOCH', expected: producer.epoch }
    if (epoch > producer.epoch) {
      if (baseSequence === 0) return appendVerdict
      return { kind: 'error', error: 'OUT_OF_ORDER_SEQUENCE_NUMBER', expected: 0 }
    }
    return checkSequence(producer, baseSequence, recordCount)
  }

  /** Notes a batch that is in the log now. Batches without producer id are none of its business. */
  append(
    producerId: number,
    epoch: number,
    baseSequence: number,
    recordCount: number,
    baseOffset: number,
    timestamp: number,
  ): void {
    if (producerId < 0) return
    const producer = this.producerFor(producerId, epoch)
    producer.silentSinceMs = heardLately
    const { batches } = producer
    const batch = batches.length < rememberedBatchCount ? emptyBatch() : batches.shift()!
    batch.baseSequence = baseSequence
    batch.lastSequence = sequenceAfter(baseSequence, recordCount - 1)
    batch.baseOffset = baseOffset
    batch.lastOffset = baseOffset + recordCount - 1
    batch.timestamp = timestamp
    batches.push(batch)
  }

  private producerFor(producerId: number, epoch: number): ProducerEntry {
    let producer = this.producers.get(producerId)
    if (producer === undefined) {
      producer = { epoch, batches: [], coordinatorEpoch: -1, transactionFirstOffset: -1, silentSinceMs: heardLately }
      this.producers.set(producerId, producer)
    } else if (producer.epoch !== epoch) {
      producer.epoch = epoch
      producer.batches.length = 0
    }
    return producer
  }

  /**
   * Forgets batches that end at or above `endOffset`. Returns false if a producer lost all that was remembered of it:
   * its state before is then known only from a snapshot and the log, and must be rebuilt from them.
   */
  truncateTo(endOffset: number): boolean {
    let isExact = true
    for (const [producerId, producer] of this.producers) {
      const kept = producer.batches.filter((batch) => batch.lastOffset < endOffset)
      if (kept.length === producer.batches.length) continue
      if (kept.length === 0) {
        isExact = false
        this.producers.delete(producerId)
      } else producer.batches = kept
    }
    return isExact
  }

  /** A batch that is in the log already came again: its producer lives. */
  hear(producerId: number): void {
    const producer = this.producers.get(producerId)
    if (producer !== undefined) producer.silentSinceMs = heardLately
  }

  /**
   * Forgets producers that were silent for `expirationMs` and have no open transaction; returns how many. For a look
   * now and then: silence counts from the first look that finds nothing new, so appends need no clock and the records'
   * times, which are the clients', decide nothing. `nowMs` is of a clock that never jumps.
   */
  expire(nowMs: number, expirationMs: number): number {
    const before = this.producers.size
    for (const [producerId, producer] of this.producers) {
      if (producer.silentSinceMs === heardLately) producer.silentSinceMs = nowMs
      else if (nowMs - producer.silentSinceMs >= expirationMs) this.delete(producerId, producer)
    }
    return before - this.producers.size
  }

  /** How long each producer has been silent, in ms; 0 for those heard since the last look. */
  silences(nowMs: number): number[] {
    return Array.from(this.producers.values(), ({ silentSinceMs }) =>
      silentSinceMs === heardLately ? 0 : nowMs - silentSinceMs,
    )
  }

  /** Keeps the `most` producers whose last batches are the newest, and forgets all others. */
  keepNewest(most: number): void {
    if (this.producers.size <= most) return
    const oldest = oldestOfNewest(Array.from(this.producers.values(), lastOffsetOf), most)
    for (const [producerId, producer] of this.producers) {
      if (lastOffsetOf(producer) < oldest) this.producers.delete(producerId)
    }
  }

  /** Forgets those that `other` does not know, so that two copies agree on who is forgotten; returns how many. */
  deleteUnknownTo(other: ProducerState): number {
    const before = this.producers.size
    for (const [producerId, producer] of this.producers) {
      if (!other.producers.has(producerId)) this.delete(producerId, producer)
    }
    return before - this.producers.size
  }

  private delete(producerId: number, { transactionFirstOffset }: ProducerEntry): void {
    if (transactionFirstOffset < 0) this.producers.delete(producerId)
  }

  clear(): void {
    this.producers.clear()
  }

  /** Becomes equal to another state; nothing is shared. */
  copyFrom(other: ProducerState): this {
    this.producers.clear()
    for (const producerId of other.producers.keys()) this.copyProducer(producerId, other)
    return this
  }

  /** Takes over what `other` knows of one producer, if anything. */
  copyProducer(producerId: number, other: ProducerState): void {
    const producer = other.producers.get(producerId)
    if (producer === undefined) return
    this.producers.set(producerId, { ...producer, batches: producer.batches.map((batch) => ({ ...batch })) })
  }

  /** Forgets the producer if all of its batches lie below `endOffset`. */
  deleteIfBelow(producerId: number, endOffset: number): void {
    const producer = this.producers.get(producerId)
    if (producer !== undefined && lastOffsetOf(producer) < endOffset) this.producers.delete(producerId)
  }

  /** The content of a snapshot file. */
  encodeSnapshot(): Uint8Array {
    let count = 0
    for (const producer of this.producers.values()) count += producer.batches.length
    const bytes = new Uint8Array(SnapshotLayout.entriesAt + count * snapshotEntryBytes)
    const view = new DataView(bytes.buffer)
    view.setInt16(SnapshotLayout.versionAt, snapshotVersion)
    view.setInt32(SnapshotLayout.countAt, count)
    let at: number = SnapshotLayout.entriesAt
    for (const [producerId, producer] of this.producers) {
      for (const batch of producer.batches) {
        writeEntry(view, at, producerId, producer, batch)
        at += snapshotEntryBytes
      }
    }
    view.setUint32(SnapshotLayout.crcAt, crc32cOf(bytes, SnapshotLayout.countAt))
    return bytes
  }

  /**
   * Reads the content of a snapshot file, of which it keeps the `most` producers with the newest batches: a file of
   * 0.4 may hold more than fit into memory. Throws CORRUPT_MESSAGE with what is wrong.
   */
  static parseSnapshot(bytes: Uint8Array, most = Number.POSITIVE_INFINITY): ProducerState {
    const view = checkedSnapshot(bytes)
    const state = new ProducerState()
    const oldest = oldestOfNewest(lastOffsetsIn(view), most)
    for (let at: number = SnapshotLayout.entriesAt; at < bytes.length; ) {
      const endAt = endOfProducer(view, at)
      const isKept = lastOffsetAt(view, endAt - snapshotEntryBytes) >= oldest
      for (; at < endAt; at += snapshotEntryBytes) if (isKept) state.restore(readSnapshotEntry(view, at))
    }
    return state
  }

  private restore(entry: SnapshotEntry): void {
    const producer = this.producerFor(entry.producerId, entry.epoch)
    producer.coordinatorEpoch = entry.coordinatorEpoch
    producer.transactionFirstOffset = entry.transactionFirstOffset
    if (producer.batches.length === rememberedBatchCount) producer.batches.shift()
    producer.batches.push(entry.batch)
  }
}

function lastOffsetOf({ batches }: ProducerEntry): number {
  return batches[batches.length - 1]!.lastOffset
}

/** The lowest of the `most` highest offsets. */
function oldestOfNewest(offsets: readonly number[], most: number): number {
  if (offsets.length <= most) return Number.NEGATIVE_INFINITY
  return Float64Array.from(offsets).sort()[offsets.length - most] ?? Number.POSITIVE_INFINITY
}

function checkSequence(producer: ProducerEntry, baseSequence: number, recordCount: number): ProducerVerdict {
  const { batches } = producer
  const lastSequence = sequenceAfter(baseSequence, recordCount - 1)
  for (const batch of batches) {
    if (batch.baseSequence === baseSequence && batch.lastSequence === lastSequence) {
      return {
        kind: 'duplicate',
        baseOffset: batch.baseOffset,
        lastOffset: batch.lastOffset,
        timestamp: batch.timestamp,
      }
    }
  }
  const expected = sequenceAfter(batches[batches.length - 1]!.lastSequence, 1)
  if (baseSequence === expected) return appendVerdict
  const isOld = isBeforeRemembered(batches, lastSequence)
  return { kind: 'error', error: isOld ? 'DUPLICATE_SEQUENCE_NUMBER' : 'OUT_OF_ORDER_SEQUENCE_NUMBER', expected }
}

/**
 * Whether a batch that ends with `lastSequence` came before all remembered ones. Sequences wrap, so the nearer side
 * counts. A producer with fewer than five remembered batches has sent none before them. A batch that overlaps them
 * but equals none is not a retry, so it is out of order.
 */
function isBeforeRemembered(batches: readonly RememberedBatch[], lastSequence: number): boolean {
  if (batches.length < rememberedBatchCount) return false
  const distance = (batches[0]!.baseSequence - lastSequence) & maxSequence
  return distance > 0 && distance <= maxSequence / 2
}

function emptyBatch(): RememberedBatch {
  return { baseSequence: 0, lastSequence: 0, baseOffset: 0, lastOffset: 0, timestamp: 0 }
}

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
  coordinatorEpochAt: 34,
  transactionFirstOffsetAt: 38,
} as const

function writeEntry(
  view: DataView,
  at: number,
  producerId: number,
  producer: ProducerEntry,
  batch: RememberedBatch,
): void {
  writeInt64(view, at + EntryLayout.producerIdAt, producerId)
  view.setInt16(at + EntryLayout.epochAt, producer.epoch)
  view.setInt32(at + EntryLayout.lastSequenceAt, batch.lastSequence)
  writeInt64(view, at + EntryLayout.lastOffsetAt, batch.lastOffset)
  view.setInt32(at + EntryLayout.offsetDeltaAt, batch.lastOffset - batch.baseOffset)
  writeInt64(view, at + EntryLayout.timestampAt, batch.timestamp)
  view.setInt32(at + EntryLayout.coordinatorEpochAt, producer.coordinatorEpoch)
  writeInt64(view, at + EntryLayout.transactionFirstOffsetAt, producer.transactionFirstOffset)
}

export interface SnapshotEntry {
  readonly producerId: number
  readonly epoch: number
  readonly batch: RememberedBatch
  readonly coordinatorEpoch: number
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
    coordinatorEpoch: view.getInt32(at + EntryLayout.coordinatorEpochAt),
    transactionFirstOffset: readInt64(view, at + EntryLayout.transactionFirstOffsetAt),
  }
}

/** Where the entries of the producer end whose first one is at byte `at`. */
function endOfProducer(view: DataView, at: number): number {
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
function lastOffsetsIn(view: DataView): number[] {
  const offsets: number[] = []
  for (let at: number = SnapshotLayout.entriesAt; at < view.byteLength; ) {
    at = endOfProducer(view, at)
    offsets.push(lastOffsetAt(view, at - snapshotEntryBytes))
  }
  return offsets
}

function checkedSnapshot(bytes: Uint8Array): DataView {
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
