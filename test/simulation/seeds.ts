/**
 * The seeds that a simulation plays: a count of them, and on request those that once found a bug.
 * Runs on: the process that simulates.
 */
import { hasFlag } from '../support/options.js'

/** Add a seed here when it has found a bug, under the run's name and the flag that chooses its kind of history. */
export const failedOnce: Readonly<Record<string, readonly number[]>> = {
  broker: [453, 20_676, 20_821, 532_652_874, 549_961_961],
  sets: [11],
  queues: [2, 26, 37],
  'archive --mistakes': [87],
}

/** The line for `--regressions` in a run's help. */
export const regressionsUsage = '--regressions   first plays the seeds that once failed'

export class Seeds {
  private readonly first: number
  private readonly count: number
  private readonly repeated: readonly number[]

  constructor(run: string, first: number, count: number, hasRegressions = hasFlag('--regressions')) {
    this.first = first
    this.count = count
    this.repeated = hasRegressions ? (failedOnce[run] ?? []) : []
  }

  *[Symbol.iterator](): Generator<number> {
    yield* this.repeated
    for (let index = 0; index < this.count; index++) yield this.first + index
  }

  toString(): string {
    const { length } = this.repeated
    return `${this.count} seeds from ${this.first}${length > 0 ? ` and ${length} that once failed` : ''}`
  }
}
