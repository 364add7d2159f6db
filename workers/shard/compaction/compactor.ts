/**
 * Finds the partitions of a shard that are due for compaction, and runs one pass at a time, the dirtiest first.
 * Runs on: shard worker. Touches: partitions and their checkpoints.
 */
import type { CompactionResult, FromCompaction, ToCompaction } from '#core/threads/mailbox/compaction-messages.js'
import { expiredOffset, withMilestone } from '../../shared/segmented-log/compaction-checkpoint.js'
import type { Partition } from '../partition.js'
import type { Shard } from '../shard.js'
import { backlogOf, isCompactable, needsSealing, needsSettling, rescueBytes } from './due.js'
import { CompactionPass, type PassOutcome } from './compaction-pass.js'

export interface CompactorPort {
  say(message: ToCompaction | { kind: 'log'; level: 'debug' | 'warn'; message: string }): void
}

interface Pause {
  readonly untilCheck: number
  readonly wasRescue: boolean
  /** The disk's free space when the pass failed. */
  readonly freeBytes: number
}

/** After a failed pass, its partition sits out this many checks, unless the disk's room changes. */
const pausedChecks = 20
/** The limit per check. Each change creates a file, and no request is answered meanwhile. */
const maxChanges = 32

export class Compactor {
  private readonly shard: Shard
  private readonly port: CompactorPort
  private pass: CompactionPass | undefined
  /**
   * The next partition is last. The queue is refilled only when empty, so that a busy partition can't starve the
   * others.
   */
  private queue: Partition[] = []
  private readonly pauses = new WeakMap<Partition, Pause>()
  private checkCount = 0
  private checkedMs = Number.NEGATIVE_INFINITY
  private nextMaintenanceIndex = 0

  constructor(shard: Shard, port: CompactorPort) {
    this.shard = shard
    this.port = port
  }

  get isIdle(): boolean {
    return this.pass === undefined && this.queue.length === 0
  }

  /** `nowMs` is wall-clock time, or minus infinity while that clock isn't trusted. */
  check(nowMs: number): void {
    if (this.shard.failure !== undefined) return
    this.checkCount++
    this.checkedMs = nowMs
    const partitions = [...this.shard.partitions.values()].filter(({ config }) => isCompactable(config))
    this.onDisk(() => {
      this.keepUp(partitions)
      this.survey(partitions)
      this.shard.sets?.tombstones.announce(partitions, (partition) => this.expiredHere(partition))
    })
  }

  private keepUp(partitions: readonly Partition[]): void {
    const { settler, journal } = this.shard
    if (!this.hasRoom) return
    for (let left = partitions.length, changes = 0; left > 0 && changes < maxChanges; left--) {
      const partition = partitions[this.nextMaintenanceIndex++ % partitions.length]!
      const { log, config } = partition
      const checkpoint = withMilestone(log.compaction.checkpoint, config.deleteRetentionMs, this.checkedMs)
      const isToStore = checkpoint !== log.compaction.checkpoint || log.compaction.isUnstored
      // Otherwise each check would add a small segment that no pass can take yet.
      const isFree = this.pass?.goal.partition !== partition && !this.isPaused(partition)
      const isToSeal =
        isFree && (needsSealing(partition, this.checkedMs) || this.isWorthRescuing(partition, log.endPosition))
      if (needsSettling(partition, this.checkedMs)) settler.settleUpTo(journal.committedPosition)
      else if (!isToStore && !isToSeal) continue
      if (isToStore) log.compaction.store(checkpoint)
      if (isToSeal) log.roll(this.checkedMs)
      settler.syncSoon(partition)
      changes++
    }
  }

  private survey(partitions: readonly Partition[]): void {
    const backlogs = partitions.map((partition) => this.backlogOf(partition))
    this.shard.metrics.compactionBacklog(backlogs.reduce((sum, { dirtyBytes }) => sum + dirtyBytes, 0))
    if (this.queue.length > 0) return
    const due = backlogs.filter(({ isDue }) => isDue).sort((one, other) => one.dirtyRatio - other.dirtyRatio)
    this.queue = due.map(({ partition }) => partition)
  }

  private get hasRoom(): boolean {
    const { reserve } = this.shard.gate
    return reserve.freeBytes > reserve.compactionFloorBytes
  }

  /** On a full disk, neither the dirty ratio nor the age of the active segment delays a pass. Thinning goes by age. */
  private isWorthRescuing({ config }: Partition, dirtyBytes: number): boolean {
    return this.shard.gate.reserve.isReached && dirtyBytes >= rescueBytes && !config.hasDelays
  }

  /** A pass that failed outside the reserve may succeed within it, and any pass may once space has been freed. */
  private isPaused(partition: Partition): boolean {
    const pause = this.pauses.get(partition)
    if (pause === undefined || this.checkCount >= pause.untilCheck) return false
    const { freeBytes, isReached } = this.shard.gate.reserve
    return freeBytes < 2 * pause.freeBytes && pause.wasRescue === isReached
  }

  private expiredHere(partition: Partition): number {
    const { log, config } = partition
    const expired = expiredOffset(log.compaction.checkpoint, config.deleteRetentionMs, this.checkedMs)
    return Math.min(expired, this.shard.coordinators.holds.of(partition).heldTombstoneOffset)
  }

  private backlogOf(partition: Partition) {
    const { config } = partition
    const elsewhere = this.shard.sets?.tombstones.expiredElsewhere(partition) ?? Number.POSITIVE_INFINITY
    const tombstoneLimit = Math.min(this.expiredHere(partition), elsewhere)
    const { heldOffset, heldMs } = this.shard.coordinators.holds.of(partition)
    const endLimit = Math.min(this.shard.archive.compactableEnd(partition), config.hasDelays ? heldOffset : Infinity)
    const expiredMs = Math.min(this.checkedMs - config.retentionMs, heldMs)
    const backlog = backlogOf(partition, tombstoneLimit, this.checkedMs, endLimit)
    const isDue = backlog.isDue || this.isWorthRescuing(partition, backlog.dirtyBytes)
    return { partition, tombstoneLimit, expiredMs, ...backlog, isDue }
  }

  /** Call it after each turn of the shard. */
  step(): void {
    if (this.isIdle) return
    this.onDisk(() => {
      const outcome = this.pass?.step()
      if (outcome !== undefined) this.end(this.pass!, outcome)
      while (this.pass === undefined && this.queue.length > 0) this.begin(this.queue.pop()!)
    })
  }

  receive(message: FromCompaction): void {
    this.onDisk(() => this.pass?.receive(message))
  }

  private begin(partition: Partition): void {
    const { failure, partitions } = this.shard
    if (failure !== undefined || !this.hasRoom) return
    if (partitions.get(partition.identity.partitionId) !== partition || !isCompactable(partition.config)) return
    if (this.isPaused(partition)) return
    const backlog = this.backlogOf(partition)
    if (backlog.isDue) this.pass = new CompactionPass(this.shard, backlog, (message) => this.port.say(message))
  }

  private end(pass: CompactionPass, outcome: PassOutcome): void {
    const { partition } = pass.goal
    this.pass = undefined
    // Retention had to wait for the pass.
    this.shard.settler.trim(partition)
    if (outcome.kind === 'compacted') this.record(pass, outcome.result)
    if (outcome.kind !== 'compactionFailed') return
    // What a rescue has freed is room for the next one.
    if (!pass.isRescue || pass.freedBytes <= 0) {
      const { freeBytes } = this.shard.gate.reserve
      this.pauses.set(partition, { untilCheck: this.checkCount + pausedChecks, wasRescue: pass.isRescue, freeBytes })
    }
    this.shard.metrics.compactionFailed()
    const message = `compaction of ${partition.name} failed and will be retried: ${outcome.message}`
    this.port.say({ kind: 'log', level: 'warn', message })
  }

  private record({ goal, freedBytes }: CompactionPass, { removedRecords, ...offsets }: CompactionResult): void {
    const { partition, endOffset } = goal
    const { compaction } = partition.log
    compaction.store({ ...compaction.checkpoint, ...offsets, cleanOffset: endOffset })
    this.shard.settler.syncSoon(partition)
    this.shard.metrics.compacted(removedRecords, Math.max(0, freedBytes))
    const message = `compacted ${partition.name} below offset ${endOffset}: removed ${removedRecords} records`
    this.port.say({ kind: 'log', level: 'debug', message })
  }

  private onDisk(act: () => void): void {
    try {
      act()
    } catch (error) {
      this.shard.takeOffline(error)
    }
  }
}
