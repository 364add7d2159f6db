/**
 * One thing that is timed by itself, and how it is timed. Files named `*-cases.ts` export lists of them, or functions
 * that return such lists.
 * Runs on: a process of its own.
 */

export interface MicroCase {
  /** The gate compares cases of the same name: rename one when it measures something else. */
  readonly name: string
  /** How many operations one run performs. */
  readonly count: number
  run(): unknown
}

/** Processor time of one operation, on all threads. Other work on the machine affects it less than the clock's time. */
export async function processorSeconds({ run, count }: MicroCase): Promise<number> {
  const before = process.cpuUsage()
  await run()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1e6 / count
}
