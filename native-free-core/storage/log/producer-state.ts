/**
 * What a partition knows of its producers: the epoch, the last five batches and the open transaction of each.
 * Runs on: shards, recovery, `log dump`. Touches: nothing.
 * Source: Kafka's ProducerStateManager and ProducerAppendInfo, version 4.
 *
 * A producer that the partition does not know must start with sequence 0. Otherwise it receives
 * OUT_OF_ORDER_SEQUENCE_NUMBER, asks for a new producer id and starts again at 0. That is safe because only producers
 * that were silent for minutes are forgotten: none of their batches is still being retried. Kafka's clients expect to
 * go on with any sequence, so Replica.check lets them.
 */
import type { ErrorName } from '#core/base/errors/error-table.js'
import type { AbortedTransaction } from '../transactions/aborted.js'
import { isSerialAfter, type Marker } from '../transactions/marker.js'
import {
  checkedSnapshot,
  endOfProducer,
  lastOffsetsIn,
  readSnapshotEntry,
  type RememberedBatch,
  type SnapshotEntry,
  snapshotEntryBytes,
  SnapshotLayout,
  SnapshotWriter,
} from './producer-snapshot.js'

export const rememberedBatchCount = 5
const maxSequence = 0x7fffffff

/** A producer as those see it who look for transactions that hold up readers. */
export interface ProducerFacts {
  readonly producerId: number
  readonly epoch: number
  /** Of its last batch in this epoch; -1: there is none. */
  readonly lastSequence: number
  readonly lastTimestamp: number
  /** Of its last marker; -1: there is none. */
  readonly endedSerial: number
  readonly markerOffset: number
  /** -1: it has no open transaction. */
  readonly transactionFirstOffset: number
}

interface ProducerEntry {
  epoch: number
  /** Oldest first, up to 5. There is none only after a marker. */
  batches: RememberedBatch[]
  endedSerial: number
  markerOffset: number
  transactionFirstOffset: number
  /** The time of the first look that found nothing new of it, or `recentlyActive`. In memory only. */
  silentSinceMs: number
}

/**
 * Something came of the producer since the last look at who is silent. No integer: V8 would lay the entries out for
 * small integers, and convert all of them at the first look (measured: 90 ms for 100,000, else 10).
 */
const recentlyActive = Number.NEGATIVE_INFINITY

export type ProducerVerdict =
  | { readonly kind: 'append' }
  | { readonly kind: 'duplicate'; readonly baseOffset: number; readonly lastOffset: number; readonly timestamp: number }
  /** `expected`: the next sequence, or with INVALID_PRODUCER_EPOCH the latest epoch. */
  | { readonly kind: 'error'; readonly error: ErrorName; readonly expected: number }

export const appendVerdict: ProducerVerdict = { kind: 'append' }

/** The sequence that is `count` after `sequence`; after 2^31 - 1 comes 0. */
export function sequenceAfter(sequence: number, count: number): number {
  const sum = sequence + count
  return sum > maxSequence ? sum - maxSequence - 1 : sum
}

export class ProducerState {
  /** Of all transactions that were ever aborted here, and had records. */
  abortedCount = 0
  /** The marker of the last of those. */
  lastAbortedOffset = -1
  private readonly producers = new Map<number, ProducerEntry>()
  /** Producers in a transaction, the oldest first, each with the `abortedCount` at its start. */
  private open: Map<number, number> | undefined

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

  factsOf(producerId: number): ProducerFacts | undefined {
    const producer = this.producers.get(producerId)
    if (producer === undefined) return undefined
    const { epoch, endedSerial, markerOffset, transactionFirstOffset } = producer
    const { lastSequence = -1, timestamp: lastTimestamp = -1 } = producer.batches.at(-1) ?? {}
    return { producerId, epoch, lastSequence, lastTimestamp, endedSerial, markerOffset, transactionFirstOffset }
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
    if (epoch > producer.epoch || producer.batches.length === 0) {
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
    producer.silentSinceMs = recentlyActive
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
      producer = {
        epoch,
        batches: [],
        endedSerial: -1,
        markerOffset: -1,
        transactionFirstOffset: -1,
        silentSinceMs: recentlyActive,
      }
      this.producers.set(producerId, producer)
    } else if (producer.epoch !== epoch) {
      producer.epoch = epoch
      producer.batches.length = 0
    }
    return producer
  }

  // ---- transactions

  /** Producers in a transaction, the oldest first. */
  get openIds(): number[] {
    return [...(this.open?.keys() ?? [])]
  }

  get openCount(): number {
    return this.open?.size ?? 0
  }

  /** Where the oldest open transaction begins; infinity: there is none. */
  get firstOpenOffset(): number {
    if (this.open === undefined) return Number.POSITIVE_INFINITY
    return this.producers.get(this.open.keys().next().value!)!.transactionFirstOffset
  }

  /** How many transactions were aborted since the oldest open one began. */
  get abortedWhileOpen(): number {
    return this.open === undefined ? 0 : this.abortedCount - this.open.values().next().value!
  }

  isInTransaction(producerId: number): boolean {
    return (this.producers.get(producerId)?.transactionFirstOffset ?? -1) >= 0
  }

  /**
   * Whether a new batch fits its producer's transactions. `serial` is what the coordinator confirmed for it, or -1 for
   * a batch outside of transactions. The transaction may have ended since, and then nothing would end the batch's.
   */
  fitsTransactions(producerId: number, epoch: number, serial: number): boolean {
    const producer = this.producers.get(producerId)
    if (producer === undefined) return true
    const isOpen = producer.transactionFirstOffset >= 0
    if (serial < 0) return !isOpen && producer.endedSerial < 0
    return isSerialAfter(serial, producer.endedSerial) && (!isOpen || epoch === producer.epoch)
  }

  /** Call it after `append`, for a transactional batch. */
  joinTransaction(producerId: number, baseOffset: number): void {
    const producer = this.producers.get(producerId)
    if (producer === undefined || producer.transactionFirstOffset >= 0) return
    producer.transactionFirstOffset = baseOffset
    this.open ??= new Map()
    this.open.set(producerId, this.abortedCount)
  }

  /** The marker has been written before, or belongs to a transaction before the producer's last. */
  isStale({ producerId, epoch, serial }: Marker): boolean {
    const producer = this.producers.get(producerId)
    return producer !== undefined && (epoch < producer.epoch || !isSerialAfter(serial, producer.endedSerial))
  }

  /** Notes a marker that is in the log now. Returns the transaction if it is aborted and has records here. */
  endTransaction(
    { producerId, epoch, serial, isCommit }: Marker,
    markerOffset: number,
  ): AbortedTransaction | undefined {
    const producer = this.producerFor(producerId, epoch)
    const firstOffset = producer.transactionFirstOffset
    producer.silentSinceMs = recentlyActive
    producer.endedSerial = serial
    producer.markerOffset = markerOffset
    this.close(producerId, producer)
    if (isCommit || firstOffset < 0) return undefined
    this.abortedCount++
    this.lastAbortedOffset = markerOffset
    return { producerId, firstOffset, markerOffset, stableOffset: Math.min(this.firstOpenOffset, markerOffset + 1) }
  }

  /**
   * A transaction whose records are all deleted holds up nobody. A copy that catches up relies on this: the marker may
   * be deleted too, and then never arrives.
   */
  trimTransactions(logStartOffset: number): void {
    if (this.firstOpenOffset >= logStartOffset) return
    for (const producerId of this.openIds) {
      const producer = this.producers.get(producerId)!
      if (lastOffsetOf(producer) < logStartOffset) this.close(producerId, producer)
    }
  }

  private close(producerId: number, producer: ProducerEntry): void {
    producer.transactionFirstOffset = -1
    if (this.open?.delete(producerId) === true && this.open.size === 0) this.open = undefined
  }

  // ---- forgetting

  /**
   * Forgets batches that end at or above `endOffset`. Returns false if a producer lost all that was remembered of it:
   * its state before is then known only from a snapshot and the log, and must be rebuilt from them. The same goes for
   * the start or the end of a transaction.
   */
  truncateTo(endOffset: number): boolean {
    let isExact = this.lastAbortedOffset < endOffset
    for (const [producerId, producer] of this.producers) {
      if (Math.max(producer.markerOffset, producer.transactionFirstOffset) >= endOffset) return false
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
  markActive(producerId: number): void {
    const producer = this.producers.get(producerId)
    if (producer !== undefined) producer.silentSinceMs = recentlyActive
  }

  /**
   * Forgets producers that were silent for `expirationMs` and have no open transaction; returns how many. For a look
   * now and then: silence counts from the first look that finds nothing new, so appends need no clock and the records'
   * times, which are the clients', decide nothing. `nowMs` is of a clock that never jumps.
   */
  expire(nowMs: number, expirationMs: number): number {
    const before = this.producers.size
    for (const [producerId, producer] of this.producers) {
      if (producer.silentSinceMs === recentlyActive) producer.silentSinceMs = nowMs
      else if (nowMs - producer.silentSinceMs >= expirationMs) this.delete(producerId, producer)
    }
    return before - this.producers.size
  }

  /** How long each producer has been silent, in ms; 0 for those heard since the last look. */
  silences(nowMs: number): number[] {
    return Array.from(this.producers.values(), ({ silentSinceMs }) =>
      silentSinceMs === recentlyActive ? 0 : nowMs - silentSinceMs,
    )
  }

  /** Keeps the `most` producers whose last batches are the newest, and those in a transaction. */
  keepNewest(most: number): void {
    if (this.producers.size <= most) return
    const oldest = oldestOfNewest(Array.from(this.producers.values(), lastOffsetOf), most)
    for (const [producerId, producer] of this.producers) {
      if (lastOffsetOf(producer) < oldest) this.delete(producerId, producer)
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
    this.open = undefined
    this.abortedCount = 0
    this.lastAbortedOffset = -1
  }

  /** Becomes equal to another state; nothing is shared. */
  copyFrom(other: ProducerState): this {
    this.producers.clear()
    for (const producerId of other.producers.keys()) this.copyProducer(producerId, other)
    this.open = other.open && new Map(other.open)
    this.abortedCount = other.abortedCount
    this.lastAbortedOffset = other.lastAbortedOffset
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
    if (producer === undefined || lastOffsetOf(producer) >= endOffset) return
    this.close(producerId, producer)
    this.producers.delete(producerId)
  }

  /** The content of a snapshot file. */
  encodeSnapshot(): Uint8Array {
    let count = this.abortedCount > 0 ? 1 : 0
    for (const { batches, markerOffset } of this.producers.values())
      count += batches.length + (markerOffset < 0 ? 0 : 1)
    const writer = new SnapshotWriter(count)
    if (this.abortedCount > 0) writer.addAborts(this.abortedCount, this.lastAbortedOffset)
    for (const [producerId, producer] of this.producers) {
      if (producer.markerOffset >= 0) writer.addMarker(producerId, producer, producer.markerOffset)
      for (const batch of producer.batches) writer.add(producerId, producer, batch)
    }
    return writer.finish()
  }

  /**
   * Reads the content of a snapshot file, of which it keeps the `most` producers with the newest batches, and those in
   * a transaction: a file of 0.4 may hold more than fit into memory. Throws CORRUPT_MESSAGE with what is wrong.
   */
  static parseSnapshot(bytes: Uint8Array, most = Number.POSITIVE_INFINITY): ProducerState {
    const view = checkedSnapshot(bytes)
    const state = new ProducerState()
    const oldest = oldestOfNewest(lastOffsetsIn(view), most)
    for (let at: number = SnapshotLayout.entriesAt; at < bytes.length; ) {
      const endAt = endOfProducer(view, at)
      const { producerId, batch, transactionFirstOffset } = readSnapshotEntry(view, endAt - snapshotEntryBytes)
      const isKept = batch.lastOffset >= oldest || transactionFirstOffset >= 0 || producerId < 0
      for (; at < endAt; at += snapshotEntryBytes) if (isKept) state.restore(readSnapshotEntry(view, at))
    }
    state.findOpen()
    return state
  }

  private restore({ producerId, epoch, batch, endedSerial, transactionFirstOffset }: SnapshotEntry): void {
    if (producerId < 0) {
      this.abortedCount = batch.timestamp
      this.lastAbortedOffset = batch.lastOffset
      return
    }
    const producer = this.producerFor(producerId, epoch)
    producer.endedSerial = endedSerial
    producer.transactionFirstOffset = transactionFirstOffset
    if (batch.lastSequence < 0) producer.markerOffset = batch.lastOffset
    else if (producer.batches.push(batch) > rememberedBatchCount) producer.batches.shift()
  }

  private findOpen(): void {
    const open = [...this.producers].filter(([, { transactionFirstOffset }]) => transactionFirstOffset >= 0)
    open.sort(([, one], [, other]) => one.transactionFirstOffset - other.transactionFirstOffset)
    this.open = open.length === 0 ? undefined : new Map(open.map(([producerId]) => [producerId, this.abortedCount]))
  }
}

function lastOffsetOf({ batches, markerOffset }: ProducerEntry): number {
  return Math.max(batches[batches.length - 1]?.lastOffset ?? -1, markerOffset)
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
