/**
 * Keeps a worker from being terminated inside native code, where that would abort the whole process.
 * Runs on: main and one worker. Touches: one word of shared memory.
 */

const State = { free: 0, held: 1, closed: 2 } as const

export class TerminationLock {
  readonly memory: SharedArrayBuffer
  private readonly word: Int32Array

  constructor(memory = new SharedArrayBuffer(4)) {
    this.memory = memory
    this.word = new Int32Array(memory)
  }

  /** Worker: runs `work` to its end. Returns undefined without running it if the worker is about to be terminated. */
  hold<Result>(work: () => Result): Result | undefined {
    if (Atomics.compareExchange(this.word, 0, State.free, State.held) !== State.free) return undefined
    try {
      return work()
    } finally {
      Atomics.and(this.word, 0, ~State.held)
      Atomics.notify(this.word, 0)
    }
  }

  /** Main: blocks while the worker holds the lock, for `maxMs` at most. The worker never gets it again. */
  close(maxMs: number): void {
    Atomics.or(this.word, 0, State.closed)
    Atomics.wait(this.word, 0, State.closed | State.held, maxMs)
  }
}
