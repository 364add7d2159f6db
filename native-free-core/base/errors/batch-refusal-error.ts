/**
 * The error for a refused batch, with what a producer needs to send its sound records again.
 * Runs on: front-end threads, clients, browsers. Touches: nothing.
 */
import type { ErrorName } from './error-table.js'
import { StreamBusError } from './streambus-error.js'

export interface RefusedRecord {
  /** Its place in the batch, counted from 0. */
  readonly index: number
  /** It describes this record alone. */
  readonly message: string
}

export class BatchRefusalError extends StreamBusError {
  /** The records that caused the refusal, in ascending order. The batch may have more bad ones. */
  readonly records: readonly RefusedRecord[]
  /** With OUT_OF_ORDER_SEQUENCE_NUMBER, the sequence that the partition expects. Otherwise -1. */
  readonly nextSequence: number

  constructor(name: ErrorName, message: string, records: readonly RefusedRecord[], nextSequence = -1) {
    super(name, message)
    this.records = records
    this.nextSequence = nextSequence
  }

  /** Whether the partition has gone past this sequence. Sequences wrap at 2^31, so the nearer side counts. */
  isPast(sequence: number): boolean {
    return this.nextSequence > 0 && (this.nextSequence - sequence) << 1 > 0
  }
}
