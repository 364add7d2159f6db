/**
 * A gate whose lanes keep their order even if their account changes, and that notices when it is shared.
 * Runs on: front-end threads. Touches: nothing. Its owner decides how much may be under way.
 */
import { assert } from '#core/base/errors/assert.js'
import { type Account, brokerAccount, type GateName } from '../fair/account.js'
import { Gate } from '../fair/gate.js'

export interface LaneItem {
  readonly lane: object
  /** The memory that it holds while it waits. It must be above 0. */
  readonly sizeBytes: number
}

const sharedForMs = 1000
/** A principal that writes now and then would otherwise find a full ring each time. */
const principalsShareForMs = 60_000

export class OrderedGate<Item extends LaneItem> {
  private readonly gate: Gate<Item>
  /** A lane stays with the account of its first item until it is empty. */
  private readonly lanes = new Map<object, { readonly account: Account; sizeBytes: number; last: Item }>()
  private lastAccount: Account | undefined
  private lastUsedMs = Number.NEGATIVE_INFINITY
  private sharedUntilMs = Number.NEGATIVE_INFINITY

  constructor(name: GateName, credit: number, nowMs: () => number) {
    this.gate = new Gate({ name, window: Number.POSITIVE_INFINITY, credit, nowMs })
  }

  get isEmpty(): boolean {
    return this.gate.waitingCount === 0
  }

  get waitingBytes(): number {
    return this.gate.waitingBytes
  }

  waitingBytesOf(account: Account): number {
    return this.gate.waitingBytesOf(account)
  }

  waitingBytesIn(lane: object): number {
    return this.isEmpty ? 0 : (this.lanes.get(lane)?.sizeBytes ?? 0)
  }

  /** The broker's own work doesn't make the gate shared. `hasOthers` reports clients that this gate doesn't see. */
  noteUse(account: Account, nowMs: number, hasOthers = false): void {
    if (account === brokerAccount) return
    if (hasOthers || account !== this.lastAccount) {
      const forMs = account.name === this.lastAccount?.name ? sharedForMs : principalsShareForMs
      this.sharedUntilMs = Math.max(this.sharedUntilMs, this.lastUsedMs + forMs)
    }
    this.lastAccount = account
    this.lastUsedMs = nowMs
  }

  /** Whether two clients' accounts have used it within the last second, or two principals within a minute. */
  isShared(nowMs: number): boolean {
    return nowMs < this.sharedUntilMs
  }

  isNext(account: Account, lane: object): boolean {
    return this.isEmpty || (!this.lanes.has(lane) && this.gate.isNext(account))
  }

  /** Counts work that hasn't waited. */
  pass(account: Account, cost: number): void {
    if (!this.gate.tryPass(account, cost)) this.gate.charge(account, cost)
  }

  charge(account: Account, cost: number): void {
    this.gate.charge(account, cost)
  }

  wait(account: Account, item: Item, cost: number): void {
    const lane = this.lanes.get(item.lane) ?? { account, sizeBytes: 0, last: item }
    this.lanes.set(item.lane, lane)
    lane.sizeBytes += item.sizeBytes
    lane.last = item
    this.gate.wait(lane.account, item, cost, item.sizeBytes, item.lane)
  }

  peek(): Item | undefined {
    return this.gate.peek()
  }

  /** Something must be waiting. */
  take(): Item {
    const item = this.gate.take()!
    const lane = this.lanes.get(item.lane)!
    lane.sizeBytes -= item.sizeBytes
    // A lane must keep its order, or a producer's batches would swap places.
    assert((lane.sizeBytes === 0) === (item === lane.last), "a lane's newest item leaves last")
    if (lane.sizeBytes === 0) this.lanes.delete(item.lane)
    return item
  }
}
