/**
 * One thing that is timed by itself. Files named `*-cases.ts` export lists of them, or functions that return
 * such lists.
 * Runs on: a process of its own.
 */

export interface MicroCase {
  /** The gate compares cases of the same name: rename one when it measures something else. */
  readonly name: string
  /** How many operations one run performs. */
  readonly count: number
  run(): unknown
}
