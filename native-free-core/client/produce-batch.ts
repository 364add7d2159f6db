/**
 * One batch of a producer: holds its records until the broker responds, and then the outcome of each. A batch that the
 * broker finds too large is split. Callers keep waiting on the whole batch, which tracks its pieces. A record that the
 * broker refuses leaves the builder, but keeps its index.
 * Runs on: clients, browsers. Touches: the builders of its records.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { mayBeStored } from '#core/base/errors/may-be-stored.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { batchHeaderBytes, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'

/** A pool of reusable batch memory. */
export class BuilderPool {
  private readonly free: RecordBatchBuilder[] = []
  private freeBytes = 0
  private readonly maxFreeBytes: number

  /**
   * The limit is in bytes, not builders, because a producer to a thousand partitions has thousands of small batches.
   */
  constructor(maxFreeBytes = 16 * 1024 * 1024) {
    this.maxFreeBytes = maxFreeBytes
  }

  take(): RecordBatchBuilder {
    const builder = this.free.pop()
    if (builder === undefined) return new RecordBatchBuilder(4096)
    this.freeBytes -= builder.memoryBytes
    return builder
  }

  give(builder: RecordBatchBuilder): void {
    const { memoryBytes } = builder
    if (this.freeBytes + memoryBytes > this.maxFreeBytes) return
    this.freeBytes += memoryBytes
    this.free.push(builder.reset())
  }
}

export type BatchState = 'open' | 'queued' | 'in flight' | 'divided' | 'done'

export class ProduceBatch {
  builder: RecordBatchBuilder
  readonly createdAtMs: number
  deadlineMs: number
  /** The original batch, if this one is a piece of it. */
  readonly whole: ProduceBatch | undefined
  /** The index of this batch's first record within `whole`. */
  readonly firstIndex: number
  state: BatchState = 'open'
  /** Whether it may exceed the usual size, because it had to wait. */
  isGrown = false
  /** It includes the records that were taken out. */
  recordCount = 0
  /** For each record, its index in the builder, or its own error. Undefined until a record is taken out. */
  private fates: (number | StreamBusError)[] | undefined
  /** The uncompressed size, which counts against the producer's memory limit. */
  memoryBytes = batchHeaderBytes
  /** The bytes to send, as a view of the builder's memory. */
  bytes: Uint8Array | undefined
  baseSequence = -1
  attemptCount = 0
  /** Whether an attempt may be in the log, or may still get there. */
  isInDoubt = false
  /** Whether it asks the partition to skip the sequences that are missing before it. */
  skipsGap = false
  /** The batch's offset in the log, or -1 if it is unknown. */
  baseOffset = -1
  error: StreamBusError | undefined
  /** The pieces in order, if the batch was split. */
  pieces: ProduceBatch[] | undefined
  /** The callbacks that wait for this batch. The caller manages this field. */
  waiting: ((batch: ProduceBatch) => void)[] | undefined
  /** How many of the records are being awaited. The caller manages this field. */
  awaitedCount = 0

  constructor(builder: RecordBatchBuilder, nowMs: number, deadlineMs: number, whole?: ProduceBatch, firstIndex = 0) {
    this.builder = builder
    this.createdAtMs = nowMs
    this.deadlineMs = deadlineMs
    this.whole = whole
    this.firstIndex = firstIndex
  }

  /** Returns the piece that holds record `index`, or this batch if it was not split. */
  pieceOf(index: number): ProduceBatch {
    if (this.pieces === undefined) return this
    return this.pieces.find((piece) => index < piece.firstIndex + piece.recordCount)!
  }

  /** Whether it has other records than when it was first sent. */
  get isChanged(): boolean {
    return this.fates !== undefined
  }

  private fateOf(index: number): number | StreamBusError {
    return this.fates?.[index - this.firstIndex] ?? index - this.firstIndex
  }

  /** Returns the error of record `index`, or undefined if it is stored. */
  errorOf(index: number): StreamBusError | undefined {
    const piece = this.pieceOf(index)
    const fate = piece.fateOf(index)
    return typeof fate === 'number' ? piece.error : fate
  }

  /** Returns the offset of record `index`, or -1 if it is unknown. */
  offsetOf(index: number): number {
    const piece = this.pieceOf(index)
    const fate = piece.fateOf(index)
    return piece.baseOffset < 0 || typeof fate !== 'number' ? -1 : piece.baseOffset + fate
  }

  /** Returns how many records from `index` on share its outcome. The batch must not be split. */
  runAt(index: number): number {
    const { fates = [], recordCount, firstIndex } = this
    const start = index - firstIndex
    let end = start
    while (typeof fates[end] === 'number') end++
    return this.fates === undefined ? recordCount : Math.max(1, end - start)
  }

  /** Takes out the records that have an error, by their index in the builder. */
  takeOut(errors: ReadonlyMap<number, StreamBusError>, pool: BuilderPool): void {
    const { builder } = this
    const reader = readerOf(builder)
    this.builder = pool.take()
    this.fates = this.allFates().map((fate) => {
      if (typeof fate !== 'number') return fate
      reader.next()
      return errors.get(fate) ?? addRecord(this.builder, reader)
    })
    this.bytes = undefined
    pool.give(builder)
  }

  private allFates(): (number | StreamBusError)[] {
    return this.fates ?? Array.from({ length: this.recordCount }, (_, index) => index)
  }

  /** Sets the outcome. An earlier attempt that is in doubt had the records that were taken out, too. */
  end(error: StreamBusError | undefined): void {
    this.state = 'done'
    this.bytes = undefined
    this.error = error && this.isInDoubt ? mayBeStored(error) : error
    if (this.isInDoubt) this.fates = this.fates?.map((fate) => (typeof fate === 'number' ? fate : mayBeStored(fate)))
  }

  /** Returns two halves that replace this batch. Its builder must have at least two records. */
  divide(pool: BuilderPool): [ProduceBatch, ProduceBatch] {
    const whole = this.whole ?? this
    const fates = this.allFates()
    const middle = fates.indexOf(this.builder.recordCount >> 1)
    const reader = readerOf(this.builder)
    const pieceOf = (start: number, end?: number): ProduceBatch => {
      const piece = new ProduceBatch(pool.take(), this.createdAtMs, this.deadlineMs, whole, this.firstIndex + start)
      piece.fates = fates
        .slice(start, end)
        .map((fate) => (typeof fate === 'number' && reader.next() ? addRecord(piece.builder, reader) : fate))
      piece.recordCount = piece.fates.length
      piece.memoryBytes = piece.builder.sizeBytes
      piece.state = 'queued'
      piece.isInDoubt = this.isInDoubt
      return piece
    }
    const halves: [ProduceBatch, ProduceBatch] = [pieceOf(0, middle), pieceOf(middle)]
    const pieces = whole.pieces ?? [this]
    pieces.splice(pieces.indexOf(this), 1, ...halves)
    whole.pieces = pieces
    this.state = 'divided'
    this.bytes = undefined
    pool.give(this.builder)
    return halves
  }
}

function readerOf(builder: RecordBatchBuilder): RecordReader {
  return new RecordReader().over(new RecordBatchView(builder.finish()))
}

/** Returns the record's index in the builder. */
function addRecord(builder: RecordBatchBuilder, { key, value, timestamp, headers }: RecordReader): number {
  const headerBytes = headers.map((header) => ({ key: encodeUtf8(header.key), value: header.value }))
  builder.append(key, value, timestamp, headerBytes)
  return builder.recordCount - 1
}
