/**
 * The seeds that a simulation plays: a count of them, or as many as fit into a budget of processor time.
 * Runs on: the process that simulates.
 */
import { numberOption } from '../support/options.js'

/** Add a seed here when it has found a bug, under the run's name and the flag that chooses its kind of history. */
export const failedOnce: Readonly<Record<string, readonly number[]>> = {
  broker: [453, 20_676, 20_821, 532_652_874, 549_961_961],
  sets: [11],
  queues: [2, 26, 37],
  'archive --mistakes': [87],
}

/** The line for `--seconds` in a run's help. */
export const budgetUsage =
  '--seconds N     in place of a count: the seeds that once failed, then others for so much processor time'

/** Processor time, unlike the clock, gives a busy machine as many seeds as a quiet one. */
function cpuSeconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}

export class Seeds {
  private readonly run: string
  private readonly first: number
  private readonly count: number
  private readonly budgetSeconds: number
  private repeated = 0
  private played = 0

  constructor(run: string, first: number, count: number, budgetSeconds = numberOption('--seconds', 0)) {
    this.run = run
    this.first = first
    this.count = count
    this.budgetSeconds = budgetSeconds
  }

  /** However small a budget is, at least one new seed follows those that once failed. */
  *[Symbol.iterator](): Generator<number> {
    const hasBudget = this.budgetSeconds > 0
    const endSeconds = cpuSeconds() + this.budgetSeconds
    for (const seed of hasBudget ? (failedOnce[this.run] ?? []) : []) {
      this.repeated++
      yield seed
    }
    const hasMore = (): boolean =>
      hasBudget ? this.played === 0 || cpuSeconds() < endSeconds : this.played < this.count
    while (hasMore()) yield this.first + this.played++
  }

  /** Describes the seeds that have been played. */
  toString(): string {
    return `${this.played} seeds from ${this.first}${this.repeated > 0 ? ` and ${this.repeated} that once failed` : ''}`
  }
}
