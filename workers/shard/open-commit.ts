/**
 * Collects the journal's next write: its entries, their partitions, and the requests that wait for it.
 * Runs on: shard worker. Touches: the journal and the volatile ring.
 * Invariant: nothing is readable, and nobody gets an answer, before the write that holds it has returned.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { entryBytes, entryHeaderBytes, EntryType, writeEntryHeader } from '#core/storage/journal/entry-format.js'
import type { Journal } from '../shared/journal.js'
import { Completions } from '#core/storage/replica/completions.js'
import type { JournalBypass } from './journal-bypass.js'
import type { JournalFiller } from './journal-filler.js'
import type { Partition } from './partition.js'
import type { Settler } from './settler.js'
import type { ShardMetrics } from './shard-metrics.js'
import type { WriteGate } from './write-gate.js'

export interface OpenCommitOptions {
  readonly journal: Journal
  readonly volatileRing: Journal
  readonly filler: JournalFiller
  readonly settler: Settler
  readonly metrics: ShardMetrics
  readonly gate: WriteGate
  /** Undefined if every commit goes through the journal. */
  readonly bypass: JournalBypass | undefined
}

interface MetadataEntry {
  readonly partition: Partition
  readonly type: number
  readonly payload: Uint8Array
}

interface SegmentWrite {
  readonly partition: Partition
  readonly sizeBytes: number
  readonly startedMs: number
}

const noTopic = new Uint8Array(16)

export class OpenCommit {
  /** Wall-clock time, for comparing with record timestamps. */
  nowMs = 0
  /** For append times. A record may have been sent after `nowMs`, which is when the turn began. */
  clock = { timeMs: (): number => this.nowMs }
  /** Monotonic time, for all timeouts. */
  steadyMs = 0
  readonly completions = new Completions()
  private readonly options: OpenCommitOptions
  private readonly partitions: Partition[] = []
  private readonly metadataEntries: MetadataEntry[] = []
  private writtenBytes = 0
  private unsynced: SegmentWrite | undefined

  constructor(options: OpenCommitOptions) {
    this.options = options
  }

  get bypass(): JournalBypass | undefined {
    return this.options.bypass
  }

  /** 0 after a failed write, because the commit that it left open no longer grows and must not delay replies. */
  get openBytes(): number {
    const { gate, journal, volatileRing } = this.options
    return gate.failure === undefined ? journal.openBytes + volatileRing.openBytes : 0
  }

  /** True if some partition must be notified of the next write's outcome. */
  get hasPartitions(): boolean {
    return this.partitions.length > 0
  }

  /** Holds the partition until the write, and then calls its `written` or `takenBack`. */
  add(partition: Partition): void {
    this.partitions.push(partition)
  }

  /**
   * Reserves space for an entry of the partition and writes its header. Returns the position at which the caller must
   * write the payload, or -1 if the ring is full or that part of its file is being filled.
   */
  place(ring: Journal, partition: Partition, type: number, payloadBytes: number): number {
    const position = this.reserve(ring, entryBytes(payloadBytes))
    if (position < 0) return -1
    const { partition: number, leaderEpoch } = partition.identity
    const at = ring.indexOf(position)
    writeEntryHeader(ring.bytes, ring.view, at, type, partition.topicIdBytes, number, leaderEpoch, payloadBytes)
    return position + entryHeaderBytes
  }

  /** Like `place`, for a record of a replica set. */
  placeSetRecord(payloadBytes: number): number {
    const { journal, gate } = this.options
    const position = gate.failure === undefined ? this.reserve(journal, entryBytes(payloadBytes)) : -1
    if (position < 0) return -1
    writeEntryHeader(journal.bytes, journal.view, journal.indexOf(position), EntryType.set, noTopic, 0, 0, payloadBytes)
    return position + entryHeaderBytes
  }

  private reserve(ring: Journal, sizeBytes: number): number {
    if (!ring.isDurable) return ring.reserve(sizeBytes)
    if (!this.options.filler.mayReserve(sizeBytes)) return -1
    try {
      const position = ring.reserve(sizeBytes)
      // A large entry may not fit even though the journal hasn't reached settleStartPercent.
      if (position < 0) this.options.settler.settleUpTo(ring.nextBoundaryPosition)
      return position
    } catch (error) {
      this.fail(StreamBusError.from(error))
      return -1
    }
  }

  /** Puts an entry other than a batch into the journal; false when it is full. */
  put(partition: Partition, type: number, payload: Uint8Array): boolean {
    const { journal } = this.options
    const position = this.place(journal, partition, type, payload.length)
    if (position < 0) return false
    journal.bytes.set(payload, journal.indexOf(position))
    return true
  }

  /** Queues a create or delete entry; it precedes every later request. */
  queueMetadataEntry(partition: Partition, type: number, payload: Uint8Array): void {
    this.metadataEntries.push({ partition, type, payload })
  }

  get hasMetadataEntries(): boolean {
    return this.metadataEntries.length > 0
  }

  /** Returns false while some entries still wait for journal space. */
  putMetadataEntries(): boolean {
    while (this.metadataEntries.length > 0) {
      const { partition, type, payload } = this.metadataEntries[0]!
      if (!this.put(partition, type, payload)) return this.options.gate.failure !== undefined
      this.metadataEntries.shift()
    }
    return true
  }

  write(): void {
    this.beginWrite()
    this.finishWrite()
  }

  /** Does all of the disk's work but the last segment's sync. Nothing may touch the shard until `finishWrite`. */
  beginWrite(): void {
    const { gate, metrics, journal } = this.options
    if (gate.failure !== undefined) return
    this.writtenBytes = this.openBytes
    metrics.beginCommit()
    try {
      metrics.timeCommit(journal)
      this.writeVolatile()
    } catch (error) {
      this.fail(StreamBusError.from(error))
    }
  }

  /** The segment that `finishWrite` will sync, if any. */
  get unsyncedPath(): string | undefined {
    return this.unsynced?.partition.log.activePath
  }

  finishWrite(): void {
    const { gate, metrics, volatileRing, settler, filler } = this.options
    try {
      this.syncSegment()
    } catch (error) {
      this.fail(StreamBusError.from(error))
    }
    if (gate.failure !== undefined) return this.takeBack()
    if (volatileRing.hasOpenCommit) {
      volatileRing.commit()
      volatileRing.advanceHead(volatileRing.committedPosition)
    }
    for (const partition of this.partitions) if (partition.written()) settler.trim(partition)
    metrics.endCommit()
    this.completions.complete()
    metrics.answered()
    for (const partition of this.partitions) partition.reads.serve()
    if (this.hasPartitions) this.bypass?.committed(this.partitions, this.writtenBytes)
    this.partitions.length = 0
    filler.step()
  }

  /** Batches of the volatile ring go into their segments at once. */
  private writeVolatile(): void {
    const { volatileRing, settler } = this.options
    if (!volatileRing.hasOpenCommit) return
    for (const partition of this.partitions) {
      if (partition.ring.isDurable || partition.isSettled) continue
      // Opening this partition's files may close the previous one's.
      this.syncSegment()
      const startedMs = partition.isBypassing ? performance.now() : 0
      const sizeBytes = settler.volatileFlush.writeThrough(partition, this.nowMs, this.steadyMs)
      if (partition.isBypassing) this.unsynced = { partition, sizeBytes, startedMs }
    }
  }

  private syncSegment(): void {
    if (this.unsynced === undefined) return
    const { settler, metrics, gate } = this.options
    const { partition, sizeBytes, startedMs } = this.unsynced
    this.unsynced = undefined
    partition.log.syncRecords()
    // If the early sync has failed, this one proves nothing.
    if (gate.failure === undefined) partition.log.markSynced()
    settler.bypassed(partition, sizeBytes)
    metrics.bypassedJournal(sizeBytes, performance.now() - startedMs)
  }

  private takeBack(): void {
    this.completions.takeBack(errorTable.KAFKA_STORAGE_ERROR.code)
    for (const partition of this.partitions) partition.takenBack()
    this.partitions.length = 0
  }

  /**
   * After a failed write nothing more is acknowledged, because how much of it reached the disk is unknown until
   * recovery. Nothing is settled either, because the partitions list uncommitted batches, some of which were never in
   * the journal.
   */
  fail(error: StreamBusError): void {
    this.options.gate.failure ??= error
    this.options.settler.fail(error)
  }
}
