/**
 * What the tellers and the auditor of `chaos -- transactions` agree on.
 * Runs on: both.
 */
export const accountsPerTeller = 8
export const openingBalance = 1000

export interface Order {
  readonly number: number
  readonly from: number
  readonly to: number
  readonly amount: number
}

/** One half of a transfer. */
export interface Entry {
  /** Differs each time an order is worked on. `aborted`: nobody may ever see it. */
  readonly attempt: string
  readonly order: number
  readonly amount: number
}

export interface Balance {
  readonly balance: number
  /** How many transfers its teller had committed. */
  readonly version: number
}
