/**
 * Histories of transactions on three simulated brokers, in one thread.
 * Runs on: a process of its own.
 */
import { runSeeds } from './seeded-run.js'
import { transactionCanaries } from './transactions/transaction-canaries.js'
import { runTransactionHistory } from './transactions/transaction-history.js'

await runSeeds({
  name: 'transactions',
  about: 'transactions on three brokers',
  runHistory: runTransactionHistory,
  canaries: transactionCanaries,
})
