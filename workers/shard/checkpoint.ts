/**
 * Keeps a coordinator's log small: writes the machine's live state again at the log's end, then moves the log start to
 * where that began. No file is rewritten.
 * Runs on: shard worker. Touches: the machine (reads), the log start.
 *
 *   log start                 S: the end when it began                  end
 *      |  changes, old and live  |  live state, in slices; new changes  |
 *                                ^ the log start, once the last slice is agreed
 *
 * From S on, the log always holds the whole state: anything that changed after S has its latest value there, and the
 * slices hold the rest. A crash before the log start moves leaves both copies, which load to the same state.
 */
import type { Machine, MachineRecord } from '#core/coordinators/common/machine.js'
import type { Partition } from './partition.js'

/** Checkpoints are not worth their writes before the log has grown by this. */
const minGrowthBytes = 1 << 20

export class Checkpoint {
  private readonly partition: Partition
  /** How much the log has grown since the last checkpoint. */
  private grownBytes: number
  /** What the last checkpoint wrote. */
  private liveBytes = 0
  /** S, while a checkpoint is in progress. */
  private startOffset = -1
  private cursor: unknown
  /** Where the last slice ended, or -1 if it isn't written yet. */
  private endOffset = -1
  private writtenBytes = 0

  /** `loadedBytes` is the size of the log. How much of it is live isn't known until the first checkpoint. */
  constructor(partition: Partition, loadedBytes: number) {
    this.partition = partition
    this.grownBytes = loadedBytes
  }

  /** The log has grown by a batch. */
  grew(bytes: number): void {
    this.grownBytes += bytes
    if (this.startOffset >= 0) this.writtenBytes += bytes
  }

  /** True if there is work for this turn. False while the last slice waits for a majority. */
  get hasWork(): boolean {
    return this.startOffset >= 0 ? this.partition.isAgreed(this.endOffset) : this.isDue
  }

  /** True if one is due or in progress. */
  get isPending(): boolean {
    return this.startOffset >= 0 || this.isDue
  }

  private get isDue(): boolean {
    return this.grownBytes > Math.max(minGrowthBytes, 2 * this.liveBytes)
  }

  /**
   * Returns the next slice, of about `sliceBytes`, which the caller must append in this turn. Returns undefined if
   * there is nothing to write.
   */
  nextSlice(machine: Machine, sliceBytes: number): readonly MachineRecord[] | undefined {
    if (this.startOffset < 0) {
      if (!this.isDue) return undefined
      this.startOffset = this.partition.logEndOffset
      this.cursor = undefined
      this.endOffset = -1
      this.writtenBytes = 0
    }
    if (this.endOffset >= 0) {
      this.finish()
      return undefined
    }
    const { records, cursor } = machine.walk(this.cursor, sliceBytes)
    this.cursor = cursor
    return records
  }

  /** Call it once the slice is in the open commit. */
  appended(): void {
    if (this.cursor === undefined) this.endOffset = this.partition.logEndOffset
  }

  /** Moves the log start once all slices are agreed and the journal has space to record the move. */
  private finish(): void {
    const { partition, startOffset } = this
    if (!partition.isAgreed(this.endOffset)) return
    if (startOffset > partition.nextLogStartOffset && !partition.moveLogStart(startOffset)) return
    this.liveBytes = this.writtenBytes
    this.grownBytes = 0
    this.startOffset = -1
  }
}
