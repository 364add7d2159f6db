/**
 * Checks the bank's ledger entry by entry: each order is booked once, with both halves from the same attempt.
 * Runs on: the process of a chaos run.
 */
import type { Entry } from './bank-rules.js'

export class Audit {
  /** By order: the half that waits for the other. */
  readonly halves = new Map<number, Entry>()
  /** By order: the attempt that booked it. */
  readonly booked = new Map<number, string>()

  add(entry: Entry): void {
    const { order, attempt, amount } = entry
    if (attempt === 'aborted') throw new Error('an aborted record was read')
    if (this.booked.has(order)) throw new Error(`order ${order} is booked twice`)
    const other = this.halves.get(order)
    if (other === undefined) return void this.halves.set(order, entry)
    if (other.attempt !== attempt || other.amount + amount !== 0) throw new Error(`order ${order} has changed the sum`)
    this.halves.delete(order)
    this.booked.set(order, attempt)
  }
}
