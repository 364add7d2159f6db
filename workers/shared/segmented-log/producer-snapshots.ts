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
  /** Of those in the folder, ascending. */
  offsets: number[] = []
  /** The newest that was asked for, whether it is there yet or not. */
  private newestOffset = -1
  /** The newest that is known to survive a power cut. */
  syncedOffset = -1

  /** A snapshot at a segment's start stays as long as the segment; any other until a newer one is there. */
  constructor(disk: Disk, folder: string, files: ReplacedFiles, isSegmentStart: (offset: number) => boolean) {
    this.disk = disk
    this.folder = folder
    this.files = files
    this.isSegmentStart = isSegmentStart
  }

  /** Takes stock of the folder. */
  find(names: readonly string[]): void {
    const found = names.map(parseSegmentFileName).filter((name) => name?.kind === 'snapshot')
    this.offsets = found.map((name) => name!.baseOffset).sort((a, b) => a - b)
  }

  /**
   * The newest that can be read and is not above `endOffset`, with its offset and up to `most` producers. Those above
   * it are removed: they describe records that are gone.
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

  /** Undefined: it is damaged. */
  parse(offset: number, most: number): ProducerState | undefined {
    try {
      return ProducerState.parseSnapshot(readWhole(this.disk, this.pathOf(offset)), most)
    } catch (error) {
      // An older one and the log say the same; only a disk that can't be read is a reason to stop.
      if (StreamBusError.is(error) && error.name === 'CORRUPT_MESSAGE') return undefined
      throw error
    }
  }

  /** Writes one at `offset`, unless the newest says as much. It appears once all that it `needs` is synced. */
  write(state: ProducerState, offset: number, needs: readonly SyncWork[] = []): void {
    if (offset <= this.newestOffset) return
    this.newestOffset = offset
    const whenThere = (): void => {
      if (!this.offsets.includes(offset)) this.offsets.push(offset)
      this.noteSynced(offset)
    }
    this.files.replace(segmentFileName(offset, 'snapshot'), state.encodeSnapshot(), whenThere, needs)
  }

  /** The newest that is in the folder; -1: there is none. */
  get lastOffset(): number {
    return Math.max(-1, ...this.offsets)
  }

  noteSynced(offset: number): void {
    this.syncedOffset = Math.max(this.syncedOffset, offset)
    this.removeStrays()
  }

  /** Removes all that lie above `endOffset`, also those still to appear. */
  truncateTo(endOffset: number): void {
    for (const offset of this.offsets.filter((at) => at > endOffset)) this.remove(offset)
    if (this.syncedOffset > endOffset) this.syncedOffset = -1
    if (this.newestOffset > endOffset) {
      this.files.cancel(segmentFileName(this.newestOffset, 'snapshot'))
      this.newestOffset = this.offsets.at(-1) ?? -1
    }
  }

  /** Removes those that belong to no segment any more, but for the newest. */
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
