/**
 * Sizes and rates of every topic, summed from the shards' boards and from what readers were sent.
 * Runs on: front-end threads. Touches: the boards (reads).
 *
 * Refreshing 50,000 partitions takes 5 ms, one slice per turn. Except for the history, nothing is refreshed until
 * someone asks.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { PartitionBoard } from '#core/threads/mailbox/partition-board.js'
import type { MetadataImage, PartitionImage } from '#core/cluster/metadata/metadata-image.js'
import type { PartitionEnds } from './connection-state.js'
import type { ReadCounters } from './read-counters.js'
import type { YieldIfDue } from './sort-in-slices.js'

/** A topic's contents, and its rates between the last two refreshes. */
export interface FiguresOfTopic {
  readonly records: number
  /** How many of them are in partitions whose count is only an upper bound. A broker of 0.26 doesn't say. */
  readonly unsureRecords?: number | undefined
  readonly sizeBytes: number
  /** The largest timestamp in the oldest segment of all partitions, or -1 if there is none. */
  readonly oldestMs: number
  readonly writtenPerS: number
  readonly writtenBytesPerS: number
  readonly readPerS: number
  readonly readBytesPerS: number
}

/**
 * A topic's figures are kept by share, so that a cluster can count each record once. A share is either the number of a
 * replica set or this value, which covers what no other broker has: reads, and partitions with one copy.
 */
export const ownShare = -1
/** A partition with one copy that is still on its way to this broker. */
const arrivingShare = -2
export type Counts = (share: number) => boolean

export interface TopicTraffic {
  readonly topicId: Uuid
  readonly share: number
  readonly writtenRecords: number
  readonly readRecords: number
}

const nothing: FiguresOfTopic = {
  records: 0,
  sizeBytes: 0,
  oldestMs: -1,
  writtenPerS: 0,
  writtenBytesPerS: 0,
  readPerS: 0,
  readBytesPerS: 0,
}
export const topicFigureNames = Object.keys(nothing)

export function unsureRecordsOf({ records, unsureRecords = records }: FiguresOfTopic): number {
  return unsureRecords
}

/**
 * Figures stay fresh for this long, or for 50 times as long as a refresh took. So watching 100,000 topics costs at most
 * 2 % of a core.
 */
const freshForMs = 900
const freshForCosts = 50
const maxFreshMs = 10_000
const stepsPerLook = 4096

export function addFigures(one: FiguresOfTopic, other: FiguresOfTopic): FiguresOfTopic {
  const oldest = [one.oldestMs, other.oldestMs].filter((timeMs) => timeMs >= 0)
  return {
    records: one.records + other.records,
    unsureRecords: unsureRecordsOf(one) + unsureRecordsOf(other),
    sizeBytes: one.sizeBytes + other.sizeBytes,
    oldestMs: oldest.length === 0 ? -1 : Math.min(...oldest),
    writtenPerS: one.writtenPerS + other.writtenPerS,
    writtenBytesPerS: one.writtenBytesPerS + other.writtenBytesPerS,
    readPerS: one.readPerS + other.readPerS,
    readBytesPerS: one.readBytesPerS + other.readBytesPerS,
  }
}

/** One share of one topic. */
class Row {
  readonly share: number
  figures = nothing
  // Being summed by the refresh that is under way.
  records = 0
  unsureRecords = 0
  sizeBytes = 0
  oldestMs = -1
  written = 0
  writtenBytes = 0
  read = 0
  readBytes = 0
  // Since the last takeTraffic.
  writtenSince = 0
  readSince = 0

  constructor(share: number) {
    this.share = share
  }

  /** Ends a refresh. Returns whether anything has changed. */
  publish(seconds: number): boolean {
    const { records, unsureRecords, sizeBytes, oldestMs, written, read, figures: before } = this
    const wasQuiet = written === 0 && read === 0 && before.writtenPerS === 0 && before.readPerS === 0
    const hasSameCount = records === before.records && unsureRecords === unsureRecordsOf(before)
    const isSame = wasQuiet && hasSameCount && sizeBytes === before.sizeBytes
    if (!isSame || oldestMs !== before.oldestMs) {
      this.writtenSince += written
      this.readSince += read
      this.figures = {
        records,
        unsureRecords,
        sizeBytes,
        oldestMs,
        writtenPerS: written / seconds,
        writtenBytesPerS: this.writtenBytes / seconds,
        readPerS: read / seconds,
        readBytesPerS: this.readBytes / seconds,
      }
    }
    this.records = this.sizeBytes = this.written = this.writtenBytes = this.read = this.readBytes = 0
    this.unsureRecords = 0
    this.oldestMs = -1
    return !isSame
  }
}

/** What a slot held at the last refresh. */
interface SeenSlot {
  partitionId: number
  row: Row | undefined
  highWatermark: number
  /** The high watermark without the gaps that were appended since the shard started. */
  position: number
  appendedBytes: number
}

export interface TopicFiguresOptions {
  /** Only a broker of a cluster needs it. */
  readonly brokerId?: number
  /** One for each shard. */
  readonly boards: readonly SharedArrayBuffer[]
  readonly reads: ReadCounters
  readonly image: () => MetadataImage
  readonly nowMs: () => number
  readonly rest: YieldIfDue
}

export class TopicFigures implements PartitionEnds {
  /** Increases when a refresh finds something new. */
  version = 0
  /** The time that the rates cover. */
  spanMs = 0
  /** The size of all copies on this broker, at the last refresh. */
  storedBytes = 0
  private readonly options: TopicFiguresOptions
  private readonly boards: readonly { readonly board: PartitionBoard; readonly seen: SeenSlot[] }[]
  private readonly rows = new Map<Uuid, Row[]>()
  private readonly byPartition = new Map<number, SeenSlot>()
  private refreshedMs: number
  private staleMs: number
  private imageVersion = -1
  private placementVersion: number | undefined
  private underWay: Promise<void> | undefined

  constructor(options: TopicFiguresOptions) {
    this.options = options
    this.boards = options.boards.map((memory) => ({ board: new PartitionBoard(memory), seen: [] }))
    this.refreshedMs = options.nowMs()
    this.staleMs = this.refreshedMs + freshForMs
  }

  /** Sums the copies on this broker, or only those that `counts` accepts. */
  of(topicId: Uuid, counts?: Counts): FiguresOfTopic {
    let sum = nothing
    for (const { share, figures } of this.rows.get(topicId) ?? []) {
      if (counts?.(share) !== false) sum = sum === nothing ? figures : addFigures(sum, figures)
    }
    return sum
  }

  /** Leaves out topics that add nothing. */
  all(counts: Counts): (FiguresOfTopic & { readonly topicId: Uuid })[] {
    const rows = Array.from(this.rows.keys(), (topicId) => ({ ...this.of(topicId, counts), topicId }))
    return rows.filter((row) => row.records + row.sizeBytes + row.writtenPerS + row.readPerS > 0)
  }

  highWatermarkOf(partitionId: number): number {
    return this.byPartition.get(partitionId)?.highWatermark ?? -1
  }

  /** Assumes that all partitions of a topic get equal traffic. */
  rateOf(partitionId: number): number {
    const topic = this.options.image().partitionById(partitionId)?.topic
    return topic === undefined ? 0 : this.of(topic.topicId).writtenPerS / topic.partitions.length
  }

  /** Resolves when the figures are fresh. They stay so for a second, or up to `maxFreshMs` after a slow refresh. */
  refresh(): Promise<void> {
    if (this.underWay !== undefined) return this.underWay
    if (this.options.nowMs() < this.staleMs) return Promise.resolve()
    this.underWay = this.run().finally(() => {
      this.underWay = undefined
    })
    return this.underWay
  }

  /** Topics that were written or read since the last call. */
  takeTraffic(): TopicTraffic[] {
    const found: TopicTraffic[] = []
    for (const [topicId, rows] of this.rows) {
      for (const row of rows) {
        const { share, writtenSince, readSince } = row
        if (writtenSince === 0 && readSince === 0) continue
        found.push({ topicId, share, writtenRecords: writtenSince, readRecords: readSince })
        row.writtenSince = row.readSince = 0
      }
    }
    return found
  }

  private async run(): Promise<void> {
    const { nowMs, rest } = this.options
    const startedMs = nowMs()
    const placementVersion = this.options.image().cluster?.placementVersion
    const mayHaveMoved = placementVersion !== this.placementVersion
    this.placementVersion = placementVersion
    for (const { board, seen } of this.boards) {
      for (let slot = 0; slot < board.slotCount; slot++) {
        const known = (seen[slot] ??= {
          partitionId: -1,
          row: undefined,
          highWatermark: 0,
          position: 0,
          appendedBytes: 0,
        })
        if (mayHaveMoved) known.row = this.rowOf(known.partitionId)
        this.add(board, slot, known)
        if (slot % stepsPerLook === stepsPerLook - 1) await rest()
      }
    }
    this.addReads()
    this.spanMs = startedMs - this.refreshedMs
    await this.publish(this.spanMs / 1000)
    this.refreshedMs = startedMs
    const costMs = nowMs() - startedMs
    this.staleMs = startedMs + Math.max(freshForMs, Math.min(maxFreshMs, freshForCosts * costMs))
  }

  private add(board: PartitionBoard, slot: number, seen: SeenSlot): void {
    const partitionId = board.partitionIdAt(slot)
    if (partitionId !== seen.partitionId) this.meet(board, slot, seen, partitionId)
    const { row } = seen
    if (row === undefined) return
    const highWatermark = board.highWatermarkAt(slot)
    const appendedBytes = board.appendedBytesAt(slot)
    const oldestMs = board.oldestMsAt(slot)
    const position = highWatermark - board.appendedGapsAt(slot)
    row.records += board.recordsAt(slot)
    if (board.isBoundAt(slot)) row.unsureRecords += board.recordsAt(slot)
    row.sizeBytes += board.sizeBytesAt(slot)
    if (oldestMs >= 0 && (row.oldestMs < 0 || oldestMs < row.oldestMs)) row.oldestMs = oldestMs
    row.written += Math.max(0, position - seen.position)
    row.writtenBytes += Math.max(0, appendedBytes - seen.appendedBytes)
    seen.highWatermark = highWatermark
    seen.position = position
    seen.appendedBytes = appendedBytes
  }

  /**
   * Handles a slot that holds a different partition. Records that it held when the broker started don't count as
   * written since the last refresh.
   */
  private meet(board: PartitionBoard, slot: number, seen: SeenSlot, partitionId: number): void {
    const appendedBytes = board.appendedBytesAt(slot)
    const isNew = appendedBytes >= board.sizeBytesAt(slot)
    if (this.byPartition.get(seen.partitionId) === seen) this.byPartition.delete(seen.partitionId)
    if (partitionId >= 0) this.byPartition.set(partitionId, seen)
    seen.partitionId = partitionId
    seen.row = this.rowOf(partitionId)
    seen.highWatermark = board.highWatermarkAt(slot)
    seen.position = seen.highWatermark - board.appendedGapsAt(slot) - (isNew ? board.recordsAt(slot) : 0)
    seen.appendedBytes = isNew ? 0 : appendedBytes
  }

  private rowOf(partitionId: number, ofShare?: number): Row | undefined {
    const place = this.options.image().partitionById(partitionId)
    if (place === undefined) return undefined
    const share = ofShare ?? this.shareOf(place.partition)
    let rows = this.rows.get(place.topic.topicId)
    if (rows === undefined) this.rows.set(place.topic.topicId, (rows = []))
    let row = rows.find((one) => one.share === share)
    if (row === undefined) rows.push((row = new Row(share)))
    return row
  }

  private shareOf({ setId, leader }: PartitionImage): number {
    const { brokerId, image } = this.options
    return setId ?? (image().cluster === undefined || leader === brokerId ? ownShare : arrivingShare)
  }

  private addReads(): void {
    for (const [partitionId, { records, bytes }] of this.options.reads.take()) {
      const row = this.rowOf(partitionId, ownShare)
      if (row === undefined) continue
      row.read += records
      row.readBytes += bytes
    }
  }

  private async publish(seconds: number): Promise<void> {
    const { image, rest } = this.options
    const { version } = image()
    const mayBeDeleted = version !== this.imageVersion
    this.imageVersion = version
    let hasChanged = false
    let untilLook = stepsPerLook
    let storedBytes = 0
    for (const [topicId, rows] of this.rows) {
      for (const row of rows) {
        storedBytes += row.sizeBytes
        if (row.publish(seconds)) hasChanged = true
      }
      if (mayBeDeleted && image().topicById(topicId) === undefined) this.rows.delete(topicId)
      if (--untilLook > 0) continue
      untilLook = stepsPerLook
      await rest()
    }
    this.storedBytes = storedBytes
    if (hasChanged) this.version++
  }
}
