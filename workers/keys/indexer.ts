/**
 * Keeps one partition's index up to date with its log, and lets queries wait until it has read far enough.
 * Runs on: keys worker. Touches: the partition's index, its log (reads).
 *
 * Whenever the index is in doubt, it is closed and opened again, as after a restart.
 */
import type { ErrorName } from '#core/base/errors/error-table.js'
import { Waiter } from '#core/base/clock/waiter.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { EventLoop } from '#core/frontend/event-loop.js'
import { forEachBatch, type RecordBatchView } from '#core/storage/log/record-batch.js'
import type { IndexedPartition } from '#core/frontend/workers/key-messages.js'
import { markOf } from '../shared/key-runs/entry.js'
import type { RunCache } from '../shared/key-runs/run-cache.js'
import { brokerAccount } from '#core/frontend/fair/account.js'
import { DamagedRun } from '../shared/key-runs/run.js'
import { DelayedRecords } from './due-index.js'
import { KeyedRecords } from './keyed-records.js'
import type { Logs } from './logs.js'
import { PartitionIndex } from './partition-index.js'
import { deleteRun, deleteRunsExcept, findRuns, matchesLog } from './stored-runs.js'
import type { IndexMaintenance } from './index-maintenance.js'
import { type RunningQuery, Waiters } from './waiters.js'

export interface IndexerContext {
  readonly logs: Logs
  readonly loop: EventLoop
  readonly cache: RunCache
  readonly maintenance: IndexMaintenance
  /** Limits the reads of lagging partitions, because the reads of queries queue behind them. */
  readonly catchUp: (topic: string, read: () => Promise<void>) => Promise<void>
}

const fetchBytes = 128 * 1024
const fetchWaitMs = 30_000
/**
 * While no query is waiting, records accumulate for this long, because a fetch per commit would cost more than indexing
 * it.
 */
const gatherMs = 50
const retryMs = 1000
/** The shard hasn't opened the partition yet, or has just given it up, or the log start has passed the index. */
const passingErrors: readonly ErrorName[] = ['UNKNOWN_TOPIC_ID', 'NOT_LEADER_OR_FOLLOWER', 'OFFSET_OUT_OF_RANGE']

export class Indexer {
  readonly partition: IndexedPartition
  /** Undefined while it is being opened. */
  index: PartitionIndex | undefined
  logStartOffset = 0
  highWatermark = 0
  private readonly context: IndexerContext
  private readonly forOffsets = new Waiters<number>()
  private readonly forChanges = new Waiters<string>()
  /**
   * No query is answered until the index reaches this offset. It starts at the log's end, because a run may end within
   * a batch.
   */
  private readyOffset = 0
  private failure: StreamBusError | undefined
  private closedBy: StreamBusError | undefined
  private cancelFetch: (() => void) | undefined
  /** Paces the reading of the log while no query waits. */
  private readonly rest: Waiter

  constructor(context: IndexerContext, partition: IndexedPartition) {
    this.context = context
    this.partition = partition
    this.rest = new Waiter(context.loop)
    void this.follow()
  }

  /** Calls `search` once the index has read all records below `offset`. */
  async search<Result>(
    runningQuery: RunningQuery,
    offset: number,
    search: (index: PartitionIndex) => Result,
  ): Promise<Result> {
    for (let hasWaited = false; ; hasWaited = true) {
      if (this.closedBy !== undefined) throw this.closedBy
      if (runningQuery.waiter.isCancelled) throw new StreamBusError('REQUEST_TIMED_OUT', 'the query was cancelled')
      try {
        if (this.covers(offset)) return search(this.index!)
      } catch (error) {
        if (!(error instanceof DamagedRun)) throw error
        this.repair(error)
      }
      if (hasWaited && this.failure !== undefined) throw this.failure
      if (this.context.loop.nowMs() >= runningQuery.deadlineMs) throw this.stillBuilding(offset)
      this.rest.wake()
      await this.forOffsets.wait(offset, runningQuery.waiter, runningQuery.deadlineMs)
    }
  }

  /** Resolves when the key's next record arrives, or possibly earlier. */
  nextChange(runningQuery: RunningQuery, name: string, waitMs: number): Promise<void> {
    this.rest.wake()
    return this.forChanges.wait(name, runningQuery.waiter, this.context.loop.nowMs() + waitMs)
  }

  /** Deletes the damaged run. The log is read again from where that run began. */
  repair(damage: DamagedRun): void {
    this.reportDamage(damage)
    this.reopen()
    deleteRun(this.context.cache.disk, damage.path)
  }

  /** Discards the whole index, because it has contradicted the log. */
  rebuild(reason: Error): void {
    this.reportDamage(reason)
    this.reopen()
    deleteRunsExcept(this.context.cache.disk, this.partition.folder, [])
  }

  close(reason: StreamBusError): void {
    this.closedBy = reason
    this.reopen()
    this.forOffsets.wakeAll()
  }

  private reportDamage({ message }: Error): void {
    const { cache, maintenance } = this.context
    // A deleted topic's folder may disappear before this thread learns of the deletion.
    if (cache.disk.exists(this.partition.folder)) maintenance.damaged(this.partition, message)
  }

  private reopen(): void {
    const { index } = this
    this.index = undefined
    this.cancelFetch?.()
    this.rest.wake()
    this.forChanges.wakeAll()
    this.context.maintenance.attempt(this.partition, () => index?.close())
  }

  private covers(offset: number): boolean {
    // No later record changes a due time, so a part of that index is as good as the whole.
    const readyOffset = this.partition.mode === 'due' ? 0 : this.readyOffset
    return this.index !== undefined && this.index.endOffset >= Math.max(offset, readyOffset)
  }

  private stillBuilding(offset: number): StreamBusError {
    const progress = `offset ${this.index?.endOffset ?? this.logStartOffset} of ${Math.max(offset, this.readyOffset)}`
    const message = `the key index has read up to ${progress}`
    const hasAllThatIsReadable = this.index !== undefined && this.index.endOffset >= this.highWatermark
    if (!hasAllThatIsReadable) return new StreamBusError('KEY_INDEX_BUILDING', message)
    const remedy = 'Try again when it has ended. See: streambus transaction list'
    return new StreamBusError('KEY_INDEX_BUILDING', `${message}, and waits for an open transaction`, { remedy })
  }

  private async follow(): Promise<void> {
    const { loop } = this.context
    while (this.closedBy === undefined) {
      try {
        await this.step()
        this.failure = undefined
        this.forOffsets.wakeAll((offset) => this.covers(offset))
        const isAwaited = !this.forOffsets.isEmpty || !this.forChanges.isEmpty
        if (!isAwaited && this.covers(this.highWatermark)) await this.rest.wait(loop.nowMs() + gatherMs)
      } catch (error) {
        this.fail(StreamBusError.from(error))
        await this.rest.wait(loop.nowMs() + (this.forOffsets.isEmpty ? retryMs : gatherMs))
      }
    }
  }

  private step(): Promise<void> {
    const { index } = this
    const { catchUp } = this.context
    if (index === undefined) return catchUp(this.partition.topic, () => this.open())
    if (index.endOffset >= this.highWatermark) return this.read(index, fetchWaitMs)
    return catchUp(this.partition.topic, () => this.read(index, 0))
  }

  private fail(error: StreamBusError): void {
    if (passingErrors.includes(error.name)) return this.reopen()
    this.context.maintenance.failed(this.partition, error)
    this.failure = error
    this.forOffsets.wakeAll()
    this.forChanges.wakeAll()
  }

  private async open(): Promise<void> {
    const { logs, cache, maintenance } = this.context
    const { partition } = this
    const { logStartOffset, highWatermark } = await logs.describe(partition.partitionId)
    const found = findRuns(cache, partition, logStartOffset, (damage) => this.reportDamage(damage))
    const runs = found.filter(({ endOffset }) => endOffset <= highWatermark)
    while (runs.length > 0 && !(await matchesLog(logs, partition.partitionId, runs.at(-1)!))) runs.pop()
    // The folder may belong to another index by now.
    if (this.closedBy !== undefined) return
    deleteRunsExcept(cache.disk, partition.folder, runs)
    this.logStartOffset = logStartOffset
    this.readyOffset = this.highWatermark = highWatermark
    this.index = new PartitionIndex(cache, partition, runs, logStartOffset)
    maintenance.tidySoon(this)
  }

  private async read(index: PartitionIndex, waitMs: number): Promise<void> {
    const { logs, maintenance } = this.context
    const fetch = logs.fetch(this.partition.partitionId, index.endOffset, fetchBytes, waitMs)
    this.cancelFetch = fetch.cancel
    const { code, bytes, highWatermark, logStartOffset } = await fetch.result
    this.cancelFetch = undefined
    if (!logs.turns.tryEnter(brokerAccount, 'keys')) await logs.turns.next(brokerAccount, 'keys')
    if (this.index !== index) return
    if (code !== 0) throw StreamBusError.fromCode(code, '')
    if (highWatermark < index.endOffset) return this.reopen()
    if (logStartOffset > this.logStartOffset) maintenance.tidySoon(this)
    this.logStartOffset = logStartOffset
    this.highWatermark = highWatermark
    forEachBatch(bytes, 0, bytes.length, (batch) => this.add(index, batch))
    maintenance.hasRead(this, bytes.length)
  }

  private add(index: PartitionIndex, batch: RecordBatchView): void {
    const { crc } = batch
    const records = this.partition.mode === 'due' ? new DelayedRecords(batch) : new KeyedRecords(batch)
    // Compaction has removed records in favour of later ones. Until those are read, their keys seem to have no value.
    if (batch.baseOffset > index.endOffset || batch.recordCount <= batch.lastOffsetDelta) {
      this.readyOffset = Math.max(this.readyOffset, this.highWatermark)
    }
    // If the disk fails halfway, queries wait for the rest of the batch.
    this.readyOffset = Math.max(this.readyOffset, batch.lastOffset + 1)
    while (records.next()) {
      if (records.offset < index.endOffset) continue
      const { name } = records
      this.context.maintenance.makeSpace(this, name)
      index.add(name, markOf(records.offset, records.valueStart < 0), crc)
      if (!this.forChanges.isEmpty) this.forChanges.wake(name)
    }
    index.advance(batch.lastOffset + 1, crc)
  }
}
