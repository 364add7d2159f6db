/**
 * Loads the transaction code, so that only pages that use it download it.
 * Runs on: main thread of clients, browsers. Touches: the files beside the client.
 */
import { loadPart } from './load-part.js'
import type * as Transactions from './transactions/transactions.js'

export function loadTransactions(): Promise<typeof Transactions> {
  return loadPart(import('./transactions/transactions.js'))
}
