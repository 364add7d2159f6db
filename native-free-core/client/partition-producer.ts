/**
 * Produces to one partition: tracks the open, queued and in-flight batches, their sequence numbers and their retries.
 * Runs on: clients, browsers. Touches: builders of its batches. Never: sockets, clocks.
 *
 *   append -> open batch -> seal -> queued -> sent -> in flight -> acknowledged -> done
 *                                     ^                  |
 *                                     +---- refused, or the connection was lost
 *
 * Retries preserve order. At most five batches are in flight, always the oldest. After a refusal, nothing is sent until
 * every batch in flight is answered; then they are resent one by one, oldest first. The broker detects duplicates by
 * sequence number, and remembers five batches.
 *
 * If the oldest batch is refused for its sequence, and all its attempts were refused, neither it nor any later batch
 * can reach the log. They all take a new producer id and are renumbered. A batch that is in doubt never does, because a
 * frozen broker could still store its earlier attempt. It keeps its number, and asks the partition to skip the gap.
 *
 * A batch that is too large for the topic is split in two and keeps its sequence numbers, and later batches are kept as
 * small. A record that is too large by itself ends up alone in a batch and fails.
 *
 * Outside a transaction, records that the broker refuses for their content are taken out, and the rest is sent again.
 * That leaves a gap in the sequence numbers. If every attempt so far has a certain outcome, the queued batches are
 * renumbered to close it. Otherwise an earlier attempt may be in the log, so every batch keeps its first number: the
 * broker then recognises what it has, or refuses the batch behind the gap for its sequence.
 */
import { assert } from '#core/base/errors/assert.js'
import { BatchRefusalError } from '#core/base/errors/batch-refusal-error.js'
import { leavesDoubt } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { SequenceMark, withSequenceMark } from '#core/storage/log/record-batch.js'
import type { BatchOptions, HeaderBytes } from '#core/storage/log/record-batch-builder.js'
import { type BackoffOptions, backoffMs, retryBackoff } from './backoff.js'
import { BatchGrowth, grownBatchBytes } from './batch-growth.js'
import { type BuilderPool, ProduceBatch } from './produce-batch.js'

/** The broker remembers this many batches per producer. With more in flight, it could not detect duplicates. */
export const maxBatchesInFlight = 5

/** The maximum size of one record's lengths, deltas and attributes. */
const recordOverheadBytes = 32
const maxSequence = 0x7fff_ffff
/** A partition remembers a silent producer for at least this long. It is fixedLimits.activeProducerMs. */
const rememberedMs = 300_000

export interface ProducerIdentity {
  readonly producerId: number
  readonly producerEpoch: number
  readonly isTransactional?: boolean
}

/** For producers that are not idempotent. */
export const noIdentity: ProducerIdentity = { producerId: -1, producerEpoch: -1 }

export interface PartitionProducerOptions {
  readonly batchBytes: number
  /** Whether a batch that has to wait may grow beyond `batchBytes`. */
  readonly mayGrow?: boolean
  readonly deliveryTimeoutMs: number
  readonly maxInFlight: number
  readonly codec?: BatchOptions['codec']
  readonly compress?: BatchOptions['compress']
  readonly backoff?: BackoffOptions
}

export class PartitionProducer {
  readonly topic: string
  readonly partition: number
  /**
   * Undefined if batches must not grow. A refusal for size ends growth. So does a record with a key, because a get by
   * key reads the record's whole batch.
   */
  growth: BatchGrowth | undefined
  /** The sealed, unfinished batches, oldest first. The first `inFlightCount` are in flight, unless one was refused. */
  private readonly batches: ProduceBatch[] = []
  private open: ProduceBatch | undefined
  private inFlightCount = 0
  private identity: ProducerIdentity | undefined
  private nextSequence = 0
  /** The sequence that follows the acknowledged batches. It holds unless `isInDoubt`. */
  private storedSequence = 0
  /** Whether a batch with this producer id may be in the log, or may still get there, without an acknowledgement. */
  private isInDoubt = false
  /** Whether records were taken out since the queued batches were numbered. */
  private hasGap = false
  private retryAtMs = 0
  private refusalCount = 0
  /**
   * The batch that was in flight when its predecessor was acknowledged. A forwarding broker may have delivered it
   * first.
   */
  private mayHaveOvertaken: ProduceBatch | undefined
  /** The maximum size of a new batch. */
  private limitBytes: number
  private lastRefusal: StreamBusError | undefined
  private readonly options: PartitionProducerOptions
  private readonly pool: BuilderPool
  private readonly onDone: (batch: ProduceBatch, from: PartitionProducer) => void

  /**
   * `onDone` is called once per batch, with its base offset or its error, and the batch's memory is then reused. For a
   * split batch, it is called for each piece and then for the whole.
   */
  constructor(
    topic: string,
    partition: number,
    options: PartitionProducerOptions,
    pool: BuilderPool,
    onDone: (batch: ProduceBatch, from: PartitionProducer) => void,
  ) {
    this.topic = topic
    this.partition = partition
    this.options = options
    this.limitBytes = options.batchBytes
    this.growth = options.mayGrow ? new BatchGrowth() : undefined
    this.pool = pool
    this.onDone = onDone
  }

  /** Batches that are not done, the open one included. */
  get unfinished(): readonly ProduceBatch[] {
    return this.open === undefined ? this.batches : [...this.batches, this.open]
  }

  get isIdle(): boolean {
    return this.open === undefined && this.batches.length === 0
  }

  get isSending(): boolean {
    return this.inFlightCount > 0
  }

  get openBatch(): ProduceBatch | undefined {
    return this.open
  }

  /**
   * Whether a batch sealed now would have to wait, because the in-flight limit is reached or older batches are queued.
   */
  get isHeldUp(): boolean {
    return this.batches.length > this.inFlightCount || this.inFlightCount >= this.options.maxInFlight
  }

  /**
   * Whether a producer id must be set before sending. That is so at the start, and after the broker loses track of the
   * last id.
   */
  get needsIdentity(): boolean {
    return this.identity === undefined && this.inFlightCount === 0
  }

  /** Whether the record would push the open batch over the size limit. If so, seal the batch first. */
  isFullFor(key: Uint8Array | null, value: Uint8Array | null, headers: readonly HeaderBytes[]): boolean {
    const { open } = this
    if (open === undefined) return false
    const limitBytes = open.isGrown && key === null && this.growth !== undefined ? grownBatchBytes : this.limitBytes
    if (headers.length > 0) return open.builder.sizeWith(key, value, headers) > limitBytes
    const recordBytes = recordOverheadBytes + (key === null ? 0 : key.length) + (value === null ? 0 : value.length)
    return open.memoryBytes + recordBytes > limitBytes
  }

  /** Raises the limit of the full open batch, if it has to wait anyway. Returns false if it must be sealed instead. */
  grow(nowMs: number): boolean {
    const open = this.open!
    if (open.isGrown || !this.isHeldUp || this.identity?.isTransactional || !this.growth?.isAllowed(nowMs)) return false
    open.isGrown = true
    return true
  }

  /** Adds a record to the open batch and returns that batch. */
  append(
    key: Uint8Array | null,
    value: Uint8Array | null,
    timestampMs: number,
    headers: readonly HeaderBytes[],
    nowMs: number,
  ): ProduceBatch {
    let { open } = this
    if (open === undefined) {
      open = new ProduceBatch(this.pool.take(), nowMs, nowMs + this.options.deliveryTimeoutMs)
      this.open = open
    }
    open.memoryBytes = open.builder.append(key, value, timestampMs, headers)
    open.recordCount++
    if (key !== null) this.growth = undefined
    return open
  }

  /** Adds a record without headers to the open batch. Returns its size, or 0 if it needs `isFullFor` and `append`. */
  appendSmall(key: Uint8Array | null, value: Uint8Array, nowMs: number): number {
    const { open } = this
    if (open === undefined || (key !== null && this.growth !== undefined)) return 0
    const before = open.memoryBytes
    const limitBytes = open.isGrown && this.growth !== undefined ? grownBatchBytes : this.limitBytes
    if (before + recordOverheadBytes + (key === null ? 0 : key.length) + value.length > limitBytes) return 0
    const after = open.builder.appendSmall(key, value, nowMs)
    if (after === 0) return 0
    open.memoryBytes = after
    open.recordCount++
    return after - before
  }

  /** Closes the open batch to new records and queues it for sending. */
  seal(): void {
    const { open } = this
    if (open === undefined) return
    open.state = 'queued'
    this.batches.push(open)
    this.open = undefined
  }

  /** Call this when the topic or the cluster has been replaced. Unfinished batches start over in the new one. */
  restart(): void {
    this.identity = undefined
    this.limitBytes = this.options.batchBytes
  }

  /** Another cluster may have a copy of what the last one stored, and wouldn't recognise it. */
  failInDoubt(error: StreamBusError): void {
    this.disconnected(error)
    for (const batch of this.batches.filter(({ isInDoubt }) => isInDoubt)) this.finish(batch, error)
  }

  setIdentity(identity: ProducerIdentity): void {
    assert(this.inFlightCount === 0, 'a producer id is changed while batches are in flight')
    this.identity = identity
    this.storedSequence = 0
    this.isInDoubt = false
    for (const batch of this.batches) batch.isInDoubt = batch.skipsGap = false
    this.renumber()
  }

  private renumber(): void {
    this.hasGap = false
    if (this.isInDoubt) return
    this.nextSequence = this.storedSequence
    for (const batch of this.batches) forgetNumber(batch)
  }

  /**
   * Returns the batch that may be sent now, with its bytes set. After sending it, call `sent`, then ask for the next.
   */
  nextToSend(nowMs: number): ProduceBatch | undefined {
    if (this.inFlightCount >= this.options.maxInFlight || this.identity === undefined) return undefined
    if (nowMs < this.retryAtMs || (this.hasGap && this.inFlightCount > 0)) return undefined
    if (this.hasGap) this.renumber()
    const batch = this.batches[this.inFlightCount]
    if (batch === undefined || !this.mayFollow(batch)) return undefined
    assert(batch.state === 'queued', 'the batches in flight are not the oldest')
    if (batch.bytes === undefined) this.number(batch, this.identity)
    return batch
  }

  /**
   * A retried batch is sent alone, because its first attempt may have been accepted. If later batches were accepted
   * while the retry is refused, the broker would evict its sequence number and take it for a new batch. After a
   * refusal, `batch` is itself still in flight, so nothing is sent until every batch in flight is answered.
   */
  private mayFollow(batch: ProduceBatch): boolean {
    if (this.inFlightCount === 0) return true
    return batch.attemptCount === 0 && this.batches[this.inFlightCount - 1]!.attemptCount === 1
  }

  private number(batch: ProduceBatch, identity: ProducerIdentity): void {
    // A piece of a split batch already has its sequence number.
    if (identity.producerId >= 0 && batch.baseSequence < 0) {
      batch.baseSequence = this.nextSequence
      this.nextSequence = sequenceAfter(this.nextSequence, batch.builder.recordCount)
    }
    const { producerId, producerEpoch, isTransactional = false } = identity
    const { codec = 0, compress } = this.options
    const { baseSequence } = batch
    // Avoid a spread here. V8 keeps its result until a full GC, along with objects that a young-generation GC would
    // free.
    batch.bytes = batch.builder.finish({ producerId, producerEpoch, baseSequence, isTransactional, codec, compress })
    if (batch.skipsGap) withSequenceMark(batch.bytes, SequenceMark.skipsGap)
  }

  sent(batch: ProduceBatch): void {
    assert(batch.state === 'queued', 'a batch is sent that is not queued')
    batch.state = 'in flight'
    batch.attemptCount++
    if (batch === this.mayHaveOvertaken) this.mayHaveOvertaken = undefined
    this.inFlightCount++
  }

  /** A `baseOffset` of -1 means that the batch is in the log, but the broker no longer knows its offset. */
  acknowledged(batch: ProduceBatch, baseOffset: number): void {
    if (batch.state !== 'in flight') return
    this.inFlightCount--
    this.refusalCount = 0
    this.retryAtMs = 0
    batch.baseOffset = baseOffset
    // The partition has taken these very records for the sequence, so it has no attempt with others.
    if (baseOffset >= 0 && batch.baseSequence >= 0) batch.isInDoubt = false
    this.storedSequence = sequenceAfter(this.storedSequence, batch.builder.recordCount)
    this.finish(batch, undefined)
    this.mayHaveOvertaken = this.batches[0]?.state === 'in flight' ? this.batches[0] : undefined
  }

  /** Handles an error response from the broker. `random` is in [0, 1). */
  refused(batch: ProduceBatch, error: StreamBusError, nowMs: number, random: number): void {
    if (batch.state !== 'in flight') return
    if (leavesDoubt(error)) this.doubt(batch)
    // The broker doesn't recognise a part of a batch that it has stored, but it has gone past that part's sequence.
    const isStoredPart = batch.isChanged && error instanceof BatchRefusalError && error.isPast(batch.baseSequence)
    if (isStoredPart || error.name === 'DUPLICATE_SEQUENCE_NUMBER') return this.acknowledged(batch, -1)
    this.inFlightCount--
    batch.state = 'queued'
    this.lastRefusal = error
    if (isSequenceError(error)) return this.refusedForSequence(batch, error, nowMs, random)
    if (error.name === 'MESSAGE_TOO_LARGE') return this.refusedForSize(batch, error)
    const isForContent = error.name === 'INVALID_RECORD' || error.name === 'INVALID_TIMESTAMP'
    if (isForContent && !this.identity?.isTransactional) return this.refusedForContent(batch, error)
    this.isInDoubt = true
    if (!error.retriable) return this.finish(batch, error)
    this.retryLater(nowMs, random)
  }

  /** Notes that the batch's latest attempt has no certain outcome. In a transaction, only that of the commit counts. */
  doubt(batch: ProduceBatch): void {
    batch.isInDoubt ||= batch.state === 'in flight' && !this.identity?.isTransactional
  }

  private refusedForSequence(batch: ProduceBatch, error: StreamBusError, nowMs: number, random: number): void {
    if (batch !== this.batches[0] || batch === this.mayHaveOvertaken) return
    if (this.hasGap && !this.isInDoubt) return
    if (batch.isInDoubt) {
      // A broker of 0.26 skips no gap. After a long time, the partition may have stored the batch and forgotten it.
      if (batch.skipsGap || nowMs - batch.createdAtMs >= rememberedMs) return this.finish(batch, error)
      batch.skipsGap = true
      batch.bytes = undefined
      return
    }
    // Ask for the first new id at once, but back off if the refusals repeat.
    if (this.refusalCount++ > 0) this.waitBeforeRetry(nowMs, random)
    this.identity = undefined
  }

  private refusedForSize(batch: ProduceBatch, error: StreamBusError): void {
    if (batch.builder.recordCount === 1) {
      this.hasGap = !this.identity?.isTransactional
      return this.finish(batch, this.tooLarge(batch, error))
    }
    const { sizeBytes } = batch.builder
    this.growth = undefined
    // The refusal of a grown batch says nothing about those of the usual size.
    if (sizeBytes <= this.options.batchBytes) this.limitBytes = Math.min(this.limitBytes, sizeBytes >> 1)
    this.divide(batch)
  }

  private refusedForContent(batch: ProduceBatch, error: StreamBusError): void {
    const { recordCount } = batch.builder
    const errors = new Map<number, StreamBusError>()
    for (const { index, message } of error instanceof BatchRefusalError ? error.records : []) {
      const what = `${this.topic}-${this.partition}: ${message}`
      if (index < recordCount) errors.set(index, new StreamBusError(error.name, what))
    }
    // If the error names no record, halves are tried. The broker wouldn't recognise a stored half.
    if (errors.size === 0 && recordCount > 1 && !this.isInDoubt) return this.divide(batch)
    this.hasGap = true
    if (errors.size > 0) batch.takeOut(errors, this.pool)
    if (errors.size === 0 || errors.size === recordCount) this.finish(batch, error)
  }

  private divide(batch: ProduceBatch): void {
    const { baseSequence } = batch
    const [first, second] = batch.divide(this.pool)
    first.baseSequence = baseSequence
    second.baseSequence = baseSequence < 0 ? -1 : sequenceAfter(baseSequence, first.builder.recordCount)
    this.batches.splice(this.batches.indexOf(batch), 1, first, second)
  }

  private tooLarge(batch: ProduceBatch, cause: StreamBusError): StreamBusError {
    const what = `a record of ${batch.builder.sizeBytes} bytes for ${this.topic}-${this.partition} is too large`
    // The cause names the limit, which need not be the topic's.
    const limit = cause.reason === 'BROKER_LIMIT' ? 'that limit of the broker' : "the topic's max.message.bytes"
    const remedy = `Send a smaller record, compress, or raise ${limit}.`
    return new StreamBusError('MESSAGE_TOO_LARGE', `${what}: ${cause.message}`, { cause, remedy })
  }

  private retryLater(nowMs: number, random: number): void {
    this.refusalCount++
    this.waitBeforeRetry(nowMs, random)
  }

  private waitBeforeRetry(nowMs: number, random: number): void {
    this.retryAtMs = nowMs + backoffMs(this.refusalCount - 1, this.options.backoff ?? retryBackoff, random)
  }

  /**
   * Requeues the batches in flight, whose responses will never arrive. They are resent at once on the next connection.
   */
  disconnected(error: StreamBusError): void {
    if (this.inFlightCount > 0) this.isInDoubt = true
    for (const batch of this.batches) this.doubt(batch)
    this.requeue(error)
  }

  /** The same, if none of them is stored. */
  requeue(error: StreamBusError): void {
    for (const batch of this.batches) batch.state = 'queued'
    this.inFlightCount = 0
    this.retryAtMs = 0
    this.refusalCount = 0
    this.lastRefusal = error
  }

  /** Fails the batches that are past their deadline. */
  expire(nowMs: number): void {
    const { open } = this
    if (open !== undefined && open.deadlineMs <= nowMs) this.seal()
    while (this.batches.length > 0 && this.batches[0]!.deadlineMs <= nowMs) {
      const batch = this.batches[0]!
      if (batch.state === 'in flight') this.inFlightCount--
      this.isInDoubt = true
      this.finish(batch, this.timedOut(batch))
    }
  }

  private timedOut(batch: ProduceBatch): StreamBusError {
    const because = this.lastRefusal === undefined ? '' : `; last: ${this.lastRefusal.message}`
    const what = `${batch.recordCount} records for ${this.topic}-${this.partition}`
    const within = `${this.options.deliveryTimeoutMs} ms and ${batch.attemptCount} attempts`
    return new StreamBusError('REQUEST_TIMED_OUT', `${what} were not acknowledged within ${within}${because}`, {
      remedy: 'See that the broker runs and keeps up; raise deliveryTimeoutMs to wait longer.',
    })
  }

  /** Fails every batch, because the topic is gone or the producer is closed. */
  failAll(error: StreamBusError): void {
    this.seal()
    this.isInDoubt = true
    this.inFlightCount = 0
    while (this.batches.length > 0) this.finish(this.batches[0]!, error)
  }

  private finish(batch: ProduceBatch, error: StreamBusError | undefined): void {
    this.batches.splice(this.batches.indexOf(batch), 1)
    if (error !== undefined) this.doubt(batch)
    batch.end(error)
    this.onDone(batch, this)
    this.pool.give(batch.builder)
    const { whole } = batch
    if (whole === undefined || whole.pieces!.some(({ state }) => state !== 'done')) return
    whole.state = 'done'
    this.onDone(whole, this)
  }
}

function forgetNumber(batch: ProduceBatch): void {
  batch.baseSequence = -1
  batch.bytes = undefined
}

function isSequenceError(error: StreamBusError): boolean {
  return error.name === 'OUT_OF_ORDER_SEQUENCE_NUMBER' || error.name === 'UNKNOWN_PRODUCER_ID'
}

/** Sequence numbers wrap to 0 after 2^31 - 1. */
export function sequenceAfter(sequence: number, recordCount: number): number {
  const next = sequence + recordCount
  return next > maxSequence ? next - maxSequence - 1 : next
}
