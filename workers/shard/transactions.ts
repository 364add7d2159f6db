/**
 * A partition's side of transactions: which batches may join one, and what operators see and do.
 * Runs on: shard worker. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import type { ProducerFacts } from '#core/storage/log/producer-state.js'
import type { Replica } from '#core/storage/replica/replica.js'
import { type Marker, nextSerial } from '#core/storage/transactions/marker.js'
import type { IncomingBatch } from './incoming-batch.js'

/** Checks a client's new batch that has a producer id. Returns 0, or an error code. */
export function refusalOfTransaction(replica: Replica, batch: IncomingBatch): number {
  const { producerId, producerEpoch, serial } = batch
  const newest = replica.newestStateOf(producerId)
  if (!newest.fitsTransactions(producerId, producerEpoch, serial)) return errorTable.INVALID_TXN_STATE.code
  if (serial < 0 || newest.isInTransaction(producerId)) return 0
  const { openCount, abortedWhileOpen } = replica.producers
  const isFull = openCount + abortedWhileOpen >= fixedLimits.transactionsPerPartition
  return isFull ? errorTable.CONCURRENT_TRANSACTIONS.code : 0
}

/** Returns the marker for an operator's abort, or undefined if no such transaction is open. */
export function abortMarkerFor(replica: Replica, producerId: number, firstOffset: number): Marker | undefined {
  const producer = replica.newestStateOf(producerId).factsOf(producerId)
  if (producer?.transactionFirstOffset !== firstOffset) return undefined
  // Use the lowest serial that the transaction can have, so that the producer's later transactions aren't treated as
  // ended.
  return { producerId, epoch: producer.epoch, serial: nextSerial(producer.endedSerial), isCommit: false }
}

/** Lists the producers that are in a transaction first, starting with the oldest. */
export function producersOf({ producers }: Replica, maxProducers: number): ProducerFacts[] {
  const ids = new Set([...producers.openIds.slice(0, maxProducers), ...producers.ids.slice(-maxProducers).reverse()])
  return [...ids].slice(0, maxProducers).map((id) => producers.factsOf(id)!)
}

/** Measures how long readers have been waiting, by sampling all partitions periodically. */
export class TransactionWaits {
  private stuck = new Map<Replica, { readonly offset: number; readonly sinceMs: number }>()

  /** True if a transaction was open at the last sample. */
  get isWaiting(): boolean {
    return this.stuck.size > 0
  }

  /** Returns the longest wait. */
  look(partitions: Iterable<{ readonly replica: Replica }>, steadyMs: number): number {
    const before = this.stuck
    let longestMs = 0
    this.stuck = new Map()
    for (const { replica } of partitions) {
      const { lastStableOffset: offset, highWatermark } = replica
      if (offset === highWatermark) continue
      const earlier = before.get(replica)
      const sinceMs = earlier?.offset === offset ? earlier.sinceMs : steadyMs
      this.stuck.set(replica, { offset, sinceMs })
      longestMs = Math.max(longestMs, steadyMs - sinceMs)
    }
    return longestMs
  }
}
