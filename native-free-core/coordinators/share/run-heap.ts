/**
 * A heap of runs in one state. A run that has left that state stays in the heap until it reaches the top.
 * Runs on: shard workers. Touches: itself.
 */
import TinyQueue from 'tinyqueue'
import type { JobRun, RunState } from './job-run.js'

const orders = {
  rank: (one: JobRun, other: JobRun): number => one.rank - other.rank,
  atMs: (one: JobRun, other: JobRun): number => one.atMs - other.atMs,
}

export class RunHeap {
  private readonly state: RunState
  private readonly key: keyof typeof orders
  private runs: TinyQueue<JobRun>

  constructor(state: RunState, key: keyof typeof orders) {
    this.state = state
    this.key = key
    this.runs = new TinyQueue([], orders[key])
  }

  /** The run with the lowest key. */
  get first(): JobRun | undefined {
    while (this.runs.length > 0 && this.runs.peek()!.state !== this.state) this.pop()
    return this.runs.peek()
  }

  push(run: JobRun): void {
    this.runs.push(run)
  }

  /** Removes the top. Call it before a run that will come back to this state leaves it. */
  pop(): void {
    this.runs.pop()
  }

  /** Drops the runs that have left the state, if they are the majority. At most `currentCount` are in it. */
  tidy(currentCount: number): void {
    if (this.runs.length <= 2 * currentCount) return
    const current = this.runs.data.filter(({ state }) => state === this.state)
    this.runs = new TinyQueue(current, orders[this.key])
  }
}
