/**
 * What a program sees of a transaction.
 * Runs on: main thread of clients, browsers. Touches: types only.
 */
import type { ProducerRecord, RecordMetadata } from './producer-options.js'

/**
 * Sends the records of one transaction. You don't need to await them, because the commit does. If one fails, the
 * transaction is aborted, even if you catch the error.
 */
export interface Transaction {
  /** Queues a record. If it returns false, wait for `ready()` before you write much more. */
  write(record: ProducerRecord): boolean
  /** Resolves with the record's offset when it is stored. Consumers get it only after the commit. */
  send(record: ProducerRecord): Promise<RecordMetadata>
  /** Like `send`, for many records. */
  sendBatch(records: Iterable<ProducerRecord>): Promise<RecordMetadata[]>
  /** Resolves when the buffer has space for more records. */
  ready(): Promise<void>
}

/** Options of `producer.transform()`. */
export interface TransformOptions {
  /**
   * The topic for records on which your function throws. The letter is committed in place of the record's writes. The
   * topic is created if missing. Default: such a record ends `transform`.
   */
  readonly deadLetters?: string | undefined
  /** In Node.js, SIGTERM and Ctrl-C commit the work in progress and leave the group, as with `run`. Default true. */
  readonly endOnSignal?: boolean | undefined
}
