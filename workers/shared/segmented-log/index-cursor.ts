/**
 * Looks batches up in a segment's offset index by their positions, a page of the file at a time.
 * Runs on: every thread that reads segments. Touches: the index file, reading. It keeps no file open.
 */
import { offsetEntryBytes, positionAt, relativeOffsetAt } from '#core/storage/log/index-format.js'
import type { Disk } from '../disk.js'

const pageBytes = 4096

export class IndexCursor {
  private readonly disk: Disk
  private readonly path: string
  private readonly page = new DataView(new ArrayBuffer(pageBytes))
  private count = 0
  private entry = 0
  private isLastPage = false
  /** The position of the last entry below the one that was asked for, or 0. */
  previousPosition = 0

  constructor(disk: Disk, segmentPath: string) {
    this.disk = disk
    this.path = segmentPath.replace(/log$/, 'index')
  }

  /** Returns the relative last offset of the batch at `position`, or -1 if it has no entry. Positions must ascend. */
  relativeOffsetOf(position: number): number {
    this.skipTo(position)
    if (this.entry === this.count && !this.isLastPage) this.load(position)
    const isListed = this.entry < this.count && positionAt(this.page, this.entry) === position
    return isListed ? relativeOffsetAt(this.page, this.entry) : -1
  }

  private skipTo(position: number): void {
    for (; this.entry < this.count && positionAt(this.page, this.entry) < position; this.entry++) {
      this.previousPosition = positionAt(this.page, this.entry)
    }
  }

  private load(position: number): void {
    const { disk, page } = this
    this.isLastPage = !disk.exists(this.path)
    if (this.isLastPage) return
    const bytes = new Uint8Array(page.buffer)
    const file = disk.open(this.path, 'read')
    try {
      let low = 0
      for (let high = Math.floor(disk.size(file) / offsetEntryBytes); (high - low) * offsetEntryBytes >= pageBytes;) {
        const middle = (low + high) >> 1
        disk.read(file, bytes.subarray(0, offsetEntryBytes), middle * offsetEntryBytes)
        if (positionAt(page, 0) < position) low = middle
        else high = middle
      }
      const readBytes = disk.read(file, bytes, low * offsetEntryBytes)
      this.count = Math.floor(readBytes / offsetEntryBytes)
      this.isLastPage = readBytes < pageBytes
    } finally {
      disk.close(file)
    }
    this.entry = 0
    this.skipTo(position)
  }
}
