/**
 * Notes in a segment's own file how far the log is synced, so that an open can tell damage from a torn write.
 * Runs on: the shard of a partition that bypasses the journal; recovery and shards read the marks at an open.
 * Touches: the active segment's file, beyond its last batch.
 *
 *   |  batches ...  | a hole, which the next batches fill |  mark  |  mark  |       blocks of 4 KiB, written in turn
 *
 *   mark: "SBCM" | key u32 | offset below which all is on disk u64 | crc32c of these u32          little-endian
 *
 * A mark is written after the sync that it reports, and the next commit's sync takes it to the disk. So it costs no
 * sync of its own. The key is in the recovery point and no client knows it, so a record can't pass for a mark.
 *
 * Invariant: no mark is overwritten or cut off until a recovery point or another mark on the disk says as much.
 */
import { readUint64LE, writeUint64LE } from '#core/base/bytes/int64.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import type { Segment } from './segment.js'
import type { SegmentList } from './segment-list.js'

const magic = 0x4d434253
const crcAt = 16
const markBytes = 20
const blockBytes = 4096
/** Moving the marks on costs a sync, so they lie many commits ahead. */
const maxAheadBytes = 32 * 1024 * 1024
const probeBytes = 1 << 20
const blankBlock = new Uint8Array(blockBytes)

export class CommitMarks {
  /** 0 until the partition first bypasses the journal. */
  key = 0
  private readonly segments: SegmentList
  /** The segment whose file has the marks, if any. */
  private segment: Segment | undefined
  private position = 0
  private count = 0
  private syncedOffset = 0

  constructor(segments: SegmentList) {
    this.segments = segments
  }

  /** Call it when every record is on disk. */
  markSynced(segmentBytes: number): void {
    if (this.key === 0) return
    this.syncedOffset = this.segments.endOffset
    if (this.segment === undefined) this.place(0, segmentBytes)
    this.write()
  }

  /** Call it before the active segment grows by `sizeBytes`, and with 0 when a new one has begun. */
  makeRoom(sizeBytes: number, segmentBytes: number): void {
    const { segment: previous, segments } = this
    const { active, disk } = segments
    if (previous === undefined || (previous === active && active.sizeBytes + sizeBytes <= this.position)) return
    this.place(sizeBytes, segmentBytes)
    this.write()
    disk.sync(active.openFile())
    if (previous === active) return
    disk.syncFolder(segments.folder)
    previous.cutFile()
  }

  /** Call it when a recovery point on disk ends at `endOffset`. Returns false while the marks are still needed. */
  trim(endOffset: number): boolean {
    if (endOffset < this.syncedOffset) return false
    this.segment?.cutFile()
    this.segment = undefined
    return true
  }

  private place(sizeBytes: number, segmentBytes: number): void {
    const { active } = this.segments
    const aheadBytes = Math.min(maxAheadBytes, segmentBytes / 2)
    this.segment = active
    this.position = Math.ceil((active.sizeBytes + sizeBytes + aheadBytes) / blockBytes) * blockBytes
  }

  private write(): void {
    const bytes = new Uint8Array(markBytes)
    const view = new DataView(bytes.buffer)
    view.setUint32(0, magic, true)
    view.setUint32(4, this.key, true)
    writeUint64LE(view, 8, this.syncedOffset)
    view.setUint32(crcAt, crc32cOf(bytes, 0, crcAt), true)
    this.segments.disk.write(this.segment!.openFile(), bytes, this.position + (this.count++ % 2) * blockBytes)
  }
}

export interface FoundMarks {
  /** Everything below it was on disk. 0 if there is no mark. */
  readonly syncedOffset: number
  /** From here on, the file has only marks and zeros. */
  readonly usedBytes: number
}

/** Looks for marks in every block of the file from `fromPosition` on. */
export function findMarks(segment: Segment, fromPosition: number, key: number): FoundMarks {
  const found = { syncedOffset: 0, usedBytes: 0 }
  const fileBytes = segment.fileBytes()
  if (fileBytes <= fromPosition) return found
  const probe = Buffer.alloc(probeBytes)
  segment.withReader((read) => {
    for (let start = fromPosition - (fromPosition % blockBytes); start < fileBytes; start += probeBytes) {
      const bytes = probe.subarray(0, read(probe, start))
      for (let at = 0; at < bytes.length; at += blockBytes) {
        const block = bytes.subarray(at, at + blockBytes)
        const offset = markedOffsetOf(block, key)
        found.syncedOffset = Math.max(found.syncedOffset, offset)
        if (offset > 0 || block.equals(blankBlock)) continue
        let usedBytes = block.length
        while (usedBytes > 0 && block[usedBytes - 1] === 0) usedBytes--
        found.usedBytes = start + at + usedBytes
      }
    }
  })
  return found
}

/** Returns 0 if the block doesn't begin with a mark. */
function markedOffsetOf(block: Buffer, key: number): number {
  if (block.length < markBytes || block.readUInt32LE(0) !== magic || block.readUInt32LE(4) !== key) return 0
  if (block.readUInt32LE(crcAt) !== crc32cOf(block, 0, crcAt)) return 0
  return readUint64LE(new DataView(block.buffer, block.byteOffset), 8)
}
