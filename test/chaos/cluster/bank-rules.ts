/**
 * What the tellers and the auditor of `chaos -- transactions` and `chaos -- archive` agree on.
 * Runs on: both.
 */
import type { Random } from '../../../bench/support/random.js'

export const tellerNames = ['ann', 'bob']
export const accountsPerTeller = 8
export const openingBalance = 1000

/** The settings of each topic. */
export const bankTopics = {
  orders: {},
  ledger: { 'segment.ms': 2000 },
  balances: {
    'segment.ms': 2000,
    'cleanup.policy': 'compact',
    'key.index': 'latest',
    'max.compaction.lag.ms': 2000,
    'delete.retention.ms': 2000,
  },
}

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

export function newOrder(number: number, random: Random): Order {
  return { number, from: random.below(100), to: random.below(100), amount: random.between(1, 500) }
}
