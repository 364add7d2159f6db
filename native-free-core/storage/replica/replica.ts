/**
 * One copy of a partition as a state machine: what is agreed, and what its leader has accepted beyond that.
 * Runs on: shard worker. Touches: nothing. It knows no bytes, no disk and no clock.
 *
 *   log start        last stable offset              high watermark                  log end
 *      |  agreed, decided   |  agreed, in or behind an open transaction  |  ahead: may be taken back  |
 *
 * | this copy is  | it is called with                                                       |
 * |---------------|-------------------------------------------------------------------------|
 * | the only one  | `append`, then `agreeWithItself` when the journal write has returned    |
 * | the leader    | `lead`, `append`, then `agree` for each batch; `takeBack` when it stops |
 * | a follower    | `agree` alone                                                           |
 */
import { assert } from '#core/base/errors/assert.js'
import { appendVerdict, ProducerState, type ProducerVerdict } from '../log/producer-state.js'
import { type AbortedTransaction, countAbortedBelow } from '../transactions/aborted.js'
import type { Marker } from '../transactions/marker.js'

/** What a replica needs to know of a batch. */
export interface BatchSummary {
  /** The number of offsets that the batch takes. */
  readonly recordCount: number
  /** -1 if the batch has no producer id. */
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly maxTimestamp: number
  readonly isTransactional?: boolean
  /** A producer that the partition doesn't know needn't start with sequence 0. */
  readonly mayHaveAnySequence?: boolean
  /** Set if the batch ends a transaction. */
  readonly marker?: Marker | undefined
}

export interface ReplicaStart {
  readonly logStartOffset: number
  readonly endOffset: number
  readonly leaderEpoch: number
  readonly producers: ProducerState
}

export class Replica {
  logStartOffset: number
  /** The log start once everything that is ahead is agreed. */
  nextLogStartOffset: number
  /** Where a tiered partition begins for clients. -1 for any other. */
  archiveStart = -1
  highWatermark: number
  /** Where the oldest open transaction begins, or the high watermark. */
  lastStableOffset: number
  logEndOffset: number
  leaderEpoch: number
  /** The producers as of the high watermark. A sole copy never rolls back, so it tracks them as of the log end. */
  readonly producers: ProducerState
  /** While it leads other copies: the producers with batches that are not agreed, as of the log end. */
  private ahead: ProducerState | undefined
  /** The aborted transactions whose markers aren't in a segment yet, in marker order. The log has the others. */
  readonly recentlyAborted: AbortedTransaction[] = []
  /** The markers that it has got since it was opened, and the offset of the last one. */
  markerCount = 0
  lastMarkerOffset = -1

  constructor({ logStartOffset, endOffset, leaderEpoch, producers }: ReplicaStart) {
    this.logStartOffset = this.nextLogStartOffset = logStartOffset
    this.highWatermark = this.lastStableOffset = this.logEndOffset = endOffset
    this.leaderEpoch = leaderEpoch
    this.producers = producers
    producers.trimTransactions(logStartOffset)
    this.findStableOffset()
  }

  /** Where the log begins for clients. Offsets below `logStartOffset` are in the archive. */
  get visibleStart(): number {
    return this.archiveStart < 0 ? this.logStartOffset : Math.min(this.archiveStart, this.highWatermark)
  }

  /** Follows the metadata. */
  setArchiveStart(offset: number): void {
    this.archiveStart = offset
  }

  /** Returns the state that holds the producer's entry as of the log end. */
  newestStateOf(producerId: number): ProducerState {
    return this.ahead?.has(producerId) === true ? this.ahead : this.producers
  }

  /** Whether a client's batch is new, a repeated one, or out of order. Changes nothing. */
  check({ producerId, producerEpoch, baseSequence, recordCount, mayHaveAnySequence }: BatchSummary): ProducerVerdict {
    const producers = this.newestStateOf(producerId)
    if (mayHaveAnySequence === true && !producers.has(producerId)) return appendVerdict
    return producers.check(producerId, producerEpoch, baseSequence, recordCount)
  }

  /** Assigns the offsets at the log end to the batch. */
  append(batch: BatchSummary): void {
    const { ahead, producers } = this
    if (ahead !== undefined && !ahead.has(batch.producerId)) ahead.copyProducer(batch.producerId, producers)
    this.remember(ahead ?? producers, batch, this.logEndOffset)
    this.logEndOffset += batch.recordCount
  }

  /** Readers see the new start only when it is agreed: until then a restart may bring the records back. */
  moveLogStart(offset: number): void {
    this.nextLogStartOffset = offset
  }

  /** Call this when a sole copy has written everything. Returns true if the log start moved. */
  agreeWithItself(): boolean {
    this.highWatermark = this.logEndOffset
    this.findStableOffset()
    return this.agreeLogStart(this.nextLogStartOffset)
  }

  /** Call this when the partition has moved. Its epochs continue from `leaderEpoch`. */
  restartEpochs(leaderEpoch: number): void {
    this.leaderEpoch = leaderEpoch
  }

  /** Makes this copy the leader. Appends from here on can be taken back. */
  lead(leaderEpoch: number): void {
    assert(this.ahead === undefined, 'a replica leads twice')
    assert(leaderEpoch >= this.leaderEpoch, 'a leader epoch falls')
    this.leaderEpoch = leaderEpoch
    this.ahead = new ProducerState()
  }

  /** Call this when a majority has written the batch. Returns false if this copy already has it. */
  agree(batch: BatchSummary, baseOffset: number): boolean {
    const endOffset = baseOffset + batch.recordCount
    if (endOffset <= this.highWatermark) return false
    assert(baseOffset === this.highWatermark, 'an agreed batch does not follow the last one')
    this.remember(this.producers, batch, baseOffset)
    this.ahead?.deleteIfBelow(batch.producerId, endOffset)
    this.highWatermark = endOffset
    this.findStableOffset()
    this.logEndOffset = Math.max(this.logEndOffset, endOffset)
    return true
  }

  /** Returns true if the log start moved. It only ever moves up. */
  agreeLogStart(offset: number): boolean {
    if (offset <= this.logStartOffset) return false
    assert(offset <= this.highWatermark, 'a log start passes the high watermark')
    this.logStartOffset = offset
    this.nextLogStartOffset = Math.max(this.nextLogStartOffset, offset)
    this.producers.trimTransactions(offset)
    this.findStableOffset()
    return true
  }

  /** Stops leading and rolls back to what is agreed. The next leader may still agree on what was ahead. */
  takeBack(): void {
    assert(this.ahead !== undefined, 'a replica that does not lead takes something back')
    this.logEndOffset = this.highWatermark
    this.nextLogStartOffset = this.logStartOffset
    this.ahead = undefined
  }

  /** Call this when the segments hold everything below `endOffset`. */
  settled(endOffset: number): void {
    const { recentlyAborted } = this
    if (recentlyAborted.length > 0) recentlyAborted.splice(0, countAbortedBelow(recentlyAborted, endOffset))
  }

  private findStableOffset(): void {
    this.lastStableOffset = Math.max(this.logStartOffset, Math.min(this.producers.firstOpenOffset, this.highWatermark))
  }

  private remember(producers: ProducerState, batch: BatchSummary, baseOffset: number): void {
    const { producerId, producerEpoch, baseSequence, recordCount, maxTimestamp, marker } = batch
    if (marker === undefined) {
      producers.append(producerId, producerEpoch, baseSequence, recordCount, baseOffset, maxTimestamp)
      if (batch.isTransactional === true) producers.joinTransaction(producerId, baseOffset)
      return
    }
    const aborted = producers.endTransaction(marker, baseOffset)
    if (producers !== this.producers) return
    if (aborted !== undefined) this.recentlyAborted.push(aborted)
    this.markerCount++
    this.lastMarkerOffset = baseOffset
  }
}
