/**
 * Moves entries from the journal to segments: gathers them per partition, has the files synced, then advances the head.
 * Runs on: shard worker. Touches: segmented logs (writes), the sync thread's mailbox, the recovery point file.
 *
 *   idle -> writing (slices of a round, one a turn of the shard's loop) -> syncing (files and folders)
 *        -> publishing (the recovery point) -> head advances -> idle
 *
 * A round settles all entries below the commit boundary where it began, up to settleBytesInFlight or 1 MiB for each
 * log. A round with very many logs runs in parts, returning from syncing to writing, so that few files are open and no
 * turn is long.
 */
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Crc32c } from '#core/storage/journal/commit-format.js'
import type { SetLog } from '#core/cluster/replica-set/set-log.js'
import type { SetPoint } from '#core/cluster/replica-set/set-point.js'
import type { Disk } from '../shared/disk.js'
import type { Journal } from '../shared/journal.js'
import { encodeRecoveryPoints, type RecoveryPoint } from '../shared/recovery-point.js'
import { writeWhole } from '../shared/segmented-log/replaced-files.js'
import type { SyncWork } from '../shared/segmented-log/sync-list.js'
import { EarlySettling } from './early-settling.js'
import type { Partition } from './partition.js'
import { RingSwitch } from './ring-switch.js'
import { errorOf, SyncTaskQueue } from './sync-task-queue.js'
import type { SyncPort } from './sync-port.js'
import { LogTrimmer } from './log-trimmer.js'
import { VolatileFlush } from './volatile-flush.js'

/**
 * Limits on the bytes and the work of one turn, because no request is answered meanwhile. A batch is one unit of work
 * and a call to a log is eight (measured: 7 to 10 µs per batch, 4 to 7 ms for the 450 batches of 1 KiB that make half a
 * MiB). The limits are counts rather than times, so that a seeded simulation always settles in the same slices.
 */
const sliceBytes = 512 * 1024
const calmSliceWork = 64
const pressedSliceWork = 512
const callWork = 8
/**
 * A producer snapshot creates, syncs and renames one file, and removes another: 0.2 ms of processor time (measured).
 */
const snapshotWork = 64
/**
 * With more partitions than this, the replay bound may be exceeded, because snapshots would take more time than
 * records.
 */
const boundedPartitions = 2048
/** A round may have this much for each of its logs. Each costs a sync, however little it gets. */
const roundBytesPerLog = 1 << 20
/** One part of a round syncs at most this many logs. Handing over their work takes about 20 ms. */
const logsPerPart = 1024
/** How many finished syncs are processed in one turn. Each may rename a file. */
const syncsPerTurn = 256

export interface SettlerOptions {
  readonly disk: Disk
  readonly journal: Journal
  readonly syncPort: SyncPort
  readonly crc: Crc32c
  readonly recoveryPointPath: string
  readonly startBytes: number
  readonly bytesInFlight: number
  /** The most bytes whose headers a start replays, across all partitions. */
  readonly maxReplayBytes: number
  /** How many logs may keep a file open because it isn't synced yet. */
  readonly maxUnsyncedLogs: number
  readonly partitions: ReadonlyMap<number, Partition>
}

type Phase = 'idle' | 'writing' | 'syncing' | 'publishing'

export class Settler {
  private readonly options: SettlerOptions
  private phase: Phase = 'idle'
  private target = 0
  private readonly queue: Partition[] = []
  private readonly syncTasks: SyncTaskQueue
  readonly volatileFlush = new VolatileFlush()
  private readonly ringSwitch = new RingSwitch()
  private readonly trimming = new LogTrimmer()
  /** Partitions whose files the round syncs. */
  private readonly touched = new Set<Partition>()
  private readonly touchedFolders = new Set<string>()
  private readonly points = new Map<number, RecoveryPoint>()
  private readonly sets: SetLog[] = []
  private readonly givenUp = new Set<number>()
  /** The sets' points from when the round began. */
  private setPoints: SetPoint[] = []
  /** Callbacks that close the files of deleted partitions when the round is over. */
  private readonly closing: (() => void)[] = []
  private failure: StreamBusError | undefined
  /** Since the start, for metrics. */
  settledBytes = 0
  /** Each finished round has published a recovery point. */
  finishedRounds = 0
  /** Settle even small amounts until the head reaches this position. */
  private wantedPosition = 0
  /** Producers wait until the head reaches this position. */
  private awaitedPosition = 0
  /** Set during a stop, to settle even small amounts. */
  private urgent = false
  private nowMs = 0
  private readonly early: EarlySettling
  /** True if this is an early round, not one for a full journal, and many more logs are waiting. */
  private isCatchingUp = false
  /** The part that is being synced is the round's last. */
  private isLastPart = true
  /** Callbacks for finished syncs, oldest first. */
  private readonly synced: (() => void)[] = []
  private syncsLeft = syncsPerTurn
  /** Since the last round began. */
  private bypassedBytes = 0
  /** Partitions whose segments have commit marks. */
  private readonly marked = new Set<Partition>()

  constructor(options: SettlerOptions) {
    this.options = options
    this.early = new EarlySettling(options.partitions, options.journal)
    this.syncTasks = new SyncTaskQueue(options.syncPort)
  }

  /** The error of a failed sync or write. The shard then takes its partitions offline. */
  get failed(): StreamBusError | undefined {
    return this.failure
  }

  /** The next `step` writes a slice into segments. */
  get isWriting(): boolean {
    return this.phase === 'writing'
  }

  /** Does one slice of work. `nowMs` is monotonic time. Returns true if there may be more to do right away. */
  step(nowMs: number): boolean {
    if (this.failure !== undefined) return false
    this.nowMs = nowMs
    this.syncsLeft = syncsPerTurn
    try {
      return this.act(nowMs)
    } catch (error) {
      this.failOn(error)
      return false
    }
  }

  private act(nowMs: number): boolean {
    switch (this.phase) {
      case 'idle':
        return this.begin(nowMs)
      case 'writing':
        return this.write()
      case 'syncing':
      case 'publishing':
        this.syncTasks.send(nowMs, this.isCalm)
        if (this.synced.length === 0) return false
        this.noteSyncs()
        return true
    }
  }

  private begin(nowMs: number): boolean {
    const { journal } = this.options
    const settleable = journal.unsettledBytes
    const hurry = this.urgent || !this.ringSwitch.isEmpty
    const isCrowded = this.volatileFlush.size >= this.options.maxUnsyncedLogs
    const isFlushDue = this.volatileFlush.takeDue(nowMs, hurry || isCrowded, this.touched)
    // Logs that were opened or created bring sync work without any records.
    const isDue = isFlushDue || this.touched.size >= logsPerPart
    const isEnough = settleable >= this.options.startBytes || journal.headPosition < this.wantedPosition
    const early = hurry || isEnough ? undefined : this.early.nextRound(nowMs)
    this.isCatchingUp = early?.isFarBehind === true
    if (settleable > 0 && (hurry || isEnough)) this.gather(journal.committedPosition)
    else if (early !== undefined) this.gather(early.endPosition)
    else if (isDue || !this.ringSwitch.isEmpty || (this.urgent && this.touched.size > 0))
      this.target = journal.headPosition
    else return false
    this.setPoints = this.sets.map((set) => set.pointAt(this.target))
    this.bypassedBytes = 0
    this.phase = 'writing'
    return true
  }

  /**
   * Small rounds keep commits fast while the journal has space. Under pressure a round takes everything that is
   * committed, because its fixed costs (a few synced files, a rename, a superblock) would otherwise limit throughput
   * (measured: 80 MiB/s with rounds of 8 MiB, on a disk that takes 260).
   */
  private gather(endPosition: number): void {
    const { journal, bytesInFlight } = this.options
    for (const partition of this.options.partitions.values()) {
      if (!partition.isSettled) this.queue.push(partition)
    }
    const calmBytes = Math.max(bytesInFlight, this.queue.length * roundBytesPerLog)
    const roundBytes = this.isUnderPressure ? journal.capacityBytes : Math.min(journal.capacityBytes, calmBytes)
    const wanted = Math.max(journal.nextBoundaryPosition, Math.min(endPosition, journal.positionAfterHead(roundBytes)))
    this.target = this.beforeUnagreed(Math.min(journal.committedPosition, wanted))
  }

  /**
   * Entries that a round passes before they are agreed are written twice. A round gives up at most half its length to
   * avoid that.
   */
  private beforeUnagreed(target: number): number {
    const { journal } = this.options
    const least = Math.max(journal.nextBoundaryPosition, (journal.headPosition + target) / 2)
    return Math.min(target, ...this.sets.map(({ settleLimit }) => settleLimit).filter((limit) => limit >= least))
  }

  get isUnderPressure(): boolean {
    const { journal } = this.options
    return journal.usedBytes + this.bypassedBytes > journal.lapBytes / 2
  }

  /** Records that bypass the journal need rounds too: for their recovery point, snapshots and retention. */
  bypassed(partition: Partition, sizeBytes: number): void {
    this.bypassedBytes += sizeBytes
    this.marked.add(partition)
    if (this.isUnderPressure) this.volatileFlush.add(partition, 0)
  }

  /** True if nothing is waiting for the round, so commits take priority. */
  private get isCalm(): boolean {
    const isAwaited = this.options.journal.headPosition < this.awaitedPosition
    return !this.urgent && !isAwaited && this.ringSwitch.isEmpty && !this.isUnderPressure
  }

  /**
   * When to call `step` even if there is no other work. Infinity while a sync is in progress, because its reply wakes
   * the shard.
   */
  get nextDeadlineMs(): number {
    if (this.failure !== undefined) return Number.POSITIVE_INFINITY
    return this.phase === 'idle' ? this.volatileFlush.nextMs : this.syncTasks.nextMs
  }

  /**
   * Asks for the head to reach the committed `position`, even if there is little to settle. The request isn't urgent.
   */
  settleUpTo(position: number): void {
    this.wantedPosition = Math.max(this.wantedPosition, position)
  }

  /** Like `settleUpTo`, but the rounds don't give way to commits, because producers are waiting for them. */
  hurryUpTo(position: number): void {
    this.settleUpTo(position)
    this.awaitedPosition = Math.max(this.awaitedPosition, position)
  }

  /** Schedules the partition's sync work. Returns the `finishedRounds` at which a recovery point on disk covers it. */
  syncSoon(partition: Partition): number {
    this.volatileFlush.add(partition, 0)
    return this.finishedRounds + (this.phase === 'idle' ? 1 : 2)
  }

  /** Blocks appends to the partition. It continues in `ring` once all its records are on disk. */
  switchRing(partition: Partition, ring: Journal): void {
    this.ringSwitch.begin(partition, ring)
    this.touched.add(partition)
  }

  private write(): boolean {
    let budget = sliceBytes
    let work = this.isCalm && !this.isCatchingUp ? calmSliceWork : pressedSliceWork
    while (budget > 0 && work > 0 && this.queue.length > 0) {
      const partition = this.queue[this.queue.length - 1]!
      const { settledCount } = partition.extents
      const written = partition.settle(this.target, budget, work)
      if (written === 0) {
        this.queue.pop()
        continue
      }
      this.touched.add(partition)
      this.settledBytes += written
      budget -= written
      work -= callWork + partition.extents.settledCount - settledCount
    }
    const isPartFull = this.touched.size >= Math.min(logsPerPart, this.options.maxUnsyncedLogs)
    if (this.queue.length === 0 ? this.storeProducers(work) : isPartFull) this.beginSync()
    return true
  }

  /** Snapshots producers to bound what the next start replays. Returns true once the bound is met. */
  private storeProducers(work: number): boolean {
    for (let rest = work; rest > 0; rest -= snapshotWork) {
      const partition = this.maxToReplay()
      if (partition === undefined) return true
      partition.log.snapshotProducers()
      this.touched.add(partition)
    }
    return false
  }

  /** Returns undefined while a start would have little to replay, so each round snapshots about as much as it added. */
  private maxToReplay(): Partition | undefined {
    const { maxReplayBytes } = this.options
    let most: Partition | undefined
    let bytes = maxReplayBytes / boundedPartitions
    let totalBytes = 0
    for (const partition of this.options.partitions.values()) {
      const { replayBytes } = partition.log
      totalBytes += replayBytes
      if (replayBytes < bytes) continue
      most = partition
      bytes = replayBytes
    }
    return totalBytes > maxReplayBytes ? most : undefined
  }

  private beginSync(): void {
    this.phase = 'syncing'
    this.isLastPart = this.queue.length === 0 && this.touched.size <= logsPerPart
    let left = logsPerPart
    for (const partition of this.touched) {
      if (left-- === 0) break
      this.touched.delete(partition)
      for (const work of partition.log.takeSyncWork()) {
        this.syncTasks.add({ work, whenDone: () => this.noteSynced(partition, work) })
      }
      const { endOffset, endPosition: position } = partition.log
      this.points.set(partition.identity.partitionId, pointOf(partition, { endOffset, position }))
    }
    for (const path of this.touchedFolders) this.syncTasks.add({ work: { path, kind: 'folder' } })
    this.touchedFolders.clear()
    this.syncTasks.send(this.nowMs, this.isCalm)
    this.completePhase()
  }

  /**
   * Skips a partition that was deleted meanwhile. Its paths may now lead to unsynced files of a recreated topic with
   * the same name.
   */
  private noteSynced(partition: Partition, work: SyncWork): void {
    if (this.isHere(partition)) partition.log.synced(work)
  }

  /** False once the partition was deleted. */
  isHere(partition: Partition): boolean {
    return this.options.partitions.get(partition.identity.partitionId) === partition
  }

  /** Handles a reply from the sync thread. Returns true if the token was ours. */
  onSynced(token: number, code: number, errno: number): boolean {
    const task = this.syncTasks.take(token)
    if (task === undefined) return false
    if (code !== 0) {
      this.fail(errorOf(task, errno))
      return true
    }
    try {
      if ('work' in task && task.whenDone !== undefined) this.synced.push(task.whenDone)
      this.noteSyncs()
    } catch (error) {
      this.failOn(error)
    }
    return true
  }

  private noteSyncs(): void {
    const { synced } = this
    for (; this.syncsLeft > 0 && synced.length > 0; this.syncsLeft--) synced.shift()!()
    this.completePhase()
  }

  private completePhase(): void {
    // After a failed sync, no recovery point may cover its data, even if the other syncs succeeded.
    if (this.failure !== undefined) return
    if (!this.syncTasks.isDone || this.synced.length > 0) return
    if (this.phase === 'syncing' && !this.isLastPart) this.phase = 'writing'
    else if (this.phase === 'syncing') this.publish()
    else if (this.phase === 'publishing') this.finish()
  }

  /** The recovery point is on disk before the head passes what it covers. */
  private publish(): void {
    this.phase = 'publishing'
    const { disk, recoveryPointPath, crc, partitions } = this.options
    const points: RecoveryPoint[] = []
    for (const [partitionId, point] of this.points) {
      const partition = partitions.get(partitionId)
      if (partition === undefined) this.points.delete(partitionId)
      else {
        // Keep the start within what the point covers: a power cut may lose the records in between, and the log then
        // ends at the point.
        const logStartOffset = Math.min(partition.logStartOffset, Math.max(point.endOffset, point.logStartOffset))
        points.push(logStartOffset === point.logStartOffset ? point : { ...point, logStartOffset })
        this.trimming.publishing(partition, logStartOffset)
      }
    }
    writeWhole(
      disk,
      `${recoveryPointPath}.new`,
      encodeRecoveryPoints({ partitions: points, sets: this.setPoints, givenUp: [...this.givenUp] }, crc),
    )
    this.syncTasks.add({ publish: recoveryPointPath })
    this.syncTasks.send(this.nowMs, this.isCalm)
  }

  private finish(): void {
    this.phase = 'idle'
    this.options.journal.advanceHead(this.target)
    this.finishedRounds++
    for (const partition of this.marked) {
      const endOffset = this.points.get(partition.identity.partitionId)?.endOffset ?? 0
      if (partition.log.trimMarks(endOffset)) this.marked.delete(partition)
    }
    this.ringSwitch.finish((partition) => !this.touched.has(partition) && !this.volatileFlush.has(partition))
    this.deleteTrimmed()
    if (this.urgent) this.touchUnsynced()
    for (const close of this.closing.splice(0)) close()
  }

  /**
   * Call it when the log start may have moved. The segments below it are deleted once a recovery point on disk names
   * it.
   */
  trim(partition: Partition): void {
    // Retention may have moved the start of a partition that was deleted before the commit.
    if (!this.isHere(partition)) return
    const hasWork = this.trimming.trim(partition)
    // The head must not pass a log start entry until the point covers the records that the entry refers to.
    if (partition.log.hasSyncWork) this.touched.add(partition)
    if (hasWork) this.volatileFlush.add(partition, 0)
  }

  /** The next round syncs the removed names and frees the space. */
  private deleteTrimmed(): void {
    try {
      for (const partition of this.trimming.deleteTrimmed()) this.volatileFlush.add(partition, 0)
    } catch (error) {
      this.failOn(error)
    }
  }

  /** Finishing a sync may create new sync work. During a stop, rounds continue until there is none. */
  private touchUnsynced(): void {
    for (const partition of this.options.partitions.values()) {
      if (partition.log.hasSyncWork) this.touched.add(partition)
    }
  }

  /** Settles and syncs everything for a clean stop, in as many rounds as it takes. */
  beginStop(): void {
    this.urgent = true
    // No snapshot may reflect what a failed write left behind.
    if (this.failure !== undefined) return
    try {
      for (const partition of this.options.partitions.values()) partition.log.snapshotForStop()
    } catch (error) {
      this.failOn(error)
    }
    this.touchUnsynced()
  }

  /** True if nothing is in progress or waiting. */
  get isDone(): boolean {
    return this.phase === 'idle' && this.touched.size === 0 && this.volatileFlush.isEmpty
  }

  /** Drops a deleted partition, and calls `close` once the sync thread has finished with its files. */
  delete(partition: Partition, close: () => void): void {
    this.touched.delete(partition)
    this.marked.delete(partition)
    this.volatileFlush.delete(partition)
    this.ringSwitch.delete(partition)
    this.trimming.delete(partition)
    this.points.delete(partition.identity.partitionId)
    const queued = this.queue.indexOf(partition)
    if (queued >= 0) this.queue.splice(queued, 1)
    if (this.phase === 'idle') close()
    else this.closing.push(close)
  }

  /** Stops settling and publishing recovery points. The journal keeps everything that is needed. */
  fail(error: StreamBusError): void {
    this.failure ??= error
  }

  /** Handles a disk error. Any other error is a bug, and ends the broker. */
  private failOn(error: unknown): void {
    if (!StreamBusError.is(error)) throw error
    this.fail(error)
  }

  /** Every recovery point from now on keeps what the set needs of the journal below it. */
  adoptSet(log: SetLog): void {
    this.sets.push(log)
  }

  deleteSet(log: SetLog): void {
    this.sets.splice(this.sets.indexOf(log), 1)
  }

  /**
   * Records that this broker's copy was deleted. If the partition returns, what the last recovery noted about it is
   * void.
   */
  giveUp(partitionId: number): void {
    this.givenUp.add(partitionId)
  }

  /**
   * Call it when names in `folder` have changed. The folder is synced before the head passes the entry that records the
   * change.
   */
  touchFolder(folder: string): void {
    this.touchedFolders.add(folder)
  }

  /**
   * Takes on a partition that was just opened or created, using the point from its log. Whatever an earlier run left
   * unsynced, including names, is synced before the head passes anything that relies on it. Unsynced records are synced
   * at once.
   */
  adopt(partition: Partition, hasUnsyncedRecords: boolean): void {
    const { identity, log } = partition
    assert(partition.isSettled, 'a new partition has unsettled entries')
    this.points.set(identity.partitionId, pointOf(partition, log.durablePoint))
    if (log.hasSyncWork) this.touched.add(partition)
    if (hasUnsyncedRecords) this.volatileFlush.add(partition, 0)
  }
}

function pointOf(
  { identity: { topicId, partition }, logStartOffset, log }: Partition,
  { endOffset, position }: { endOffset: number; position: number },
): RecoveryPoint {
  return { topicId, partition, logStartOffset, endOffset, position, markKey: log.markKey }
}
