/**
 * Decides conditional writes: has a key had a record, agreed or not, since a given offset? The key index covers
 * everything before that offset. When in doubt the answer is yes, and the keys worker asks again with a later offset.
 * Runs on: shard worker. Touches: the request ring's bytes (reads).
 *
 * Only partitions that get conditional writes are watched. A shard doesn't decompress batches, so a compressed one
 * counts as a write to every key. A steady flow of those would starve a conditional write, which may therefore hold
 * them back briefly.
 */
import { murmur2 } from '#core/storage/log/murmur2.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { IncomingBatch } from './incoming-batch.js'
import type { Partition } from './partition.js'

type Watched = Pick<Partition, 'logEndOffset' | 'servingEpoch'>
type Batch = Pick<IncomingBatch, 'bytes' | 'at'>

interface Watch {
  readonly epoch: number
  /** The offset after a key's last record, indexed by the key's hash. */
  readonly ends: Float64Array
  /** `ends` covers every record from `startOffset` up to, but not including, `endOffset`. */
  startOffset: number
  endOffset: number
  askedOffset: number
}

const slotCount = 2048
const maxWatches = 256
/** A watch ends after this many records without a conditional write. */
const idleRecords = 100_000
const longestHoldMs = 200
/** After a hold, no new one starts for this multiple of its duration. */
const restFactor = 3

export class WriteConditions {
  /** The steady time at which the hold ends, or infinity if there is no hold. */
  holdEndMs = Number.POSITIVE_INFINITY
  private held: Watched | undefined
  private holdStartMs = 0
  private nextHoldMs = Number.NEGATIVE_INFINITY
  private readonly watches = new Map<Watched, Watch>()
  private readonly view = new RecordBatchView()
  private readonly records = new RecordReader()

  /** The batch must be valid, uncompressed, and hold a single record. */
  mayHaveChanged(partition: Watched, { bytes, at }: Batch, sinceOffset: number): boolean {
    const watch = this.watchOf(partition, partition.logEndOffset) ?? this.startWatch(partition)
    watch.askedOffset = watch.endOffset
    this.records.over(this.view.over(bytes, at)).next()
    return sinceOffset < watch.startOffset || sinceOffset > watch.endOffset || watch.ends[this.slot()]! > sinceOffset
  }

  /** `baseOffset` is the log end offset before the append was attempted. */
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

  /** Like `appended`, for a marker, which changes no key. */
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

  /** Makes the partition's producers wait, unless producers on this shard were held very recently. */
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

  /** Discards a watch that has missed records, or is from another leader epoch. */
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

  /** Uses the high bits, because the keys of one partition share the low bits of their hash. */
  private slot(): number {
    const { bytes, keyStart, keyEnd } = this.records
    return (murmur2(bytes, keyStart, keyEnd) >>> 16) % slotCount
  }
}
