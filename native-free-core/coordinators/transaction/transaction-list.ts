/**
 * The document of ListTransactions.
 * Runs on: front-end threads, clients. Touches: types only.
 */

/** A partition that a transaction has written to. */
export interface TransactionPartition {
  readonly topic: string
  readonly partition: number
  /** Its first record here, before which readers of committed records stop. -1: it has none. */
  readonly firstOffset: number
}

/** A transaction that readers may have to wait for. */
export interface UnfinishedTransaction {
  /** Null: no coordinator knows it, or you may not see its id. */
  readonly transactionalId: string | null
  readonly producerId: number
  readonly producerEpoch: number
  /**
   * `committing` and `aborting` are decided, and wait for partitions. `hanging`: partitions have its records, but no
   * coordinator knows it, so it stays open until you abort it.
   */
  readonly state: 'open' | 'committing' | 'aborting' | 'hanging'
  /** Since it began. Of a hanging one: since the timestamp of its last record. */
  readonly ageMs: number
  /** The broker aborts it at this age. -1: never. */
  readonly timeoutMs: number
  readonly partitions: readonly TransactionPartition[]
}

/** The result of `admin.listTransactions()`. */
export interface TransactionList {
  /** Those that hold up readers come first, and then the oldest. */
  readonly transactions: readonly UnfinishedTransaction[]
  /** False: some coordinators or partitions did not answer, or there are too many to list. */
  readonly isComplete: boolean
}

/** People are told when readers have waited for a transaction for longer. */
export const longWaitMs = 10_000
