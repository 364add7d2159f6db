/**
 * The document of ListTransactions.
 * Runs on: front-end threads, clients. Touches: types only.
 */

/** A partition that a transaction has written to. */
export interface TransactionPartition {
  readonly topic: string
  readonly partition: number
  /** The offset of its first record here, before which read-committed readers stop. -1 if it has none. */
  readonly firstOffset: number
}

/** A transaction that readers may have to wait for. */
export interface UnfinishedTransaction {
  /** Null if no coordinator knows the transaction, or you may not see its id. */
  readonly transactionalId: string | null
  readonly producerId: number
  readonly producerEpoch: number
  /**
   * `committing` and `aborting` transactions are decided, and wait for partitions. A `hanging` one has records in
   * partitions, but no coordinator knows it, so it stays open until you abort it.
   */
  readonly state: 'open' | 'committing' | 'aborting' | 'hanging'
  /** The time since it began or, if it is hanging, since the timestamp of its last record. */
  readonly ageMs: number
  /** The age at which the broker aborts it, or -1 for never. */
  readonly timeoutMs: number
  readonly partitions: readonly TransactionPartition[]
}

/** The result of `admin.listTransactions()`. */
export interface TransactionList {
  /** Those that hold up readers come first, and then the oldest. */
  readonly transactions: readonly UnfinishedTransaction[]
  /** False if some coordinators or partitions did not answer, or if there are too many transactions to list. */
  readonly isComplete: boolean
}

/** A transaction is reported to users when readers have waited longer than this for it. */
export const longWaitMs = 10_000
