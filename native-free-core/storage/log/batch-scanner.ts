/**
 * Walks over the batches of a segment through a small window, whatever their size.
 * Runs on: shards, recovery, jobs, `log dump`. Touches: what its `read` gives it.
 *
 * A scan reads either headers only, skipping the records, or also checks CRCs, which reads every byte once.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { markerBytes } from '../transactions/marker.js'
import { crc32cOf } from './crc32c.js'
import { BatchLayout, type BatchProblem, batchHeaderBytes, checkBatchHeader, RecordBatchView } from './record-batch.js'

/** Reads from `position` until `into` is full or the file ends. Returns the number of bytes read. */
export type ReadAt = (into: Uint8Array, position: number) => number

/** Reads a base offset that hasn't been checked. A damaged one may be any number. */
export function storedOffsetAt(view: DataView, position: number): number {
  return view.getInt32(position) * 0x1_0000_0000 + view.getUint32(position + 4)
}

const offsetField = new Uint8Array(8)
const offsetView = new DataView(offsetField.buffer)
const minWindowBytes = 512
/**
 * After a batch of at least this size, a headers-only scan reads just the next header instead of filling the window.
 */
const largeBatchBytes = 8 * 1024

export class BatchScanner {
  /** The header of the current batch. Its records may not all be in the window. */
  readonly batch = new RecordBatchView()
  /** Where the current batch starts in the file. */
  position = 0
  /** The size of the current batch. */
  sizeBytes = 0
  /** Why the scan stopped early, or 'ok' if it reached the end. */
  problem: BatchProblem | 'ok' = 'ok'
  private readonly window: Uint8Array
  private read: ReadAt = () => 0
  private withCrc = false
  private end = 0
  private next = 0
  private windowStart = 0
  private windowEnd = 0

  constructor(windowBytes = 64 * 1024) {
    this.window = new Uint8Array(Math.max(windowBytes, minWindowBytes))
  }

  /** Starts over on the batches in [start, end) of a file. */
  over(read: ReadAt, start: number, end: number, depth: 'headers' | 'crc'): this {
    this.read = read
    this.withCrc = depth === 'crc'
    this.next = start
    this.end = end
    this.position = start
    this.sizeBytes = 0
    this.problem = 'ok'
    this.windowStart = this.windowEnd = start
    return this
  }

  /** Where the last whole batch ended. */
  get soundEnd(): number {
    return this.next
  }

  /** Moves to the next batch. Returns false at the end, or if the batch is incomplete or invalid (see `problem`). */
  advance(): boolean {
    this.position = this.next
    const available = this.end - this.position
    if (available <= 0) return false
    // Read a marker whole, because a replay of headers must distinguish a commit from an abort.
    this.bring(this.position, Math.min(markerBytes, available))
    const at = this.bring(this.position, batchHeaderBytes)
    this.batch.over(this.window, Math.max(at, 0))
    this.problem = at < 0 ? 'header' : checkBatchHeader(this.batch.view, at, available)
    if (this.problem !== 'ok') return false
    this.sizeBytes = this.batch.sizeBytes
    if (this.sizeBytes === markerBytes && this.position + markerBytes > this.windowEnd) {
      this.problem = 'length'
      return false
    }
    if (this.withCrc && !this.crcMatches()) {
      this.problem = 'crc'
      return false
    }
    this.next = this.position + this.sizeBytes
    return true
  }

  /** The base offset of the batch that `advance` comes to next, or undefined at the end. The window doesn't move. */
  nextBaseOffset(): number | undefined {
    const { next } = this
    const end = next + offsetField.length
    if (end > this.end) return undefined
    if (end <= this.windowEnd) return storedOffsetAt(this.batch.view, next - this.windowStart)
    return this.read(offsetField, next) === offsetField.length ? storedOffsetAt(offsetView, 0) : undefined
  }

  /** Returns the whole current batch of a 'crc' scan. It is valid until the next `advance`. */
  wholeBatch(): RecordBatchView {
    return this.sizeBytes <= this.window.length ? this.batch : this.readBatch()
  }

  /** Reads the whole current batch into memory of its own. */
  readBatch(): RecordBatchView {
    const bytes = new Uint8Array(this.sizeBytes)
    const count = this.read(bytes, this.position)
    if (count < bytes.length) {
      throw new StreamBusError(
        'SEGMENT_DAMAGED',
        `a batch of ${bytes.length} bytes at byte ${this.position} is cut off`,
      )
    }
    return new RecordBatchView(bytes)
  }

  /**
   * Loads `count` bytes at `position` into the window. Returns where they start in it, or -1 if the file ends first.
   */
  private bring(position: number, count: number): number {
    if (position < this.windowStart || position + count > this.windowEnd) {
      // The first header is also read alone, because many scans cover only one batch.
      const isSkipping = !this.withCrc && (this.sizeBytes === 0 || this.sizeBytes >= largeBatchBytes)
      const length = Math.min(isSkipping ? minWindowBytes : this.window.length, this.end - position)
      this.windowStart = position
      this.windowEnd = position + this.read(this.window.subarray(0, Math.max(length, 0)), position)
    }
    return position + count <= this.windowEnd ? position - this.windowStart : -1
  }

  private crcMatches(): boolean {
    // A batch that fits is read once: the window moves to its start before its bytes are walked.
    if (this.bring(this.position, Math.min(this.sizeBytes, this.window.length)) < 0) return false
    const expected = this.headerAgain().crc
    const end = this.position + this.sizeBytes
    let at = this.position + BatchLayout.attributesAt
    let crc = 0
    while (at < end) {
      const start = this.bring(at, 1)
      if (start < 0) return false
      const length = Math.min(end, this.windowEnd) - at
      crc = crc32cOf(this.window, start, start + length, crc)
      at += length
    }
    this.headerAgain()
    return crc === expected
  }

  /** Points `batch` at the current header, wherever the window has moved. */
  private headerAgain(): RecordBatchView {
    return this.batch.over(this.window, Math.max(this.bring(this.position, batchHeaderBytes), 0))
  }
}
