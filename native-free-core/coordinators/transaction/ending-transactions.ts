/**
 * Tracks decided transactions until all their markers are written. Hands out the pending markers, repeatedly if
 * necessary, and holds the requests that wait for the end.
 * Runs on: shard workers. Touches: itself.
 */
import type { PendingMarkers } from './messages.js'
import type { Transaction } from './transaction.js'

/** `isOver` is false if the wait timed out. */
export type Waiter = (isOver: boolean) => void

interface EndingTransaction {
  readonly sinceMs: number
  /** When its pending markers are due to be handed out. */
  dueMs: number
  waiters: { readonly untilMs: number; readonly wake: Waiter }[]
}

/** Well below the time after which a broker gives up on a forwarded request. */
const patienceMs = 1000
const maxWaiters = 16
const retryMs = 100
/** Markers that get no report within this time are handed out again. */
const lostAfterMs = 30_000
const partitionsPerAnswer = 4096

export class EndingTransactions {
  private readonly endings = new Map<Transaction, EndingTransaction>()
  private taker: ((dueMarkers: PendingMarkers[]) => void) | undefined

  add(transaction: Transaction, steadyMs: number): void {
    this.endings.set(transaction, { sinceMs: steadyMs, dueMs: steadyMs, waiters: [] })
  }

  /** Calls `wake` when the transaction is over, or after a second. */
  wait(transaction: Transaction, steadyMs: number, wake: Waiter): void {
    const waiters = this.endings.get(transaction)?.waiters
    if (waiters === undefined) wake(true)
    else if (waiters.length === maxWaiters) wake(false)
    else waiters.push({ untilMs: steadyMs + patienceMs, wake })
  }

  /** Called when some or all of the transaction's markers were written. */
  reported(transaction: Transaction, steadyMs: number): void {
    const ending = this.endings.get(transaction)!
    // Back off, so that many failing transactions don't crowd out new ones.
    ending.dueMs = steadyMs + Math.max(retryMs, Math.min(lostAfterMs, (steadyMs - ending.sinceMs) / 8))
    if (transaction.isEnding) return
    this.endings.delete(transaction)
    for (const { wake } of ending.waiters) wake(true)
  }

  /** `taker` gets the next due markers. A taker that was already waiting gets an empty list. */
  takeLater(taker: (dueMarkers: PendingMarkers[]) => void): void {
    this.taker?.([])
    this.taker = taker
  }

  /** Does what is due, and returns the time of the next deadline. */
  review(steadyMs: number): number {
    const dueMarkers: PendingMarkers[] = []
    let [nextMs, partitionCount] = [Number.POSITIVE_INFINITY, 0]
    for (const [transaction, ending] of this.endings) {
      while ((ending.waiters[0]?.untilMs ?? Number.POSITIVE_INFINITY) <= steadyMs) ending.waiters.shift()!.wake(false)
      if (this.taker !== undefined && ending.dueMs <= steadyMs && partitionCount < partitionsPerAnswer) {
        dueMarkers.push(transaction.pendingMarkers)
        partitionCount += transaction.partitionIds.size + 16 + transaction.id.length / 16
        ending.dueMs = steadyMs + lostAfterMs
      }
      // A transaction that is already due waits for the next taker.
      nextMs = Math.min(nextMs, ending.dueMs > steadyMs ? ending.dueMs : nextMs, ending.waiters[0]?.untilMs ?? nextMs)
    }
    if (dueMarkers.length > 0) {
      this.taker!(dueMarkers)
      this.taker = undefined
    }
    return nextMs
  }
}
