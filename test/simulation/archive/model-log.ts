/**
 * The agreed log of one partition, with real batches, and the history of all that it ever held.
 * Runs on: the process that simulates.
 */
import { anonymousGaps } from '#core/cluster/replica-set/gap-batches.js'
import { shownState } from '#core/frontend/streams/stream-offset.js'
import { assignBatch, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { encodeMarker, type Marker } from '#core/storage/transactions/marker.js'

export interface Entry {
  readonly offset: number
  readonly key: string
  /** Unique in a history. Null is a tombstone. */
  readonly value: string | null
  readonly timeMs: number
}

export interface Place {
  readonly log: ModelLog
  readonly offset: number
}

export interface Transfer {
  readonly id: number
  readonly group: string
  readonly parts: Place[]
  /** Whether it has sent the offset of its group. */
  hasOffset: boolean
}

export interface Batch {
  readonly base: number
  readonly end: number
  readonly bytes: Uint8Array
  readonly entries: readonly Entry[]
  readonly producerId?: number
  /** The marker that has ended its transaction. */
  ending?: { readonly offset: number; readonly isCommit: boolean }
}

const builder = new RecordBatchBuilder()
const textOf = (bytes: Uint8Array | null) => bytes && String.fromCharCode.apply(null, bytes)

export const generationOf = (topic): number => shownState({ generation: 0 }, topic).generation

export function batchOf(records, timeMs: number, options = {}): Uint8Array {
  builder.reset()
  for (const { key, value } of records) builder.append(key, value, timeMs)
  return builder.finish(options).slice()
}

export function entriesOf(batch: RecordBatchView): Entry[] {
  const entries: Entry[] = []
  if (batch.isControl || batch.recordCount === 0) return entries
  for (const reader = new RecordReader().over(batch); reader.next();) {
    entries.push({
      offset: reader.offset,
      key: textOf(reader.key)!,
      value: textOf(reader.value),
      timeMs: reader.timestamp,
    })
  }
  return entries
}

/** The records from `start` on that count for a reader of the log up to `end`. */
export function committedIn(batches: readonly Batch[], start = 0, end = Infinity): Entry[] {
  const counts = ({ producerId, ending }: Batch) =>
    producerId === undefined || (ending?.isCommit && ending.offset < end)
  return batches
    .flatMap((one) => (counts(one) ? one.entries : []))
    .filter(({ offset }) => offset >= start && offset < end)
}

export class ModelLog {
  readonly topicId: string
  readonly name: string
  readonly partition: number
  readonly partitionId: number
  batches: Batch[] = []
  history: Batch[] = []
  /** The histories that ended when the log lost agreed records. */
  readonly lostHistories: { readonly batches: Batch[]; readonly endedMs: number }[] = []
  start = 0
  end = 0
  durableEnd = 0
  cleanOffset = 0
  rewrites = 0
  /** Nobody has asked to delete the records from here on. */
  keptFrom = 0
  /** Where it ended when a restore or a promotion opened it. */
  openedEnd = 0
  /** The highest offset that `deleteRecords` has named in this log. */
  deletedTo = 0
  /** The generation that readers of its streams have seen. */
  generation = 0
  leader = -1
  leaderEpoch = 0
  /** A leader serves only once it has the metadata that its predecessors have announced. */
  imageVersion = 0
  private readonly endedSerials = new Map<number, number>()

  constructor({ topicId, name }, { partition, partitionId }) {
    this.topicId = topicId
    this.name = name
    this.partition = partition
    this.partitionId = partitionId
  }

  get label(): string {
    return `${this.name}-${this.partition}`
  }

  get servingEpoch(): number {
    return this.leaderEpoch
  }

  get stable(): number {
    return Math.max(this.start, this.openBatches()[0]?.base ?? this.end)
  }

  get sizeBytes(): number {
    return this.batches.reduce((sum, { bytes }) => sum + bytes.length, 0)
  }

  append(bytes: Uint8Array): Batch {
    const view = new RecordBatchView(bytes)
    assignBatch(view.view, 0, this.end, this.leaderEpoch)
    const ofProducer = view.isTransactional && !view.isControl && { producerId: view.producerId }
    const batch = { base: this.end, end: view.lastOffset + 1, bytes, entries: entriesOf(view), ...ofProducer }
    this.batches.push(batch)
    this.history.push(batch)
    this.end = batch.end
    return batch
  }

  endOfEpoch(epoch: number): number {
    return this.batches.find(({ bytes }) => new RecordBatchView(bytes).partitionLeaderEpoch > epoch)?.base ?? Infinity
  }

  hasEnded({ producerId, serial }): boolean {
    return serial <= (this.endedSerials.get(producerId) ?? -1)
  }

  /** A log that takes no writes gets only the markers that end something. */
  mark(marker: Marker, timeMs: number, isClosed: boolean): void {
    if (this.hasEnded(marker)) return
    this.endedSerials.set(marker.producerId, marker.serial)
    const open = this.openBatches().filter(({ producerId }) => producerId === marker.producerId)
    if (isClosed && open.length === 0) return
    const { base: offset } = this.append(encodeMarker(marker, timeMs))
    for (const batch of open) batch.ending = { offset, isCommit: marker.isCommit }
  }

  read(offset: number, view: 'committed' | 'raw', maxBatches: number): Uint8Array {
    const end = view === 'raw' ? this.end : this.stable
    const batches = this.batches.filter((batch) => batch.end > offset && batch.base < end).slice(0, maxBatches)
    const isHidden = (batch: Batch) => view === 'committed' && batch.ending?.isCommit === false
    return Buffer.concat(batches.flatMap((one) => (isHidden(one) ? [...anonymousGaps(one.base, one.end)] : one.bytes)))
  }

  trim(offset: number): void {
    this.start = Math.max(this.start, Math.min(offset, this.end))
    this.durableEnd = Math.max(this.durableEnd, this.start)
    this.batches = this.batches.filter(({ end }) => end > this.start)
  }

  /** Drops old values, and the tombstones that an earlier pass has seen. The last batch stays, like an open segment. */
  compact(limit: number): void {
    const taken = this.batches.slice(0, -1).filter(({ end }) => end <= limit)
    const newest = new Map(taken.flatMap(({ entries }) => entries.map((entry) => [entry.key, entry])))
    const isLive = (one: Entry) => newest.get(one.key) === one && (one.value !== null || one.offset >= this.cleanOffset)
    const dropped = new Set(taken.filter(({ entries }) => !entries.some(isLive)))
    this.batches = this.batches.filter((batch) => !dropped.has(batch))
    this.cleanOffset = Math.max(this.cleanOffset, taken.at(-1)?.end ?? 0)
    if (dropped.size > 0) this.rewrites++
  }

  /** Takes back the batches from `offset` on. */
  truncate(offset: number): void {
    this.batches = this.batches.filter(({ base }) => base < offset)
    this.history = this.history.filter(({ base }) => base < offset)
    this.end = offset
    this.durableEnd = Math.min(this.durableEnd, offset)
    this.leaderEpoch++
  }

  private openBatches(): Batch[] {
    return this.history.filter(({ producerId, ending }) => producerId !== undefined && ending === undefined)
  }
}
