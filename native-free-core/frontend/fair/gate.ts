/**
 * Guards one scarce thing. When it is in demand, the account that has had the least of it goes next.
 * Runs on: front-end threads, filter and keys workers. Touches: the accounts' meters.
 *
 * This is start-time fair queueing. The gate calls nobody: its owner asks `tryPass`, otherwise calls `wait`, and calls
 * `take` after each `done`. Costs are in any one unit, such as milliseconds or bytes.
 */
import { assert } from '#core/base/errors/assert.js'
import type { Account, GateName } from './account.js'
import { LineHeap } from './line-heap.js'
import { Line, type Waiting } from './line.js'

export interface GateOptions {
  readonly name: GateName
  /** The cost that may be under way behind the gate. Larger work passes alone. */
  readonly window: number
  /** How much an idle account can save up. The default is the window, or 0 if that is infinite. */
  readonly credit?: number
  /** Read only while work waits. */
  readonly nowMs: () => number
}

export class Gate<Item> {
  /** The owner may change it at any time. */
  window: number
  /** The estimates of the work that has passed and isn't done. */
  underWay = 0
  waitingCount = 0
  waitingBytes = 0
  private readonly options: GateOptions
  private readonly credit: number
  private readonly lines = new WeakMap<Account, Line<Item>>()
  private readonly heap = new LineHeap<Item>()
  private lastLine: Line<Item> | undefined
  /** Roughly what a busy account has had by now. Newcomers start from here, less the credit. */
  private level = 0

  constructor(options: GateOptions) {
    this.options = options
    this.window = options.window
    this.credit = options.credit ?? (Number.isFinite(options.window) ? options.window : 0)
  }

  /** Whether the account has no waiting work, and has had less than every account that does. */
  isNext(account: Account): boolean {
    const { top } = this.heap
    if (top === undefined) return true
    const line = this.lineOf(account)
    return line.count === 0 && line.used < top.used
  }

  /** Whether the account has lately used clearly less than its share. */
  hasCredit(account: Account): boolean {
    return this.lineOf(account).used < this.level - this.credit / 2
  }

  /** Lets the work pass if the account is next and the window has room. Only an account's first use allocates. */
  tryPass(account: Account, estimate: number): boolean {
    if (!this.hasRoom(estimate) || !this.isNext(account)) return false
    this.pass(this.lineOf(account), estimate)
    return true
  }

  /** Work in one lane keeps its order, and the lanes of one payer take turns. `sizeBytes` is the memory it holds. */
  wait(account: Account, item: Item, estimate: number, sizeBytes = 0, lane: unknown = account.holder): void {
    this.push(this.lineOf(account), lane, { item, cost: estimate, sizeBytes, isFirst: false, next: undefined })
  }

  /** Puts work that has passed, and was interrupted, at the front of its account's own lane. */
  waitAgain(account: Account, item: Item): void {
    this.push(this.lineOf(account), account.holder, { item, cost: 0, sizeBytes: 0, isFirst: true, next: undefined })
  }

  private push(line: Line<Item>, lane: unknown, waiting: Waiting<Item>): void {
    line.push(lane, waiting)
    this.waitingCount++
    this.waitingBytes += waiting.sizeBytes
    if (line.count > 1) return
    line.meteredMs = this.options.nowMs()
    this.heap.update(line)
  }

  /** Returns what `take` would, and leaves it waiting. */
  peek(): Item | undefined {
    const first = this.heap.top?.first
    return first !== undefined && this.hasRoom(first.cost) ? first.item : undefined
  }

  /** Lets the next work pass. Returns undefined if nothing waits, or the window has no room for it. */
  take(): Item | undefined {
    const line = this.heap.top
    // Work whose line is missing from the heap would wait for ever.
    assert((line === undefined) === (this.waitingCount === 0), 'the heap is empty exactly when no work waits')
    if (line === undefined || !this.hasRoom(line.first!.cost)) return undefined
    const { item, cost, sizeBytes } = line.shift()
    this.waitingCount--
    this.waitingBytes -= sizeBytes
    this.meter(line)
    this.pass(line, cost)
    return item
  }

  /** Frees the window of work that has passed, and corrects its account if the real cost was different. */
  done(account: Account, estimate: number, cost = estimate): void {
    this.release(estimate)
    if (cost !== estimate) this.charge(account, cost - estimate)
  }

  release(estimate: number): void {
    // Sums of fractions leave a remainder, which would keep large work waiting for ever.
    this.underWay = this.underWay - estimate < 1e-6 ? 0 : this.underWay - estimate
  }

  /** Adds to what the account has had, or refunds it. A debt stays until the others have had as much. */
  charge(account: Account, cost: number): void {
    this.add(this.lineOf(account), cost)
  }

  waitingCountOf(account: Account): number {
    return this.lines.get(account.payer)?.count ?? 0
  }

  waitingBytesOf(account: Account): number {
    return this.lines.get(account.payer)?.sizeBytes ?? 0
  }

  /** Deletes and returns the waiting work that matches, of one payer or of all. It looks at every item. */
  delete(matches: (item: Item) => boolean, account?: Account): Item[] {
    const lines = account === undefined ? [...this.heap.lines] : [this.lineOf(account)]
    return lines.flatMap((line) => {
      const { sizeBytes } = line
      const deleted = line.delete(matches)
      if (deleted.length === 0) return deleted
      this.waitingCount -= deleted.length
      this.waitingBytes -= sizeBytes - line.sizeBytes
      this.meter(line)
      this.heap.update(line)
      return deleted
    })
  }

  private hasRoom(cost: number): boolean {
    return this.underWay === 0 || this.underWay + cost <= this.window
  }

  private pass(line: Line<Item>, estimate: number): void {
    this.underWay += estimate
    if (line.used > this.level) this.level = line.used
    this.add(line, estimate)
  }

  private add(line: Line<Item>, cost: number): void {
    const share = cost / line.account.weight
    line.used += share
    // Otherwise a stream of new accounts would keep the level still, and always go first.
    if (this.waitingCount > 0) this.level += share / (this.heap.lines.length + 2)
    if (line.index >= 0) this.heap.update(line)
  }

  private meter(line: Line<Item>): void {
    const nowMs = this.options.nowMs()
    line.account.meter.waited(this.options.name, nowMs - line.meteredMs)
    line.meteredMs = nowMs
  }

  private lineOf({ payer }: Account): Line<Item> {
    let line = this.lastLine?.account === payer ? this.lastLine : this.lines.get(payer)
    if (line === undefined) this.lines.set(payer, (line = new Line(payer)))
    if (line.count === 0) line.used = Math.max(line.used, this.level - this.credit)
    return (this.lastLine = line)
  }
}
