/**
 * Writes a segment and its indexes under temporary names.
 * Runs on: job workers. Touches: those three files.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { forEachBatch, type RecordBatchView } from '#core/storage/log/record-batch.js'
import type { StagedSegment } from '#core/threads/mailbox/compaction-messages.js'
import { syncFile } from '../../shared/segmented-log/replaced-files.js'
import { Segment } from '../../shared/segmented-log/segment.js'
import { stagedSuffix } from '../../shared/segmented-log/segment-swap.js'
import type { Workspace } from './workspace.js'

/** Each write is synced immediately, because a large backlog would delay the journal's commits. */
const writeBytes = 256 * 1024
const maxSegmentBytes = 2 ** 31 - 1

export class SegmentStage {
  /** The largest timestamp of the batches so far, or -1 if there is none. */
  maxTimestamp = -1
  private readonly space: Workspace
  private readonly id: string
  private readonly segment: Segment
  private readonly buffer = new Uint8Array(writeBytes)
  private bufferedBytes = 0

  constructor(space: Workspace, baseOffset: number) {
    this.space = space
    this.id = space.newId()
    this.segment = new Segment(space.disk, space.plan.folder, baseOffset, 0, stagedSuffix(this.id)).create()
  }

  add({ bytes, position, sizeBytes, maxTimestamp }: RecordBatchView): void {
    const batch = bytes.subarray(position, position + sizeBytes)
    this.maxTimestamp = Math.max(this.maxTimestamp, maxTimestamp)
    if (this.bufferedBytes + sizeBytes > writeBytes) this.flush()
    if (sizeBytes > writeBytes) return this.write(batch)
    this.buffer.set(batch, this.bufferedBytes)
    this.bufferedBytes += sizeBytes
  }

  /** The files and their names are durable when this returns. `writtenMs` keeps the records' age. */
  finish(writtenMs: number): StagedSegment {
    const { segment, space, id } = this
    this.flush()
    segment.seal()
    space.disk.setModified(segment.path, writtenMs)
    for (const path of [segment.indexPath, segment.timeIndexPath]) syncFile(space.disk, path)
    space.disk.syncFolder(space.plan.folder)
    const { baseOffset, endOffset, sizeBytes, maxTimestamp } = segment
    return { id, baseOffset, endOffset, sizeBytes, maxTimestamp }
  }

  close(): void {
    this.segment.unloadIndexes()
    this.segment.closeFile()
  }

  /** Call it instead of `finish`. */
  discard(): void {
    const { segment, space } = this
    this.close()
    // The indexes are written by `finish`.
    space.disk.remove(segment.path)
  }

  private flush(): void {
    if (this.bufferedBytes > 0) this.write(this.buffer.subarray(0, this.bufferedBytes))
    this.bufferedBytes = 0
  }

  private write(batches: Uint8Array): void {
    const { segment, space } = this
    if (segment.sizeBytes + batches.length > maxSegmentBytes) {
      throw new StreamBusError(
        'MESSAGE_TOO_LARGE',
        `the segment at offset ${segment.baseOffset} would grow beyond 2 GiB`,
      )
    }
    space.requireFreeSpace(batches.length)
    segment.write([batches])
    space.disk.sync(segment.openFile())
    forEachBatch(batches, 0, batches.length, (batch) => segment.note(batch, space.plan.config.indexIntervalBytes))
  }
}
