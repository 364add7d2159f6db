/**
 * Decides conditional writes: has a key had a record since some offset, agreed or not? The key index answers for
 * everything before that. When in doubt this says yes, and the keys worker asks again with a later offset.
 * Runs on: shard worker. Touches: the request ring's bytes (reads).
 *
 * Only partitions that get conditional writes are watched. A shard doesn't unpack batches, so a compressed one counts
 * as a write to every key. A steady flow of those would starve the conditional write; it may then hold them briefly.
 */
import { murmur2 } from '#core/storage/log/murmur2.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { IncomingBatch } from './incoming-batch.js'
import type { Partition } from './partition.js'

type Watched = Pick<Partition, 'logEndOffset' | 'servingEpoch'>
type Batch = Pick<IncomingBatch, 'bytes' | 'at'>

interface Watch {
  readonly epoch: number
  /** By the hash of a key: the offset after its last record. */
  readonly ends: Float64Array
  /** `ends` knows every record from `startOffset` to before `endOffset`. */
  startOffset: number
  endOffset: number
  askedOffset: number
}

const slotCount = 2048
const maxWatches = 256
/** A watch ends after so many records without a conditional write. */
const idleRecords = 100_000
const longestHoldMs = 200
/** After a hold, there is none for so many times as long. */
const restFactor = 3

export class WriteConditions {
  /** The steady time at which the hold ends; infinity: there is none. */
  holdEndMs = Number.POSITIVE_INFINITY
  private held: Watched | undefined
  private holdStartMs = 0
  private nextHoldMs = Number.NEGATIVE_INFINITY
  private readonly watches = new Map<Watched, Watch>()
  private readonly view = new RecordBatchView()
  private readonly records = new RecordReader()

  /** The batch is a valid, uncompressed one with a single record. */
  mayHaveChanged(partition: Watched, { bytes, at }: Batch, sinceOffset: number): boolean {
    const watch = this.watchOf(partition, partition.logEndOffset) ?? this.startWatch(partition)
    watch.askedOffset = watch.endOffset
    this.records.over(this.view.over(bytes, at)).next()
    return sinceOffset < watch.startOffset || sinceOffset > watch.endOffset || watch.ends[this.slot()]! > sinceOffset
  }

  /** `baseOffset`: the log's end before the batch was offered to it. */
  appended(partition: Watched, { bytes, at }: Batch, baseOffset: number): void {
    const watch = this.watches.size === 0 ? undefined : this.watchOf(partition, baseOffset)
    const endOffset = partition.logEndOffset
    if (watch === undefined || endOffset === baseOffset) return
    watch.endOffset = endOffset
    if (baseOffset - watch.askedOffset > idleRecords) this.watches.delete(partition)
    else if (this.view.over(bytes, at).codec !== 0) watch.startOffset = endOffset
    else {
      const records = this.records.over(this.view)
      while (records.next()) if (records.keyStart >= 0) watch.ends[this.slot()] = endOffset
    }
  }

  /** The same for a marker, which changes no key. */
  appendedMarker(partition: Watched, baseOffset: number): void {
    const watch = this.watchOf(partition, baseOffset)
    if (watch !== undefined) watch.endOffset = partition.logEndOffset
  }

  get isHolding(): boolean {
    return this.held !== undefined
  }

  holds(partition: Watched): boolean {
    return this.held === partition
  }

  /** Makes the partition's producers wait, unless producers on this shard have waited just now. */
  hold(partition: Watched, durationMs: number, nowMs: number): void {
    if (durationMs === 0 || this.isHolding || nowMs < this.nextHoldMs) return
    this.held = partition
    this.holdStartMs = nowMs
    this.holdEndMs = nowMs + Math.min(durationMs, longestHoldMs)
  }

  release(nowMs: number): void {
    this.held = undefined
    this.holdEndMs = Number.POSITIVE_INFINITY
    this.nextHoldMs = nowMs + restFactor * Math.min(nowMs - this.holdStartMs, longestHoldMs)
  }

  /** A watch that has missed records, or is from another leadership, is void. */
  private watchOf(partition: Watched, endOffset: number): Watch | undefined {
    const watch = this.watches.get(partition)
    if (watch === undefined || (watch.epoch === partition.servingEpoch && watch.endOffset === endOffset)) return watch
    this.watches.delete(partition)
    return undefined
  }

  private startWatch(partition: Watched): Watch {
    const { servingEpoch: epoch, logEndOffset: endOffset } = partition
    const watch = { epoch, ends: new Float64Array(slotCount), startOffset: endOffset, endOffset, askedOffset: 0 }
    if (this.watches.size === maxWatches) this.watches.delete(this.watches.keys().next().value!)
    this.watches.set(partition, watch)
    return watch
  }

  /** The keys of one partition share the low bits of their hash. */
  private slot(): number {
    const { bytes, keyStart, keyEnd } = this.records
    return (murmur2(bytes, keyStart, keyEnd) >>> 16) % slotCount
  }
}
