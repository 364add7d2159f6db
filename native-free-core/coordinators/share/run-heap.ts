/**
 * A heap of runs in one state. A run that has left that state stays in the heap until it reaches the top.
 * Runs on: shard workers. Touches: itself.
 */
import type { JobRun, RunState } from './job-run.js'

export class RunHeap {
  private readonly state: RunState
  private readonly key: 'rank' | 'atMs'
  private runs: JobRun[] = []

  constructor(state: RunState, key: 'rank' | 'atMs') {
    this.state = state
    this.key = key
  }

  /** The run with the lowest key. */
  get first(): JobRun | undefined {
    while (this.runs.length > 0 && this.runs[0]!.state !== this.state) this.pop()
    return this.runs[0]
  }

  push(run: JobRun): void {
    const { runs, key } = this
    let at = runs.push(run) - 1
    for (let parent = (at - 1) >> 1; at > 0 && runs[parent]![key] > run[key]; parent = (at - 1) >> 1) {
      runs[at] = runs[parent]!
      at = parent
    }
    runs[at] = run
  }

  /** Removes the top. Call it before a run that will come back to this state leaves it. */
  pop(): void {
    const { runs, key } = this
    const last = runs.pop()!
    if (runs.length === 0) return
    let at = 0
    for (let child = 1; child < runs.length; child = 2 * at + 1) {
      if (child + 1 < runs.length && runs[child + 1]![key] < runs[child]![key]) child++
      if (runs[child]![key] >= last[key]) break
      runs[at] = runs[child]!
      at = child
    }
    runs[at] = last
  }

  /** Drops the runs that have left the state, if they are the majority. At most `currentCount` are in it. */
  tidy(currentCount: number): void {
    if (this.runs.length <= 2 * currentCount) return
    const current = this.runs.filter(({ state }) => state === this.state)
    this.runs = []
    for (const run of current) this.push(run)
  }
}
