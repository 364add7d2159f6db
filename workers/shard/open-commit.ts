/**
 * What the next write of the journal will hold: its entries, the partitions that they belong to, and who waits for it.
 * Runs on: shard worker. Touches: the journal and the volatile ring.
 * Invariant: nothing is readable, and nobody gets an answer, before the write that holds it has returned.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { entryBytes, entryHeaderBytes, EntryType, writeEntryHeader } from '#core/storage/journal/entry-format.js'
import type { Journal } from '../shared/journal.js'
import { Completions } from '#core/storage/replica/completions.js'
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
}

interface MetadataEntry {
  readonly partition: Partition
  readonly type: number
  readonly payload: Uint8Array
}

const noTopic = new Uint8Array(16)

export class OpenCommit {
  /** Of the wall clock: for times that are compared with those of records. */
  nowMs = 0
  /** Of a clock that never jumps: for all that waits. */
  steadyMs = 0
  readonly completions = new Completions()
  private readonly options: OpenCommitOptions
  private readonly partitions: Partition[] = []
  private readonly metadataEntries: MetadataEntry[] = []

  constructor(options: OpenCommitOptions) {
    this.options = options
  }

  /** What a failed write left open grows no more, and keeps nobody from an answer. */
  get openBytes(): number {
    const { gate, journal, volatileRing } = this.options
    return gate.failure === undefined ? journal.openBytes + volatileRing.openBytes : 0
  }

  /** Some partition has to be told how the next write went. */
  get hasPartitions(): boolean {
    return this.partitions.length > 0
  }

  /** Until the write, of which the partition is told with `written` or `takenBack`. */
  add(partition: Partition): void {
    this.partitions.push(partition)
  }

  /**
   * Takes room for an entry of the partition and writes its header. Returns the position of its payload, which the
   * caller writes; -1: the ring is full, or its file is being filled just there.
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
      // A large entry may lack room before the journal has reached settleStartPercent.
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

  /** False while some wait for room in the journal. */
  putMetadataEntries(): boolean {
    while (this.metadataEntries.length > 0) {
      const { partition, type, payload } = this.metadataEntries[0]!
      if (!this.put(partition, type, payload)) return this.options.gate.failure !== undefined
      this.metadataEntries.shift()
    }
    return true
  }

  write(): void {
    const { gate, metrics, journal, settler, filler } = this.options
    if (gate.failure !== undefined) return this.takeBack()
    metrics.beginCommit()
    try {
      metrics.timeCommit(journal)
      this.writeVolatile()
    } catch (error) {
      this.fail(StreamBusError.from(error))
      return this.takeBack()
    }
    for (const partition of this.partitions) if (partition.written()) settler.trim(partition)
    metrics.endCommit()
    this.completions.complete()
    metrics.answered()
    for (const partition of this.partitions) partition.reads.serve()
    this.partitions.length = 0
    filler.step()
  }

  /** Batches of the volatile ring go into their segments at once, unsynced; then the ring is empty again. */
  private writeVolatile(): void {
    const { volatileRing, settler } = this.options
    if (!volatileRing.hasOpenCommit) return
    for (const partition of this.partitions) {
      if (!partition.ring.isDurable) settler.volatileFlush.writeThrough(partition, this.nowMs, this.steadyMs)
    }
    volatileRing.commit()
    volatileRing.advanceHead(volatileRing.committedPosition)
  }

  private takeBack(): void {
    this.completions.takeBack(errorTable.KAFKA_STORAGE_ERROR.code)
    for (const partition of this.partitions) partition.takenBack()
    this.partitions.length = 0
  }

  /**
   * After a failed write nothing more is acknowledged: what of it is on the disk is unknown until recovery. Nor is
   * anything settled: the partitions list batches that are in no commit, and some that never were in the journal.
   */
  fail(error: StreamBusError): void {
    this.options.gate.failure ??= error
    this.options.settler.fail(error)
  }
}
