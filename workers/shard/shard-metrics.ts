/**
 * The shard's metrics, behind methods that are named after its events.
 * Runs on: shard worker. Touches: its metrics memory.
 */
import { getHeapStatistics } from 'node:v8'
import { HeapAllocationTracker, heapSampleIntervalMs } from '#core/threads/metrics/heap-allocation-tracker.js'
import { syncTaskLabels, type MetricName, stageLabels } from '#core/threads/metrics/metric-table.js'
import { sharedClockOffsetMs } from '#core/threads/metrics/shared-clock.js'
import { MetricsWriter } from '#core/threads/metrics/shared-metrics.js'
import { SyncType } from '#core/threads/mailbox/sync-frames.js'
import type { Journal } from '../shared/journal.js'
import type { ProducerWaits } from './producer-waits.js'

export interface ShardGauges {
  readonly settledBytes: number
  readonly settleLagBytes: number
  readonly journalUsedBytes: number
  readonly freeDiskBytes: number
  readonly diskReserveBytes: number
  readonly partitionCount: number
  readonly linkCount: number
  readonly linkFailureCount: number
}

const gaugeIntervalMs = 100

export class ShardMetrics {
  private readonly writer: MetricsWriter
  private readonly at: Readonly<Record<string, number>>
  private readonly waits: ProducerWaits | undefined
  private settledBefore = 0
  private nextGaugesMs = 0
  private nextHeapLookMs = 0
  private readonly heap = new HeapAllocationTracker(getHeapStatistics().used_heap_size)
  private readonly clockOffsetMs = sharedClockOffsetMs(process.hrtime, () => performance.now())
  private readonly stageAt: Readonly<Record<'ring' | 'gather' | 'commit', number>>
  /** By SyncType. */
  private readonly syncTaskAt: number[] = []
  /** When the timed requests of the open commit were taken from their rings. */
  private readonly takenMs: number[] = []
  private commitStartedMs = 0
  /** While answers go out: when the commit ended, by the shared clock, or 0 if nothing in it is timed. */
  private committedMs = 0
  private windowStartedMs = performance.now()
  private sleptMs = 0

  constructor(memory: SharedArrayBuffer, journalCapacityBytes: number, waits?: ProducerWaits) {
    this.waits = waits
    this.writer = new MetricsWriter(memory, 'shard')
    const index = (name: MetricName): number => this.writer.index(name)
    this.at = {
      requests: index('streambus_produce_requests_total'),
      records: index('streambus_produce_records_total'),
      bytes: index('streambus_produce_bytes_total'),
      errors: index('streambus_produce_errors_total'),
      duplicates: index('streambus_duplicate_batches_total'),
      streams: index('streambus_streams'),
      streamMemory: index('streambus_stream_memory_bytes'),
      streamLoads: index('streambus_stream_loads_total'),
      streamsExpired: index('streambus_streams_expired_total'),
      hot: index('streambus_fetch_hot_total'),
      cold: index('streambus_fetch_cold_total'),
      parked: index('streambus_fetch_parked_total'),
      fetched: index('streambus_fetched_bytes_total'),
      bypasses: index('streambus_commits_bypassing_journal_total'),
      commits: index('streambus_commits_total'),
      commitBytes: index('streambus_commit_bytes_total'),
      padding: index('streambus_commit_padding_bytes_total'),
      commitTime: index('streambus_commit_duration_seconds'),
      settled: index('streambus_settled_bytes_total'),
      settleLag: index('streambus_settle_lag_bytes'),
      used: index('streambus_journal_used_bytes'),
      capacity: index('streambus_journal_capacity_bytes'),
      free: index('streambus_disk_free_bytes'),
      reserve: index('streambus_disk_reserve_bytes'),
      partitions: index('streambus_partitions'),
      links: index('streambus_shard_links'),
      linkFailures: index('streambus_shard_link_failures_total'),
      busy: index('streambus_shard_busy_ratio'),
      gc: index('streambus_gc_pause_seconds'),
      allocated: index('streambus_heap_allocated_bytes_total'),
      slice: index('streambus_settle_slice_seconds'),
    }
    const stage = (name: (typeof stageLabels)[number]): number =>
      this.writer.index('streambus_produce_stage_seconds', stageLabels.indexOf(name))
    this.stageAt = { ring: stage('ring'), gather: stage('gather'), commit: stage('commit') }
    for (const [label, name] of syncTaskLabels.entries()) {
      this.syncTaskAt[SyncType[name]] = this.writer.index('streambus_sync_task_seconds', label)
    }
    this.writer.set(this.at['capacity']!, journalCapacityBytes)
  }

  appended(recordCount: number, lengthBytes: number): void {
    this.waits?.produced()
    this.writer.add(this.at['requests']!, 1)
    this.writer.add(this.at['records']!, recordCount)
    this.writer.add(this.at['bytes']!, lengthBytes)
  }

  produceError(): void {
    this.writer.add(this.at['errors']!, 1)
  }

  duplicate(): void {
    this.writer.add(this.at['duplicates']!, 1)
  }

  streams(count: number, memoryBytes: number): void {
    this.writer.set(this.at['streams']!, count)
    this.writer.set(this.at['streamMemory']!, memoryBytes)
  }

  streamLoaded(): void {
    this.writer.add(this.at['streamLoads']!, 1)
  }

  streamExpired(): void {
    this.writer.add(this.at['streamsExpired']!, 1)
  }

  parked(): void {
    this.writer.add(this.at['parked']!, 1)
  }

  fetchedHot(lengthBytes: number): void {
    this.writer.add(this.at['hot']!, 1)
    this.writer.add(this.at['fetched']!, lengthBytes)
  }

  fetchedCold(): void {
    this.writer.add(this.at['cold']!, 1)
  }

  /** Writes the open commit, if there is one, and notes how long that took. */
  timeCommit(journal: Journal): void {
    if (!journal.hasOpenCommit) return
    const openBytes = journal.openBytes
    const started = performance.now()
    journal.commit()
    this.committed(journal.lastCommitBytes, performance.now() - started)
    this.writer.add(this.at['padding']!, Math.max(0, journal.lastCommitBytes - openBytes))
  }

  bypassedJournal(sizeBytes: number, durationMs: number): void {
    this.committed(sizeBytes, durationMs)
    this.writer.add(this.at['bypasses']!, 1)
  }

  private committed(sizeBytes: number, durationMs: number): void {
    this.writer.observe(this.at['commitTime']!, durationMs / 1000)
    this.waits?.committed(durationMs)
    this.writer.add(this.at['commits']!, 1)
    this.writer.add(this.at['commitBytes']!, sizeBytes)
  }

  /** Notes that the open commit has a batch whose request carries the time at which it entered the ring. */
  taken(enteredMs: number): void {
    const nowMs = performance.now()
    this.writer.observe(this.stageAt.ring, Math.max(0, nowMs + this.clockOffsetMs - enteredMs) / 1000)
    this.takenMs.push(nowMs)
  }

  /** Called before the open commits of both rings are written. */
  beginCommit(): void {
    if (this.takenMs.length > 0) this.commitStartedMs = performance.now()
  }

  /** Called after they are written, just before their timed requests are answered. */
  endCommit(): void {
    if (this.takenMs.length === 0) return
    const endedMs = performance.now()
    this.committedMs = endedMs + this.clockOffsetMs
    for (const takenMs of this.takenMs) {
      this.writer.observe(this.stageAt.gather, (this.commitStartedMs - takenMs) / 1000)
      this.writer.observe(this.stageAt.commit, (endedMs - this.commitStartedMs) / 1000)
    }
    this.takenMs.length = 0
  }

  /** Called for a timed answer. In a replica set, it goes out in a later turn than its commit. */
  agreedMs(): number {
    return this.committedMs || performance.now() + this.clockOffsetMs
  }

  /** Called once every request that waited for the commit is answered. */
  answered(): void {
    this.committedMs = 0
  }

  /** One slice of settling. */
  settledSlice(durationMs: number): void {
    this.writer.observe(this.at['slice']!, durationMs / 1000)
  }

  /** The sync thread has answered. */
  syncTaskDone(type: number, durationMs: number): void {
    this.writer.observe(this.syncTaskAt[type]!, durationMs / 1000)
  }

  slept(durationMs: number): void {
    this.sleptMs += durationMs
  }

  /** Records a pause for garbage collection. */
  collected(pauseMs: number): void {
    this.writer.observe(this.at['gc']!, pauseMs / 1000)
  }

  /** Called on every turn. */
  lookAtHeap(nowMs: number): void {
    if (nowMs < this.nextHeapLookMs) return
    this.nextHeapLookMs = nowMs + heapSampleIntervalMs
    this.writer.add(this.at['allocated']!, this.heap.look(getHeapStatistics().used_heap_size))
  }

  compactionBacklog(dirtyBytes: number): void {
    this.writer.set(this.writer.index('streambus_compaction_dirty_bytes'), dirtyBytes)
  }

  compacted(removedRecords: number, freedBytes: number): void {
    const { writer } = this
    writer.add(writer.index('streambus_compactions_total'), 1)
    writer.add(writer.index('streambus_compaction_removed_records_total'), removedRecords)
    writer.add(writer.index('streambus_compaction_freed_bytes_total'), freedBytes)
  }

  compactionFailed(): void {
    this.writer.add(this.writer.index('streambus_compaction_failures_total'), 1)
  }

  marked(isCommit: boolean): void {
    this.writer.add(this.writer.index(`streambus_transaction_${isCommit ? 'commit' : 'abort'}_markers_total`), 1)
  }

  transactionWait(durationMs: number): void {
    this.writer.set(this.writer.index('streambus_transaction_wait_seconds'), durationMs / 1000)
  }

  /** Returns true when the gauges are due. Reading them on every turn would cost too much. */
  gaugesDue(nowMs: number): boolean {
    return nowMs >= this.nextGaugesMs
  }

  gauges(nowMs: number, gauges: ShardGauges): void {
    this.nextGaugesMs = nowMs + gaugeIntervalMs
    this.writer.add(this.at['settled']!, gauges.settledBytes - this.settledBefore)
    this.settledBefore = gauges.settledBytes
    this.writer.set(this.at['settleLag']!, gauges.settleLagBytes)
    this.writer.set(this.at['used']!, gauges.journalUsedBytes)
    this.writer.set(this.at['free']!, Number.isFinite(gauges.freeDiskBytes) ? gauges.freeDiskBytes : 0)
    this.writer.set(this.at['reserve']!, gauges.diskReserveBytes)
    this.writer.set(this.at['partitions']!, gauges.partitionCount)
    this.writer.set(this.at['links']!, gauges.linkCount)
    this.writer.set(this.at['linkFailures']!, gauges.linkFailureCount)
    this.noteBusy()
    this.waits?.endWindow()
    this.writer.publish(nowMs)
  }

  private noteBusy(): void {
    const now = performance.now()
    const windowMs = now - this.windowStartedMs
    if (windowMs < gaugeIntervalMs) return
    this.writer.set(this.at['busy']!, Math.max(0, Math.min(1, 1 - this.sleptMs / windowMs)))
    this.windowStartedMs = now
    this.sleptMs = 0
  }
}
