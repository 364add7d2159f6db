/**
 * Decides when entries are written out of memory and when runs are merged, across all partitions, and reports metrics
 * and failures.
 * Runs on: keys worker. Touches: the indexes, metrics.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { EventLoop } from '#core/frontend/event-loop.js'
import type { IndexedPartition } from '#core/frontend/workers/key-messages.js'
import type { MetricName } from '#core/threads/metrics/metric-table.js'
import type { MetricsWriter } from '#core/threads/metrics/shared-metrics.js'
import { DamagedRun } from '../shared/key-runs/run.js'
import type { Indexer } from './indexer.js'

export const defaultBudget = {
  memoryBytes: fixedLimits.keyMemoryBytes as number,
  /** Queries wait while a partition's entries are sorted and written, so this is small. */
  partitionBytes: 2 << 20,
  /** How much of a partition's log is read again after a restart. */
  unstoredLogBytes: 8 << 20,
  /** Free disk space that runs must not use. */
  reserveBytes: 0,
}
export type Budget = Readonly<typeof defaultBudget>

export interface IndexMaintenanceOptions {
  readonly indexers: ReadonlyMap<number, Indexer>
  readonly budget: Budget
  readonly loop: EventLoop
  readonly metrics: MetricsWriter
  warn(message: string): void
}

/** An upper bound on an entry's memory, not counting its name. */
const entryBytes = 192
const mergeTurnMs = 2
const warningIntervalMs = 60_000

const memoryOf = ({ index }: Indexer): number => index?.memory.sizeBytes ?? 0

export class IndexMaintenance {
  private readonly options: IndexMaintenanceOptions
  private readonly untidy = new Set<Indexer>()
  private readonly unstoredBytes = new WeakMap<Indexer, number>()
  /** An upper bound on the memory of all partitions. */
  private memoryBytes = 0
  private addedCount = 0
  private nextWarningMs = Number.NEGATIVE_INFINITY

  constructor(options: IndexMaintenanceOptions) {
    this.options = options
  }

  /** Call this before adding each entry. Throws if the disk fails, so that the index stops instead of growing. */
  makeSpace(indexer: Indexer, name: string): void {
    const { budget } = this.options
    if (memoryOf(indexer) >= budget.partitionBytes) this.store(indexer)
    if (this.memoryBytes >= budget.memoryBytes) this.storeLargest()
    this.memoryBytes += entryBytes + name.length
    this.addedCount++
  }

  hasRead(indexer: Indexer, logBytes: number): void {
    const unstoredBytes = (this.unstoredBytes.get(indexer) ?? 0) + logBytes
    this.unstoredBytes.set(indexer, unstoredBytes)
    if (unstoredBytes >= this.options.budget.unstoredLogBytes)
      this.attempt(indexer.partition, () => this.store(indexer))
  }

  tidySoon(indexer: Indexer): void {
    if (this.untidy.size === 0) this.options.loop.nextTurn(() => this.tidy())
    this.untidy.add(indexer)
  }

  damaged({ name }: IndexedPartition, reason: string): void {
    this.count('streambus_key_index_repairs_total', 1)
    this.options.warn(`rebuilding the key index of ${name} from its log: ${reason}`)
  }

  /** Runs work that no answer depends on, and only logs a failure. */
  attempt(partition: IndexedPartition, work: () => void): void {
    try {
      work()
    } catch (error) {
      this.failed(partition, StreamBusError.from(error))
    }
  }

  failed({ name }: IndexedPartition, { message }: StreamBusError): void {
    const nowMs = this.options.loop.nowMs()
    if (nowMs < this.nextWarningMs) return
    this.nextWarningMs = nowMs + warningIntervalMs
    this.options.warn(`the key index of ${name} failed and will try again: ${message}`)
  }

  count(name: MetricName, amount: number): void {
    this.options.metrics.add(this.options.metrics.index(name), amount)
  }

  publish(nowMs: number): void {
    const { metrics } = this.options
    const set = (name: MetricName, of: (indexer: Indexer) => number) => metrics.set(metrics.index(name), this.sum(of))
    set('streambus_key_index_lag_records', ({ index, highWatermark: end }) => end - (index?.endOffset ?? end))
    set('streambus_key_index_memory_bytes', memoryOf)
    set(
      'streambus_key_index_disk_bytes',
      ({ index }) => index?.runs.reduce((sum, { run }) => sum + run.sizeBytes, 0) ?? 0,
    )
    this.count('streambus_key_index_records_total', this.addedCount)
    this.addedCount = 0
    metrics.publish(nowMs)
  }

  private sum(of: (indexer: Indexer) => number): number {
    let sum = 0
    for (const indexer of this.options.indexers.values()) sum += of(indexer)
    return sum
  }

  private store(indexer: Indexer): void {
    this.unstoredBytes.delete(indexer)
    indexer.index?.store(this.options.budget.reserveBytes)
    this.tidySoon(indexer)
  }

  /**
   * One partition's folder may be gone or failing. That stops the others only if not enough memory can be freed without
   * it.
   */
  private storeLargest(): void {
    const { budget, indexers } = this.options
    this.memoryBytes = this.sum(memoryOf)
    for (const indexer of Array.from(indexers.values()).sort((one, other) => memoryOf(other) - memoryOf(one))) {
      if (this.memoryBytes < 0.95 * budget.memoryBytes) return
      this.memoryBytes -= memoryOf(indexer)
      this.attempt(indexer.partition, () => this.store(indexer))
      this.memoryBytes += memoryOf(indexer)
    }
    if (this.memoryBytes < 0.95 * budget.memoryBytes) return
    throw new StreamBusError('KAFKA_STORAGE_ERROR', "the key index is full and can't write its files")
  }

  /** Runs one merge at a time, and yields to queries in between. */
  private tidy(): void {
    const { loop } = this.options
    const untilMs = loop.nowMs() + mergeTurnMs
    for (const indexer of this.untidy) {
      while (this.tidyStep(indexer)) if (loop.nowMs() >= untilMs) return loop.nextTurn(() => this.tidy())
      this.untidy.delete(indexer)
    }
  }

  private tidyStep(indexer: Indexer): boolean {
    try {
      return indexer.index?.tidy(indexer.logStartOffset, this.options.budget.reserveBytes) ?? false
    } catch (error) {
      if (error instanceof DamagedRun) this.attempt(indexer.partition, () => indexer.repair(error))
      else this.failed(indexer.partition, StreamBusError.from(error))
      return false
    }
  }
}
