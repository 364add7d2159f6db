/**
 * A sender of work on one thread, with what it has used so far.
 * Runs on: front-end threads, filter and keys workers. Touches: nothing.
 */
export const gateNames = [
  'thread',
  'ring',
  'unpacking',
  'fetches',
  'reads',
  'channel',
  'proposals',
  'produceQuota',
  'consumeQuota',
  'timeQuota',
  'mutationQuota',
] as const
export type GateName = (typeof gateNames)[number]

/** What one principal has used on this thread. The totals only grow. */
export class Meter {
  timeMs = 0
  receivedBytes = 0
  sentBytes = 0
  /** How long it has had work waiting at each gate. */
  readonly waitedMs: Partial<Record<GateName, number>> = {}

  waited(gate: GateName, durationMs: number): void {
    this.waitedMs[gate] = (this.waitedMs[gate] ?? 0) + durationMs
  }
}

/** A quota on an account's time. */
export interface TimeLimit {
  spend(durationMs: number): void
}

/** Stands for a payer in messages to another thread. */
export interface AccountTag {
  readonly id: number
  readonly weight: number
}

let lastId = 0

export class Account {
  /** Unique on its thread. */
  readonly id = ++lastId
  /** The principal's name. */
  readonly name: string
  /** The account whose share this one uses: a ticket's signer, for example. Usually it is the account itself. */
  readonly payer: Account
  /** Shared by all accounts of one name. */
  readonly meter: Meter
  /** Gates read the payer's weight. Twice the weight gets twice the share. */
  weight = 1
  timeLimit: TimeLimit | undefined
  /** The account that this one is a limited copy of, or itself. Order and budgets belong to the holder. */
  holder: Account = this

  constructor(name: string, payer?: Account, meter = payer?.meter ?? new Meter()) {
    this.name = name
    this.payer = payer?.payer ?? this
    this.meter = meter
  }

  /** Returns a copy for one connection or call, whose time also counts against the limit. */
  limitedBy(timeLimit: TimeLimit): Account {
    return Object.assign(new Account(this.name, this), { timeLimit, holder: this.holder })
  }

  get tag(): AccountTag {
    return { id: this.payer.id, weight: this.payer.weight }
  }
}

/** Pays for the work that the broker does for itself. */
export const brokerAccount = new Account('')
