/**
 * The producer snapshots of a partition: at the start of each segment, and one at the latest recovery point.
 * Runs on: the shard that owns the partition, recovery. Touches: the partition's .snapshot files.
 */
import { parseSegmentFileName, segmentFileName } from '#core/storage/log/index-format.js'
import { ProducerState } from '#core/storage/log/producer-state.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Disk } from '../disk.js'
import { type ReplacedFiles, readWhole } from './replaced-files.js'
import type { SyncWork } from './sync-list.js'

export class ProducerSnapshots {
  private readonly disk: Disk
  private readonly folder: string
  private readonly files: ReplacedFiles
  private readonly isSegmentStart: (offset: number) => boolean
  /** The offsets of the snapshots in the folder, ascending. */
  offsets: number[] = []
  /** The offset of the newest requested snapshot, whether or not it exists yet. */
  private newestOffset = -1
  /** The newest that is known to survive a power cut. */
  syncedOffset = -1

  /** A snapshot at a segment's start is kept as long as the segment. Any other is kept until a newer one exists. */
  constructor(disk: Disk, folder: string, files: ReplacedFiles, isSegmentStart: (offset: number) => boolean) {
    this.disk = disk
    this.folder = folder
    this.files = files
    this.isSegmentStart = isSegmentStart
  }

  /** Finds the snapshots among the folder's names. */
  find(names: readonly string[]): void {
    const found = names.map(parseSegmentFileName).filter((name) => name?.kind === 'snapshot')
    this.offsets = found.map((name) => name!.baseOffset).sort((a, b) => a - b)
  }

  /**
   * Loads the newest readable snapshot at or below `endOffset`, with its offset and up to `most` producers. Snapshots
   * above it are removed, because they describe records that are gone.
   */
  loadNewest(endOffset: number, most: number): { state: ProducerState; offset: number } | undefined {
    for (let offset = this.offsets.at(-1); offset !== undefined; offset = this.offsets.at(-1)) {
      const state = offset <= endOffset ? this.parse(offset, most) : undefined
      if (state !== undefined) {
        this.newestOffset = offset
        return { state, offset }
      }
      this.remove(offset)
    }
    this.newestOffset = -1
    return undefined
  }

  /** Returns undefined if the snapshot is damaged. */
  parse(offset: number, most: number): ProducerState | undefined {
    try {
      return ProducerState.parseSnapshot(readWhole(this.disk, this.pathOf(offset)), most)
    } catch (error) {
      // An older snapshot plus the log gives the same state, so only a disk error is a reason to stop.
      if (StreamBusError.is(error) && error.name === 'CORRUPT_MESSAGE') return undefined
      throw error
    }
  }

  /**
   * Writes a snapshot at `offset`, unless the newest one already covers it. It appears once everything in `needs` is
   * synced.
   */
  write(state: ProducerState, offset: number, needs: readonly SyncWork[] = []): void {
    if (offset <= this.newestOffset) return
    this.newestOffset = offset
    const whenThere = (): void => {
      if (!this.offsets.includes(offset)) this.offsets.push(offset)
      this.noteSynced(offset)
    }
    this.files.replace(segmentFileName(offset, 'snapshot'), state.encodeSnapshot(), whenThere, needs)
  }

  /** The offset of the newest snapshot in the folder, or -1 if there is none. */
  get lastOffset(): number {
    return Math.max(-1, ...this.offsets)
  }

  noteSynced(offset: number): void {
    this.syncedOffset = Math.max(this.syncedOffset, offset)
    this.removeStrays()
  }

  /** Removes all snapshots above `endOffset`, including pending ones. */
  truncateTo(endOffset: number): void {
    for (const offset of this.offsets.filter((at) => at > endOffset)) this.remove(offset)
    if (this.syncedOffset > endOffset) this.syncedOffset = -1
    if (this.newestOffset > endOffset) {
      this.files.cancel(segmentFileName(this.newestOffset, 'snapshot'))
      this.newestOffset = this.offsets.at(-1) ?? -1
    }
  }

  /** Removes the snapshots that don't belong to a segment, except the newest. */
  private removeStrays(): void {
    const newest = this.lastOffset
    for (const offset of this.offsets) if (offset !== newest && !this.isSegmentStart(offset)) this.remove(offset)
  }

  /** The file is being removed with its segment. */
  unlist(offset: number): void {
    this.offsets = this.offsets.filter((at) => at !== offset)
  }

  private remove(offset: number): void {
    this.unlist(offset)
    const path = this.pathOf(offset)
    if (this.disk.exists(path)) this.disk.remove(path)
  }

  pathOf(offset: number): string {
    return `${this.folder}/${segmentFileName(offset, 'snapshot')}`
  }
}
