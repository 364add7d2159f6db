/**
 * The interface of a compiled filter, whatever its syntax.
 * Runs on: filter worker. Touches: nothing.
 */
import type { Candidate } from './candidate.js'

export interface Filter {
  /**
   * Returns a position inside the next record that may match, searching a batch's records from `from`, or -1 if none
   * can. If undefined, every record must be tested.
   */
  readonly nextHint: ((records: Buffer, from: number) => number) | undefined
  /** Drops its references to the records that `nextHint` was given. */
  release(): void
  /** Throws FilterError when it takes too long. */
  matches(record: Candidate): boolean
}

/** Describes what is wrong with a filter, for its author. */
export class FilterError extends Error {}
