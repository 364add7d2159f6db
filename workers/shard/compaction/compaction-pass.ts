/**
 * The shard's side of one pass over a partition. The job only reads segments and writes new files; every change to the
 * log is made here.
 * Runs on: shard worker. Touches: the partition's log, the settler.
 *
 *   preparing -> (working -> swapping)* -> working -> over
 */
import { assert } from '#core/base/errors/assert.js'
import type {
  CompactionPlan,
  FromCompaction,
  StagedSegment,
  ToCompaction,
} from '#core/threads/mailbox/compaction-messages.js'
import { isSealedAt } from '../../shared/segmented-log/durable-point.js'
import type { Partition } from '../partition.js'
import type { Shard } from '../shard.js'

export type PassOutcome = Exclude<FromCompaction, { kind: 'staged' }> | { readonly kind: 'cancelled' }

export interface PassGoal {
  readonly partition: Partition
  readonly endOffset: number
  readonly tombstoneLimit: number
  /** See CompactionPlan. */
  readonly expiredMs: number
}

export class CompactionPass {
  readonly goal: PassGoal
  freedBytes = 0
  /** Whether the job may use the disk's reserve. */
  isRescue = false
  private readonly shard: Shard
  private readonly say: (message: ToCompaction) => void
  private readonly config: Partition['config']
  private phase: 'preparing' | 'working' | 'swapping' = 'preparing'
  /** All records of the pass lie below this position of the journal. */
  private readonly position: number
  /** The settler round that the pass is waiting for. */
  private round: number
  private jobEnd: PassOutcome | undefined
  private hasRefused = false

  constructor(shard: Shard, goal: PassGoal, say: (message: ToCompaction) => void) {
    const { partition, endOffset, tombstoneLimit } = goal
    const { compaction } = partition.log
    this.shard = shard
    this.goal = goal
    this.say = say
    this.config = partition.config
    this.position = shard.journal.committedPosition
    const { tombstoneOffset, removedOffset } = compaction.checkpoint
    const removesTombstones = tombstoneOffset >= 0 && tombstoneOffset < tombstoneLimit
    compaction.store({
      ...compaction.checkpoint,
      wantedOffset: endOffset,
      removedOffset: Math.max(removedOffset, removesTombstones ? tombstoneLimit : 0),
    })
    shard.settler.settleUpTo(this.position)
    this.round = shard.settler.syncSoon(partition)
  }

  /** False if the disk has failed, or if the partition's folder may belong to another topic by now. */
  private get mayWrite(): boolean {
    const { partition } = this.goal
    return this.shard.failure === undefined && this.shard.partitions.get(partition.identity.partitionId) === partition
  }

  /** Changed settings may protect records that the job is about to remove, and so may a queue that has gone back. */
  private get isWanted(): boolean {
    const { partition, endOffset } = this.goal
    const isHeld = this.config.hasDelays && this.shard.coordinators.holds.of(partition).heldOffset < endOffset
    return this.mayWrite && partition.config === this.config && !isHeld
  }

  /** Returns the outcome once the pass is over. */
  step(): PassOutcome | undefined {
    if (this.phase === 'preparing') {
      if (!this.isWanted || this.goal.partition.log.baseOffset >= this.goal.endOffset) return { kind: 'cancelled' }
      this.prepare()
    } else if (this.phase === 'swapping') this.continueSwap()
    if (this.phase !== 'working' || this.jobEnd === undefined) return undefined
    this.goal.partition.log.compaction.end()
    return this.mayWrite && !this.hasRefused ? this.jobEnd : { kind: 'cancelled' }
  }

  /**
   * Waits for the records to be settled and synced, because recovery compares journals with segments and treats a gap
   * above the recovery point as the end of the log.
   */
  private prepare(): void {
    const { journal, settler } = this.shard
    const { partition, endOffset } = this.goal
    const { log } = partition
    if (settler.finishedRounds < this.round || journal.headPosition < this.position) return
    if (!log.compaction.prepare(endOffset)) {
      this.round = settler.syncSoon(partition)
      return
    }
    assert(isSealedAt(log.durablePoint, endOffset), 'segments are compacted before they are synced')
    assert(partition.isAgreed(endOffset), 'records are compacted before they are agreed')
    // Recovery falls back on the older superblock if the newer one is damaged.
    if (journal.reclaimedPosition < this.position) journal.repeatHead()
    // Otherwise the journal's memory would keep serving records that compaction removes from the segments.
    partition.extents.trimBelowOffset(endOffset)
    this.isRescue = this.shard.gate.reserve.isReached
    this.say({ kind: 'compact', plan: this.plan() })
    log.compaction.begin()
    this.phase = 'working'
  }

  private plan(): CompactionPlan {
    const { partition, tombstoneLimit, expiredMs } = this.goal
    const { folder, compaction, producers } = partition.log
    const segments = compaction.segments
      .filter(({ baseOffset }) => baseOffset < this.goal.endOffset)
      .map(({ baseOffset, endOffset, sizeBytes, maxTimestamp, writtenMs }) => ({
        baseOffset,
        endOffset,
        sizeBytes,
        maxTimestamp,
        writtenMs,
      }))
    return {
      partitionId: partition.identity.partitionId,
      folder,
      config: this.config,
      segments,
      tombstoneLimit,
      expiredMs,
      producerOffsets: producers.ids
        .flatMap((id) => [producers.batchesOf(id).at(-1)?.baseOffset ?? -1, producers.factsOf(id)!.markerOffset])
        .filter((offset) => offset >= 0),
      abortedCount: producers.abortedCount,
      reserveBytes: this.shard.gate.compactionFloorBytes,
    }
  }

  receive(message: FromCompaction): void {
    if (message.kind !== 'staged') this.jobEnd = message
    else if (this.isWanted) this.beginSwap(message.segment)
    else this.answer(false)
  }

  private beginSwap(staged: StagedSegment): void {
    const { partition } = this.goal
    const { compaction } = partition.log
    this.phase = 'swapping'
    for (const { baseOffset, sizeBytes } of compaction.segments) {
      if (baseOffset >= staged.baseOffset && baseOffset < staged.endOffset) this.freedBytes += sizeBytes
    }
    this.freedBytes -= staged.sizeBytes
    compaction.swap(staged, () => this.shard.rewrites.add(partition.identity.partitionId))
    this.round = this.shard.settler.syncSoon(partition)
  }

  private continueSwap(): void {
    const { board, settler } = this.shard
    const { partition } = this.goal
    if (!this.mayWrite) this.answer(false)
    else if (!partition.log.compaction.isSwapping) {
      board.note(partition)
      this.answer(partition.log.compaction.hasSwapped)
    } else if (settler.finishedRounds >= this.round) this.round = settler.syncSoon(partition)
  }

  private answer(isDone: boolean): void {
    this.phase = 'working'
    this.hasRefused = !isDone
    if (this.jobEnd === undefined) this.say({ kind: 'swapped', isDone })
  }
}
