/**
 * Appends to a log: splits incoming batches into runs, one per segment, and starts new segments.
 * Runs on: the shard that owns the partition; recovery. Touches: the active segment's files.
 */
import { assert } from '#core/base/errors/assert.js'
import { batchSizeBytes, checkBatchHeader, RecordBatchView } from '#core/storage/log/record-batch.js'
import { CommitMarks } from './commit-marks.js'
import type { LogProducers } from './log-producers.js'
import type { Segment } from './segment.js'
import type { SegmentedLogConfig } from './segmented-log.js'
import type { SegmentList } from './segment-list.js'

export class LogWriter {
  config: SegmentedLogConfig
  readonly marks: CommitMarks
  private readonly segments: SegmentList
  private readonly producers: LogProducers
  private readonly cursor = new RecordBatchView()
  /** A second cursor, because a run is written while `cursor` is on the batch after it. */
  private readonly runCursor = new RecordBatchView()
  /** The whole buffer that held the last view. */
  private memory: Uint8Array = new Uint8Array(0)

  constructor(segments: SegmentList, producers: LogProducers, config: SegmentedLogConfig) {
    this.segments = segments
    this.producers = producers
    this.config = config
    this.marks = new CommitMarks(segments)
  }

  /** See SegmentedLog.append. */
  append(views: readonly Uint8Array[], nowMs: number): void {
    const run = new Run(this.segments.active)
    for (const view of views) {
      let start = 0
      for (let at = 0; at < view.length;) {
        const batch = this.nextBatch(view, at, run)
        if (this.mustRoll(batch, run, nowMs)) {
          run.add(view, start, at)
          this.writeRun(run)
          this.roll(nowMs)
          run.restart(this.segments.active)
          start = at
        }
        run.take(batch)
        at += batch.sizeBytes
      }
      run.add(view, start, view.length)
    }
    this.writeRun(run)
  }

  private nextBatch(view: Uint8Array, at: number, run: Run): RecordBatchView {
    const batch = this.moveTo(this.cursor, view, at)
    // The shard validated the batch before it went into the journal, so a problem here is a bug.
    const problem = checkBatchHeader(batch.view, batch.position, view.length - at)
    assert(problem === 'ok', 'what is appended is no record batch')
    // Producers' batches follow each other; a copy of a compacted log has gaps.
    assert(batch.baseOffset >= run.endOffset, 'a batch starts below the end of the log')
    return batch
  }

  /**
   * Moves `cursor` to the batch at view[at]. The views of a settling slice share one buffer, so a cursor keeps one
   * DataView of it. A DataView per view would make up a fifth of a batch's garbage.
   */
  private moveTo(cursor: RecordBatchView, view: Uint8Array, at: number): RecordBatchView {
    if (this.memory.buffer !== view.buffer) this.memory = new Uint8Array(view.buffer)
    return cursor.over(this.memory, view.byteOffset + at)
  }

  private mustRoll(batch: RecordBatchView, run: Run, nowMs: number): boolean {
    const { config } = this
    const { active } = this.segments
    const size = active.sizeBytes + run.sizeBytes
    if (size === 0) return false
    if (size + batch.sizeBytes > config.segmentBytes || !active.canHold(batch.lastOffset)) return true
    if (active.indexes().isFull(config.segmentIndexBytes)) return true
    const first = active.sizeBytes === 0 ? run.firstTimestamp : active.firstTimestamp
    // With delays, a timestamp may be a due time. Each later one would start a segment.
    if (first >= 0 && config.hasDelays !== true) {
      // As in Kafka, a segment's age comes from its records' timestamps, so that a replay produces the same segments.
      if (batch.maxTimestamp - first > config.segmentMs) return true
      // Old timestamps may never advance, and each write would renew the segment's retention.
      if (nowMs - batch.maxTimestamp <= config.segmentMs) return false
    }
    return active.sizeBytes > 0 && nowMs - active.fileCreatedMs > config.segmentMs
  }

  private writeRun(run: Run): void {
    if (run.views.length === 0) return
    const { active, syncs } = this.segments
    this.marks.makeRoom(run.sizeBytes, this.config.segmentBytes)
    active.write(run.views)
    syncs.mark(active.path, 'file')
    this.producers.bytesSinceSnapshot += run.sizeBytes
    let isNewEpoch = false
    for (const view of run.views) {
      for (let at = 0; at < view.length;) {
        const batch = this.moveTo(this.runCursor, view, at)
        const size = batchSizeBytes(batch.view, batch.position)
        active.note(batch, this.config.indexIntervalBytes)
        if (this.producers.note(batch)) isNewEpoch = true
        at += size
      }
    }
    active.indexes().persist()
    if (isNewEpoch) this.producers.writeEpochs()
  }

  /** Seals the active segment and starts the next. Does nothing if the active segment is empty. */
  roll(nowMs: number): void {
    const sealed = this.segments.active
    if (sealed.sizeBytes === 0) return
    this.segments.syncFirstName()
    sealed.seal()
    this.segments.begin(sealed.endOffset, nowMs)
    this.marks.makeRoom(0, this.config.segmentBytes)
    this.producers.snapshot()
    this.segments.markIndexes(sealed)
    sealed.unloadIndexes()
    // Linux reports a failed write-back to whoever syncs next, as long as the file stays open somewhere.
    this.segments.syncs.mark(sealed.path, 'file', () => sealed.closeFile())
  }
}

/** Batches that go into one segment with one write. */
class Run {
  readonly views: Uint8Array[] = []
  sizeBytes = 0
  endOffset = 0
  firstTimestamp = -1

  constructor(segment: Segment) {
    this.restart(segment)
  }

  restart(segment: Segment): void {
    this.views.length = 0
    this.sizeBytes = 0
    this.endOffset = segment.endOffset
  }

  take(batch: RecordBatchView): void {
    if (this.sizeBytes === 0) this.firstTimestamp = batch.maxTimestamp
    this.sizeBytes += batch.sizeBytes
    this.endOffset = batch.lastOffset + 1
  }

  add(view: Uint8Array, start: number, end: number): void {
    if (start < end) this.views.push(end - start === view.length ? view : view.subarray(start, end))
  }
}
