/**
 * One shard: the single writer of its partitions. Takes requests, commits once, answers, settles, sleeps.
 * Runs on: shard worker, in one loop without promises and events. Touches: its journal, its partitions, its rings.
 *
 * One turn:  answers of the sync thread -> requests (until the commit is big enough) -> commit -> replies
 *            -> a few unopened partitions -> a slice of settling -> timers
 *
 * ShardAdapter reads requests, Partition appends, PartitionReads serves reads, OpenCommit writes the journal, and
 * Settler moves records into segments.
 */
import { assert } from '#core/base/errors/assert.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { AppendCounter } from '#core/threads/mailbox/append-counter.js'
import { RewriteCounter } from '#core/threads/mailbox/rewrite-counter.js'
import type { TopicConfig } from '#core/base/config/topic-config.js'
import type { Disk } from '../shared/disk.js'
import type { Journal } from '../shared/journal.js'
import { Coordinators, type MachineMakers } from './coordinators.js'
import { BoardUpdater } from './board-updater.js'
import { DiskReserve } from './disk-reserve.js'
import { JournalBypass } from './journal-bypass.js'
import { JournalFiller } from './journal-filler.js'
import { OpenCommit } from './open-commit.js'
import { DeadlineHeap } from './parked-fetches.js'
import type { Partition, PartitionHost } from './partition.js'
import { ProducerLimits } from './producer-limits.js'
import type { ReplyPort } from './reply-port.js'
import { RetentionCheck } from './retention-check.js'
import { ReplicaSets, type ReplicaSetsOptions } from './sets/replica-sets.js'
import type { Settler } from './settler.js'
import { ShardAdapter } from './shard-adapter.js'
import { ShardArchive } from './shard-archive.js'
import type { ShardGauges, ShardMetrics } from './shard-metrics.js'
import { StreamHosts } from './stream-hosts.js'
import type { SyncPort } from './sync-port.js'
import { UnopenedPartitions } from './unopened-partitions.js'
import { WriteGate } from './write-gate.js'

export interface ShardOptions {
  readonly disk: Disk
  readonly dataFolder: string
  readonly journal: Journal
  /** A memory-only ring, for topics with flush `os` or `interval`, and for JournalBypass. */
  readonly volatileRing: Journal
  readonly settler: Settler
  readonly syncPort: SyncPort
  readonly ports: readonly ReplyPort[]
  readonly metrics: ShardMetrics
  readonly partitions: Map<number, Partition>
  /** The memory for the shard's figures, which other threads read. */
  readonly board: SharedArrayBuffer
  readonly diskReserveBytes: number
  readonly shardCount: number
  /** Counts what all shards append. */
  readonly appendCounter: SharedArrayBuffer
  readonly rewriteCounter: SharedArrayBuffer | undefined
  readonly journalFilledBytes: number
  readonly mayBypassJournal: boolean
  /** The heap size of this thread. */
  readonly heapBytes: number
  /** The coordinators that the shard runs, keyed by the topic that holds their state. */
  readonly machines: MachineMakers
  /** Undefined for a standalone broker. */
  readonly sets: ReplicaSetsOptions | undefined
  readonly log: (level: 'info' | 'error', message: string) => void
}

export class Shard implements PartitionHost {
  /** The open partitions. */
  readonly partitions: Map<number, Partition>
  readonly unopened = new UnopenedPartitions()
  readonly journal: Journal
  readonly volatileRing: Journal
  readonly settler: Settler
  readonly metrics: ShardMetrics
  readonly filler: JournalFiller
  readonly gate: WriteGate
  readonly board: BoardUpdater
  readonly commit: OpenCommit
  readonly rewrites: RewriteCounter
  readonly archive: ShardArchive
  readonly log: ShardOptions['log']
  readonly deadlines = new DeadlineHeap()
  readonly coordinators: Coordinators
  readonly streams: StreamHosts
  readonly sets: ReplicaSets | undefined
  private readonly retention = new RetentionCheck(this)
  private readonly syncPort: SyncPort
  readonly adapter: ShardAdapter
  /** The front end on this thread, once the shard has borrowed a socket. */
  sockets: { pump(steadyMs: number): void } | undefined

  constructor(options: ShardOptions) {
    const { journal, volatileRing, settler, metrics, partitions, syncPort } = options
    this.partitions = partitions
    this.board = new BoardUpdater(options.board, partitions)
    this.journal = journal
    this.log = options.log
    this.rewrites = new RewriteCounter(options.rewriteCounter)
    this.volatileRing = volatileRing
    this.settler = settler
    this.syncPort = syncPort
    this.metrics = metrics
    syncPort.onTimed = (type, durationMs) => metrics.syncTaskDone(type, durationMs)
    const reserve = new DiskReserve(
      options.disk,
      options.dataFolder,
      options.diskReserveBytes,
      journal.lapBytes * options.shardCount,
      new AppendCounter(options.appendCounter),
    )
    this.gate = new WriteGate(reserve, new ProducerLimits(partitions, options.heapBytes))
    this.gate.beyondLapsBytes = (journal.capacityBytes - journal.lapBytes) * Math.max(2, options.shardCount)
    this.filler = new JournalFiller(journal, syncPort, options.journalFilledBytes)
    const { gate, filler } = this
    const bypass = options.mayBypassJournal ? new JournalBypass(journal, volatileRing, settler) : undefined
    this.commit = new OpenCommit({ journal, volatileRing, filler, settler, metrics, gate, bypass })
    this.archive = new ShardArchive(this.commit)
    this.coordinators = new Coordinators(this, options.machines, options.log)
    this.streams = new StreamHosts(this, options)
    this.sets = options.sets && new ReplicaSets(this, options.sets)
    this.adapter = new ShardAdapter(this, options.ports)
  }

  /**
   * Runs one turn. `nowMs` is wall-clock time and `steadyMs` is monotonic time; a caller that controls the time can
   * pass one value for both. Returns whether there was anything to do.
   */
  turn(nowMs: number, steadyMs: number = nowMs): boolean {
    const hadWork = this.beginTurn(nowMs, steadyMs)
    return this.finishTurn() || hadWork
  }

  /** The turn until `commit.beginWrite`. Only the shard's sockets may run between this and `finishTurn`. */
  beginTurn(nowMs: number, steadyMs: number): boolean {
    this.commit.nowMs = nowMs
    this.commit.steadyMs = steadyMs
    this.coordinators.begin(nowMs, steadyMs)
    this.checkReserve(steadyMs)
    const hadSetWork = this.sets?.hasWork === true
    const synced = this.syncPort.drain((token, result, errno) => this.onSynced(token, result, errno))
    this.unopened.renewAllowance()
    const taken = this.adapter.drain()
    this.streams.forkHolds.step()
    const isChecking = this.retention.step()
    if (this.mayCoordinate) this.coordinators.beforeCommit(this.adapter.isCaughtUp())
    // Readers don't wait for this turn's write.
    this.flush()
    if (this.sets === undefined) this.commit.beginWrite()
    else this.writeWithSets(this.sets, steadyMs)
    return synced + taken > 0 || hadSetWork || isChecking
  }

  finishTurn(): boolean {
    const { steadyMs } = this.commit
    if (this.sets === undefined) this.commit.finishWrite()
    // Wake the front ends that have replies before spending time on settling.
    this.flush()
    const { isOpening } = this
    if (isOpening) this.unopened.openNext()
    const settling = this.settle(steadyMs)
    if (this.settler.failed !== undefined) this.commit.fail(this.settler.failed)
    const expired = this.expireFetches(steadyMs)
    this.flush()
    this.metrics.lookAtHeap(steadyMs)
    if (this.metrics.gaugesDue(steadyMs)) {
      this.board.step()
      this.streams.review()
      this.metrics.gauges(steadyMs, this.gauges())
    }
    return expired > 0 || settling || isOpening
  }

  private flush(): void {
    this.adapter.flush()
    this.sockets?.pump(this.commit.steadyMs)
  }

  private get isOpening(): boolean {
    return this.unopened.size > 0 && this.failure === undefined && !this.gate.isStopping
  }

  private writeWithSets(sets: ReplicaSets, steadyMs: number): void {
    // Clients must not use up the allowance that the sets need to follow their leaders.
    this.unopened.renewAllowance()
    if (this.failure === undefined) sets.beforeWrite(steadyMs)
    // What a majority has agreed on since the last turn doesn't wait for this turn's write.
    this.flush()
    this.commit.write()
    if (this.failure === undefined) sets.afterWrite(steadyMs)
    else sets.close(errorTable.KAFKA_STORAGE_ERROR.code)
  }

  private settle(nowMs: number): boolean {
    if (!this.settler.isWriting) return this.settler.step(nowMs)
    const startedMs = performance.now()
    const hasMore = this.settler.step(nowMs)
    this.metrics.settledSlice(performance.now() - startedMs)
    return hasMore
  }

  private gauges(): ShardGauges {
    const { reserve } = this.gate
    return {
      settledBytes: this.settler.settledBytes,
      settleLagBytes: this.journal.unsettledBytes,
      journalUsedBytes: this.journal.usedBytes,
      freeDiskBytes: reserve.freeBytes,
      diskReserveBytes: reserve.bytes,
      partitionCount: this.partitions.size + this.unopened.size,
      linkCount: this.sets?.network.links?.openCount ?? 0,
      linkFailureCount: this.sets?.network.links?.failureCount ?? 0,
    }
  }

  hasWork(): boolean {
    if (this.syncPort.hasReplies() || this.adapter.hasRequests || this.sets?.hasWork === true) return true
    if (this.isOpening || this.retention.isUnderWay) return true
    return this.mayCoordinate && this.coordinators.hasWork
  }

  /** Entries that create partitions go first. */
  private get mayCoordinate(): boolean {
    return !this.commit.hasMetadataEntries
  }

  /**
   * When the next turn is due without a request, on the steady clock: a parked fetch expires, unsynced records are due,
   * or a group member has been silent for too long.
   */
  get nextDeadlineMs(): number {
    if (this.commit.hasPartitions) return this.commit.steadyMs
    const coordinatorsMs = this.mayCoordinate ? this.coordinators.nextDeadlineMs : Number.POSITIVE_INFINITY
    const setsMs = this.sets?.nextDeadlineMs ?? Number.POSITIVE_INFINITY
    const holdEndMs = Math.min(this.adapter.nextDeadlineMs, this.streams.forkHolds.nextDeadlineMs)
    return Math.min(holdEndMs, this.deadlines.nextMs, this.settler.nextDeadlineMs, coordinatorsMs, setsMs)
  }

  private checkReserve(steadyMs: number): void {
    try {
      this.gate.reserve.check(steadyMs)
    } catch (error) {
      this.takeOffline(error)
    }
  }

  private onSynced(token: number, result: number, errno: number): void {
    const isOurs = this.filler.onSynced(token, result, errno) || this.settler.onSynced(token, result, errno)
    assert(isOurs, 'the sync thread answered what nobody asked')
    this.adapter.isBlocked = false
  }

  private expireFetches(steadyMs: number): number {
    for (let count = 0; ; count++) {
      const fetch = this.deadlines.takeExpired(steadyMs)
      if (fetch === undefined) return count
      fetch.reads.expire(fetch)
    }
  }

  /** The ring that a topic's batches go to. */
  ringFor(config: TopicConfig): Journal {
    return config.flush === 'commit' ? this.journal : this.volatileRing
  }

  /** The error that stopped all writes, if any. */
  get failure(): StreamBusError | undefined {
    return this.gate.failure
  }

  /** Handles a disk error. Any other error is a bug, and ends the broker. */
  takeOffline(error: unknown): void {
    if (!StreamBusError.is(error)) throw error
    this.commit.fail(error)
  }

  /**
   * Advances log starts as a request to delete records does: it writes an entry, and files are deleted once nothing
   * needs them. `nowMs` is minus infinity while the clock isn't trusted, so that nothing expires by age.
   */
  applyRetention(nowMs: number): void {
    this.coordinators.trustClock(nowMs)
    this.retention.begin(nowMs)
  }

  /** Expires producers that were idle for `expirationMs`. `nowMs` is monotonic time. */
  expireProducers(nowMs: number, expirationMs: number): void {
    for (const partition of this.partitions.values()) partition.expireProducers(nowMs, expirationMs)
  }

  /** From now on writes are refused with SHUTTING_DOWN; call `turn` until `isSettled`. */
  beginStop(): void {
    this.gate.isStopping = true
    this.coordinators.beginStop()
    this.sets?.close(errorTable.NOT_LEADER_OR_FOLLOWER.code)
    this.settler.beginStop()
  }

  get isSettled(): boolean {
    if (this.failure !== undefined) return true
    return this.settler.isDone && this.journal.usedBytes === 0 && this.syncPort.inFlight === 0
  }
}
