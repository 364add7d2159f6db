/**
 * A shard's periodic work, run between turns on a monotonic clock: retention, compaction, expiring idle producers,
 * removing the folders of deleted partitions, and closing the files of idle ones.
 * Runs on: shard worker. Touches: its partitions and their folders.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { NeedsReport } from '#core/coordinators/common/holds.js'
import type { ShardLiveSettings, ShardSettings } from '#core/threads/mailbox/control.js'
import { openBrokerClock, type WorkerClock } from '../shared/broker-clock.js'
import { jumpText } from '../shared/clock-jump-detector.js'
import { hugePageBytes } from '../shared/huge-pages.js'
import { Compactor, type CompactorPort } from './compaction/compactor.js'
import { ExtentSweep } from './extent-sweep.js'
import type { OpenedShard } from './open-shard.js'
import { ProducerMonitor } from './producer-monitor.js'

const removalIntervalMs = 1000
/** A partition's files are closed after this long without a write, or up to twice that. */
const idleFilesMs = 10_000
/** The interval while more deleted folders or idle files are waiting. */
const busyIntervalMs = 20
/** The pause after a disk error. Freeing deleted data can wait. */
const removalPauseMs = 60_000
/** The front end is still starting up, and loading the code for pinning would slow it down. */
const pinDelayMs = 100
/** By then the memory used during startup is free. */
const trimDelayMs = 1500

/** By default, a topic accepts timestamps up to this far ahead. */
const usualLeadMs = 3_600_000

/** The thread's calls to the operating system. */
export interface ThreadTuning {
  pin(core: number): void
  adviseHugePages?(bytes: Uint8Array): void
  /** Returns the memory that was freed after startup to the system. */
  trimMemory(): void
}

export class PeriodicTasks {
  readonly compactor: Compactor
  readonly clock: WorkerClock
  private readonly opened: OpenedShard
  private readonly settings: ShardSettings
  private readonly tuning: ThreadTuning
  private readonly warn: (message: string) => void
  private readonly producers: ProducerMonitor
  private readonly extents: ExtentSweep
  private readonly reportedFuture = new WeakSet<object>()
  private isReserveReached = false
  private isFillFailureReported = false
  private retentionIntervalMs: number
  private producerIdExpirationMs: number
  private nextRetentionMs: number
  private compactionIntervalMs: number
  private nextCompactionMs: number
  private nextRemovalMs = 0
  private nextIdleMs = 0
  private hasMoreToFree = false
  private pinAtMs: number
  private trimAtMs: number

  constructor(opened: OpenedShard, settings: ShardSettings, tuning: ThreadTuning, port: CompactorPort) {
    this.opened = opened
    this.settings = settings
    this.tuning = tuning
    this.warn = (message) => port.say({ kind: 'log', level: 'warn', message })
    this.compactor = new Compactor(opened.shard, port)
    this.producers = new ProducerMonitor(opened.shard)
    this.extents = new ExtentSweep(opened.shard)
    this.compactionIntervalMs = settings.config.compactionCheckIntervalMs
    this.retentionIntervalMs = settings.config.retentionCheckIntervalMs
    this.producerIdExpirationMs = settings.config.producerIdExpirationMs
    const nowMs = performance.now()
    this.clock = openBrokerClock(settings.clock)
    // Only shard 0 logs this, because all shards see the same jump.
    if (settings.shard === 0) this.clock.onJump = (jumpMs) => this.warn(jumpText(jumpMs))
    opened.shard.streams.clock = opened.shard.commit.clock = this.clock
    this.pinAtMs = nowMs + pinDelayMs
    this.trimAtMs = nowMs + trimDelayMs
    this.nextCompactionMs = nowMs + this.compactionIntervalMs
    this.nextRetentionMs = nowMs + this.retentionIntervalMs
  }

  run(nowMs: number): void {
    if (nowMs >= this.nextRetentionMs) this.expire(nowMs)
    if (nowMs >= this.nextCompactionMs) {
      this.nextCompactionMs = nowMs + this.compactionIntervalMs
      this.compactor.check(this.clock.forExpiry(Date.now()))
    }
    this.compactor.step()
    const { core, shard } = this.settings
    if (nowMs >= this.pinAtMs) {
      this.pinAtMs = Number.POSITIVE_INFINITY
      if (core !== undefined) this.tuning.pin(core)
      // Leave out the start, so that a broker with few records stays small.
      this.tuning.adviseHugePages?.(this.opened.shard.journal.bytes.subarray(hugePageBytes))
    }
    if (nowMs >= this.nextIdleMs) {
      this.nextIdleMs = nowMs + (this.opened.files.closeIdle() ? idleFilesMs : busyIntervalMs)
    }
    if (nowMs < this.nextRemovalMs) return
    this.nextRemovalMs = nowMs + removalIntervalMs
    this.freeDeleted(nowMs)
    this.producers.look(nowMs)
    this.extents.look()
    this.reportDiskReserve()
    this.reportFillFailure()
    if (shard !== 0 || nowMs < this.trimAtMs) return
    this.trimAtMs = Number.POSITIVE_INFINITY
    this.tuning.trimMemory()
  }

  private expire(nowMs: number): void {
    this.nextRetentionMs = nowMs + this.retentionIntervalMs
    this.opened.shard.applyRetention(this.clock.forExpiry(Date.now()))
    this.reportFutureTimes()
    this.opened.shard.expireProducers(nowMs, this.producerIdExpirationMs)
  }

  /** Retention runs while the report is fresh, because a redrive can open an old job. The timer is a fallback. */
  followNeeds(report: NeedsReport, nowMs: number): void {
    this.opened.shard.coordinators.holds.report = report
    this.expire(nowMs)
    this.nextRetentionMs += this.retentionIntervalMs
  }

  /** As in Kafka, a record from the future keeps its segment and all later ones. */
  private reportFutureTimes(): void {
    const latestMs = this.clock.timeMs() + usualLeadMs
    for (const partition of this.opened.shard.partitions.values()) {
      const { config, log } = partition
      // With delays, such times are expected, and thinning frees the space.
      if (config.hasDelays) continue
      if (config.retentionMs < 0 || log.oldestTimestamp <= latestMs || this.reportedFuture.has(partition)) continue
      this.reportedFuture.add(partition)
      const what = `${partition.name} has a record with the timestamp ${log.oldestTimestamp}, which is in the future`
      this.warn(`${what}: retention.ms deletes nothing until then. Delete its records, or set retention.bytes`)
    }
  }

  private freeDeleted(nowMs: number): void {
    try {
      this.hasMoreToFree = !this.opened.placement.freeDeleted()
      if (this.hasMoreToFree) this.nextRemovalMs = nowMs + busyIntervalMs
    } catch (error) {
      if (!StreamBusError.is(error)) throw error
      this.nextRemovalMs = nowMs + removalPauseMs
      this.hasMoreToFree = false
      this.warn(`the space of a deleted topic is not freed yet: ${error.message}`)
    }
  }

  private reportFillFailure(): void {
    const { failure } = this.opened.shard.filler
    if (failure === undefined || this.isFillFailureReported) return
    this.isFillFailureReported = true
    this.warn(`${failure.message}; commits go on, more slowly, until the journal's first lap is over`)
  }

  private reportDiskReserve(): void {
    const { isReached, freeBytes, bytes, counter } = this.opened.shard.gate.reserve
    if (isReached === this.isReserveReached) return
    this.isReserveReached = isReached
    // Only shard 0 logs this, because all shards see the same disk.
    if (this.settings.shard !== 0) return
    const free = `${freeBytes} bytes are free on the disk of ${this.settings.dataFolder}`
    const now = `${free}, the reserve is ${Math.ceil(bytes)}`
    if (isReached) this.warn(`${now}: writes are refused (DISK_RESERVE_REACHED)`)
    else if (counter.hasOfflineShard) this.warn(`${now}: a shard is still offline; restart the broker to write to it`)
    else this.warn(`${now}: writes are accepted again`)
  }

  reconfigure(settings: ShardLiveSettings, nowMs: number): void {
    const { retentionCheckIntervalMs, compactionCheckIntervalMs, producerIdExpirationMs } = settings
    this.compactionIntervalMs = compactionCheckIntervalMs
    this.nextCompactionMs = nowMs + compactionCheckIntervalMs
    this.producerIdExpirationMs = producerIdExpirationMs
    this.retentionIntervalMs = retentionCheckIntervalMs
    this.nextRetentionMs = nowMs + retentionCheckIntervalMs
  }

  get nextMs(): number {
    const removalMs = this.hasMoreToFree ? this.nextRemovalMs : Number.POSITIVE_INFINITY
    const idleMs = this.opened.files.count > 0 ? this.nextIdleMs : Number.POSITIVE_INFINITY
    return Math.min(this.nextRetentionMs, this.nextCompactionMs, this.pinAtMs, removalMs, idleMs)
  }
}
