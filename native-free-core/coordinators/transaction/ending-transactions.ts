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
  /** Some of its markers may have been written. */
  hasBegun: boolean
  waiters: { readonly untilMs: number; readonly wake: Waiter }[]
}

/** While it lasts, each transaction has all of its markers or none, once `onDrained` has been called. */
interface Hold {
  readonly id: number
  readonly untilMs: number
  /** The markers of these partitions don't count. */
  readonly exceptedIds: ReadonlySet<number>
  onDrained: ((isDrained: boolean) => void) | undefined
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
  private hold: Hold | undefined

  add(transaction: Transaction, steadyMs: number): void {
    this.endings.set(transaction, { sinceMs: steadyMs, dueMs: steadyMs, hasBegun: false, waiters: [] })
  }

  /** Exempts the present endings from holds. A coordinator that has just loaded can't know which of them have begun. */
  beginAll(): void {
    for (const ending of this.endings.values()) ending.hasBegun = true
  }

  /** Calls `onDrained` when the endings that have begun are over, or with false if they take too long. */
  beginHold(
    id: number,
    steadyMs: number,
    forMs: number,
    onDrained: (isDrained: boolean) => void,
    exceptedIds = new Set<number>(),
  ): void {
    this.endHold()
    // An ending that is stuck would make every hold last as long as it may.
    const isStuck = this.undrained(exceptedIds).some(({ sinceMs }) => sinceMs + forMs < steadyMs)
    if (isStuck) onDrained(false)
    else this.hold = { id, untilMs: steadyMs + forMs, exceptedIds, onDrained }
  }

  private undrained(exceptedIds: ReadonlySet<number>): EndingTransaction[] {
    const isExcepted = ({ partitionIds }: Transaction): boolean =>
      exceptedIds.size > 0 && [...partitionIds].every((partitionId) => exceptedIds.has(partitionId))
    return [...this.endings].flatMap(([transaction, ending]) =>
      ending.hasBegun && !isExcepted(transaction) ? ending : [],
    )
  }

  /** Returns whether that hold has lasted. */
  release(id: number): boolean {
    if (this.hold?.id !== id) return false
    const wasDrained = this.hold.onDrained === undefined
    this.endHold()
    return wasDrained
  }

  private endHold(): void {
    this.hold?.onDrained?.(false)
    this.hold = undefined
  }

  private reviewHold(steadyMs: number): void {
    const { hold } = this
    if (hold !== undefined && hold.untilMs <= steadyMs) return this.endHold()
    if (hold?.onDrained === undefined || this.undrained(hold.exceptedIds).length > 0) return
    hold.onDrained(true)
    hold.onDrained = undefined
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
    this.reviewHold(steadyMs)
    let [nextMs, partitionCount] = [this.hold?.untilMs ?? Number.POSITIVE_INFINITY, 0]
    for (const [transaction, ending] of this.endings) {
      while ((ending.waiters[0]?.untilMs ?? Number.POSITIVE_INFINITY) <= steadyMs) ending.waiters.shift()!.wake(false)
      const isDue = ending.dueMs <= steadyMs && (ending.hasBegun || this.hold === undefined)
      if (this.taker !== undefined && isDue && partitionCount < partitionsPerAnswer) {
        ending.hasBegun = true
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
