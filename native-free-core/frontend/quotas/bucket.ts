/**
 * A token bucket that saves up one second of its rate. Work pays after it has passed, so a piece of any size passes,
 * and those that follow wait in order until the debt is paid.
 * Runs on: front-end threads. Touches: a timer, while somebody waits.
 */
import type { EventLoop } from '../event-loop.js'
import { quotaLimits } from './quota-limits.js'
import type { RateKey } from './quota-rules.js'

export interface BucketWaiter {
  /** Its turn has come. */
  pass(): void
  /** The quotas have changed, so it must ask again. */
  resume(): void
}

export interface BucketHost {
  readonly loop: Pick<EventLoop, 'nowMs' | 'after'>
  /** Applies changes of the quotas. */
  refresh(): void
}

/** A long wait is cut into pieces, so that a raised quota takes effect at once. */
const maxSleepMs = 100

export class Bucket {
  readonly key: RateKey
  readonly rowKey: string
  /** The row's value. */
  value: number
  /** The size of the latest pieces, for a client that has no history of its own. */
  usualAmount = 0
  /** What the broker's other front ends haven't been debited yet. */
  unreported = 0
  private readonly host: BucketHost
  private readonly waiters = new Set<BucketWaiter>()
  private balance: number
  /** What each other front end has spent. Each takes at most an equal part of the refill, so that none is starved. */
  private readonly otherDebts = new Map<number, number>()
  private refilledMs: number
  private isSleeping = false

  constructor(host: BucketHost, key: RateKey, rowKey: string, value: number) {
    this.host = host
    this.key = key
    this.rowKey = rowKey
    this.value = value
    this.balance = 1000 * this.perMs
    this.refilledMs = host.loop.nowMs()
  }

  /** Bytes, partitions or milliseconds of work. */
  get perMs(): number {
    return this.value / (this.key === 'request_percentage' ? 100 : 1000)
  }

  get isOpen(): boolean {
    return this.waiters.size === 0 && this.debtMs() === 0
  }

  /** Whether a new bucket would behave the same. */
  get isIdle(): boolean {
    this.refill()
    return this.waiters.size === 0 && this.balance >= 1000 * this.perMs
  }

  debtMs(): number {
    if (this.balance < 0) this.refill()
    const debt = Math.max(0, -this.balance)
    if (debt === 0) return 0
    return [...this.otherDebts.values()].reduce((sum, other) => sum + Math.min(debt, other), debt) / this.perMs
  }

  /** A negative amount is a refund. */
  spend(amount: number): void {
    this.unreported += amount
    this.refill()
    this.balance -= amount
    if (this.key === 'request_percentage') this.balance = Math.max(this.balance, -quotaLimits.timeDebtMs * this.perMs)
  }

  /** Like `spend`, for work on another front end. */
  debit(amount: number, from: number): void {
    this.refill()
    const maxDebt = this.key === 'request_percentage' ? quotaLimits.timeDebtMs * this.perMs : Number.POSITIVE_INFINITY
    this.otherDebts.set(from, Math.min(maxDebt, (this.otherDebts.get(from) ?? 0) + amount))
  }

  add(waiter: BucketWaiter): void {
    this.waiters.add(waiter)
    this.sleep()
  }

  delete(waiter: BucketWaiter): void {
    this.waiters.delete(waiter)
  }

  resumeAll(): void {
    const waiters = [...this.waiters]
    this.waiters.clear()
    for (const waiter of waiters) waiter.resume()
  }

  private refill(): void {
    const nowMs = this.host.loop.nowMs()
    let gain = (nowMs - this.refilledMs) * this.perMs
    if (this.otherDebts.size > 0) gain = this.repayOthers(gain)
    this.balance = Math.min(1000 * this.perMs, this.balance + gain)
    this.refilledMs = nowMs
  }

  /** Returns what is left of the gain, which is negative if savings were used. The smallest debts go first. */
  private repayOthers(gain: number): number {
    let left = gain
    const debts = [...this.otherDebts].sort(([, one], [, other]) => one - other)
    for (const [index, [from, debt]] of debts.entries()) {
      const otherCount = debts.length - index
      const repaid = Math.min(debt, Math.max(left / (otherCount + 1), (this.balance + left) / otherCount))
      left -= repaid
      if (repaid === debt) this.otherDebts.delete(from)
      else this.otherDebts.set(from, debt - repaid)
    }
    return left
  }

  private sleep(): void {
    if (this.isSleeping || this.waiters.size === 0) return
    this.isSleeping = true
    this.host.loop.after(Math.min(maxSleepMs, Math.ceil(this.debtMs())), () => this.wake())
  }

  private wake(): void {
    this.host.refresh()
    // Those that line up again meanwhile wait for the next timer.
    let leftCount = this.waiters.size
    for (const waiter of this.waiters) {
      if (leftCount-- === 0 || this.debtMs() > 0) break
      this.waiters.delete(waiter)
      waiter.pass()
    }
    this.isSleeping = false
    this.sleep()
  }
}
