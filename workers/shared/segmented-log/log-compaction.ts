/**
 * What compaction needs of a log: its checkpoint, and the swap of segments. Both add to the log's sync work.
 * Runs on: the shard that owns the partition. Touches: the partition's folder.
 */
import type { StagedSegment } from '#core/threads/mailbox/compaction-messages.js'
import {
  type CompactionCheckpoint,
  decodeCheckpoint,
  encodeCheckpoint,
  neverCompacted,
} from './compaction-checkpoint.js'
import type { LogProducers } from './log-producers.js'
import { readWhole, ReplacedFiles, writeWhole } from './replaced-files.js'
import type { Segment } from './segment.js'
import type { SegmentList } from './segment-list.js'
import { hasStagedFiles, markerName, replaceFiles } from './segment-swap.js'

export const checkpointName = 'compaction-checkpoint'

export class LogCompaction {
  checkpoint = neverCompacted
  /** True if the folder has a checkpoint, which is written before the first record is removed. */
  hasBegun: boolean
  /** True if the checkpoint has changed since it was last stored. */
  isUnstored = false
  /** True while a job reads the segments, so that none is deleted. */
  isRunning = false
  isSwapping = false
  /** False if the last swap was abandoned and the old segments are still in place. */
  hasSwapped = false
  private readonly list: SegmentList
  private readonly producers: LogProducers
  private readonly files: ReplacedFiles

  constructor(list: SegmentList, producers: LogProducers) {
    const { disk, folder, syncs } = list
    this.list = list
    this.producers = producers
    this.files = new ReplacedFiles(disk, folder, syncs)
    this.hasBegun = disk.exists(`${folder}/${checkpointName}`)
    if (!this.hasBegun) return
    const found = decodeCheckpoint(readWhole(disk, `${folder}/${checkpointName}`))
    const isUsable = found !== undefined && found.cleanOffset <= list.endOffset
    this.checkpoint = isUsable ? found : { ...neverCompacted, removedOffset: list.endOffset }
  }

  /** The last one is the active one. */
  get segments(): readonly Readonly<Segment>[] {
    return this.list.all
  }

  /** When the checkpoint was last written, which is about when the last pass ended. */
  get storedMs(): number {
    const { disk, folder } = this.list
    return this.hasBegun ? disk.timesOf(`${folder}/${checkpointName}`).modifiedMs : Number.NEGATIVE_INFINITY
  }

  store(checkpoint: CompactionCheckpoint): void {
    this.checkpoint = checkpoint
    this.isUnstored = false
    this.files.replace(checkpointName, encodeCheckpoint(checkpoint), () => (this.hasBegun = true))
  }

  /** Call it for a copied batch that lacks records, because its source may have removed tombstones there. */
  noteGap(endOffset: number): void {
    if (endOffset <= this.checkpoint.removedOffset) return
    this.checkpoint = { ...this.checkpoint, removedOffset: endOffset }
    this.isUnstored = true
  }

  /** Whether a restart can do without the batches below `endOffset`. If not, do the sync work and ask again. */
  prepare(endOffset: number): boolean {
    return this.producers.cover(endOffset) >= endOffset && this.hasBegun
  }

  begin(): void {
    this.producers.trimAborted(this.checkpoint.cleanOffset)
    this.isRunning = true
  }

  end(): void {
    this.isRunning = false
  }

  /** Takes two rounds of sync work; see segment-swap.ts. `beforeChange` runs before a reader can notice anything. */
  swap(staged: StagedSegment, beforeChange: () => void): void {
    const { disk, folder, syncs } = this.list
    const marker = `${folder}/${markerName(staged)}`
    const replaced = this.list.sealedBetween(staged.baseOffset, staged.endOffset)
    const finish = (): void => {
      disk.remove(marker)
      this.isSwapping = false
    }
    this.isSwapping = true
    writeWhole(disk, marker, new Uint8Array(0))
    syncs.mark(folder, 'folder', () => {
      this.hasSwapped = hasStagedFiles(disk, folder, staged)
      if (!this.hasSwapped) return finish()
      beforeChange()
      replaceFiles(disk, folder, staged, () => this.list.replace(replaced, staged))
      syncs.mark(folder, 'folder', finish)
    })
  }
}
