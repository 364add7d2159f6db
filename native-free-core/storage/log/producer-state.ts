/**
 * What a partition knows of its producers: the epoch, the last five batches and the open transaction of each.
 * Runs on: shards, recovery, `log dump`. Touches: nothing.
 * Source: Kafka's ProducerStateManager and ProducerAppendInfo, version 4.
 *
 * A producer that the partition doesn't know must start with sequence 0. Otherwise it receives
 * OUT_OF_ORDER_SEQUENCE_NUMBER, asks for a new producer id and starts again at 0. That is safe because only producers
 * that have been silent for minutes are expired, so none of their batches is still being retried. Kafka's clients
 * expect to continue with any sequence, so Replica.check lets them.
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
import { isSequenceMark, SequenceMark } from './record-batch.js'

export const rememberedBatchCount = 5
const maxSequence = 0x7fffffff

/** A producer's state, for callers that look for transactions that block readers. */
export interface ProducerFacts {
  readonly producerId: number
  readonly epoch: number
  /** These describe the producer's last batch in this epoch, and are -1 if there is none. */
  readonly lastSequence: number
  readonly lastTimestamp: number
  /** These describe the producer's last marker, and are -1 if there is none. */
  readonly endedSerial: number
  readonly markerOffset: number
  /** -1 if the producer has no open transaction. */
  readonly transactionFirstOffset: number
}

interface ProducerEntry {
  epoch: number
  /** Up to 5 batches, oldest first. It can be empty only after a marker. */
  batches: RememberedBatch[]
  endedSerial: number
  markerOffset: number
  transactionFirstOffset: number
  /** The time of the first `expire` call that saw no new activity, or `recentlyActive`. Kept only in memory. */
  silentSinceMs: number
}

/**
 * Marks a producer that has been active since the last `expire` call. It isn't an integer, because V8 would then lay
 * the entries out for small integers and convert them all at the first call (measured: 90 ms for 100,000, versus 10).
 */
const recentlyActive = Number.NEGATIVE_INFINITY

export type ProducerVerdict =
  | { readonly kind: 'append' }
  | { readonly kind: 'duplicate'; readonly baseOffset: number; readonly lastOffset: number; readonly timestamp: number }
  /** `expected` is the next sequence or, with INVALID_PRODUCER_EPOCH, the latest epoch. */
  | { readonly kind: 'error'; readonly error: ErrorName; readonly expected: number }

export const appendVerdict: ProducerVerdict = { kind: 'append' }

/** The sequence that is `count` after `sequence`; after 2^31 - 1 comes 0. */
export function sequenceAfter(sequence: number, count: number): number {
  const sum = sequence + count
  return sum > maxSequence ? sum - maxSequence - 1 : sum
}

export class ProducerState {
  /** The number of transactions with records here that were ever aborted. */
  abortedCount = 0
  /** The offset of the last aborted transaction's marker. */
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

  /**
   * Decides what to do with a batch, without changing anything. A batch without a producer id (-1) is always appended.
   * `mark` is the batch's SequenceMark, if it has one.
   */
  check(producerId: number, epoch: number, baseSequence: number, recordCount: number, mark = -1): ProducerVerdict {
    if (producerId < 0) return appendVerdict
    const mayBeFirst = baseSequence === 0 || isSequenceMark(mark)
    const producer = this.producers.get(producerId)
    if (producer === undefined) {
      // The first of several batches in flight may have been refused for lack of space. If a later one were accepted,
      // the first would end up after it.
      if (mayBeFirst) return appendVerdict
      return { kind: 'error', error: 'OUT_OF_ORDER_SEQUENCE_NUMBER', expected: 0 }
    }
    if (epoch < producer.epoch) return { kind: 'error', error: 'INVALID_PRODUCER_EPOCH', expected: producer.epoch }
    if (epoch > producer.epoch || producer.batches.length === 0) {
      if (mayBeFirst) return appendVerdict
      return { kind: 'error', error: 'OUT_OF_ORDER_SEQUENCE_NUMBER', expected: 0 }
    }
    return checkSequence(producer, baseSequence, recordCount, mark)
  }

  /** Records a batch that has been appended to the log. Ignores batches without a producer id. */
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

  /** The first offset of the oldest open transaction, or infinity if there is none. */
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
   * Whether a new batch is consistent with its producer's transactions. `serial` is what the coordinator confirmed for
   * it, or -1 for a non-transactional batch. That transaction may have ended since, and then nothing would end the one
   * that the batch opens.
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

  /** Whether the marker has been written before, or belongs to a transaction earlier than the producer's last. */
  isStale({ producerId, epoch, serial }: Marker): boolean {
    const producer = this.producers.get(producerId)
    return producer !== undefined && (epoch < producer.epoch || !isSerialAfter(serial, producer.endedSerial))
  }

  /**
   * Records a marker that has been appended to the log. Returns the transaction if it was aborted and has records here.
   */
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
   * Closes transactions whose records are all deleted, so that they block no reader. A copy that catches up relies on
   * this, because the marker may be deleted too and then never arrives.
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
   * Drops batches that end at or above `endOffset`. Returns false if a producer lost all its remembered batches, or if
   * the start or end of a transaction was cut off. The caller must then rebuild the earlier state from a snapshot and
   * the log.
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

  /** Call this when a batch that is already in the log arrives again, which shows that its producer is alive. */
  markActive(producerId: number): void {
    const producer = this.producers.get(producerId)
    if (producer !== undefined) producer.silentSinceMs = recentlyActive
  }

  /**
   * Drops producers that have been silent for `expirationMs` and have no open transaction, and returns how many. Call
   * it periodically. Silence counts from the first call that sees no new activity, so appends need no clock, and the
   * clients' record timestamps play no part. `nowMs` must come from a clock that never jumps.
   */
  expire(nowMs: number, expirationMs: number): number {
    const before = this.producers.size
    for (const [producerId, producer] of this.producers) {
      if (producer.silentSinceMs === recentlyActive) producer.silentSinceMs = nowMs
      else if (nowMs - producer.silentSinceMs >= expirationMs) this.delete(producerId, producer)
    }
    return before - this.producers.size
  }

  /** Returns how long each producer has been silent, in ms, with 0 for those active since the last `expire` call. */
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

  /**
   * Drops the producers that `other` doesn't know, so that two copies agree on which have expired. Returns how many.
   */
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

  /** Makes this state a deep copy of `other`. */
  copyFrom(other: ProducerState): this {
    this.producers.clear()
    for (const producerId of other.producers.keys()) this.copyProducer(producerId, other)
    this.open = other.open && new Map(other.open)
    this.abortedCount = other.abortedCount
    this.lastAbortedOffset = other.lastAbortedOffset
    return this
  }

  /** Copies one producer's entry from `other`, if it has one. */
  copyProducer(producerId: number, other: ProducerState): void {
    const producer = other.producers.get(producerId)
    if (producer === undefined) return
    this.producers.set(producerId, { ...producer, batches: producer.batches.map((batch) => ({ ...batch })) })
  }

  /** Drops the producer if all its batches are below `endOffset`. */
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
   * Parses a snapshot file. Keeps only the `most` producers with the newest batches and those in a transaction, because
   * a file from release 0.4 may hold more than fit in memory. Throws CORRUPT_MESSAGE with the reason.
   */
  static parseSnapshot(bytes: Uint8Array, most = Number.POSITIVE_INFINITY): ProducerState {
    const view = checkedSnapshot(bytes)
    const state = new ProducerState()
    const oldest = oldestOfNewest(lastOffsetsIn(view), most)
    for (let at: number = SnapshotLayout.entriesAt; at < bytes.length;) {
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

function checkSequence(
  producer: ProducerEntry,
  baseSequence: number,
  recordCount: number,
  mark: number,
): ProducerVerdict {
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
  // Sequences wrap, so the nearer side counts.
  if (mark === SequenceMark.skipsGap && (baseSequence - expected) << 1 > 0) return appendVerdict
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
