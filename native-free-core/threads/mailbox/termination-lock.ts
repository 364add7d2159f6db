/**
 * Keeps a worker from being terminated inside native code, where that would abort the whole process.
 * Runs on: main, and one worker or the workers of a pool. Touches: one word of shared memory.
 */

/** The word's lowest bit says that the lock is closed. The others count its holders. */
const closed = 1
const holder = 2

/** The part of a worker's data that holds its lock. */
export interface LockData {
  readonly terminationLock?: SharedArrayBuffer
}

export class TerminationLock {
  readonly memory: SharedArrayBuffer
  private readonly word: Int32Array

  constructor(memory = new SharedArrayBuffer(4)) {
    this.memory = memory
    this.word = new Int32Array(memory)
  }

  get isHeld(): boolean {
    return Atomics.load(this.word, 0) >= holder
  }

  /** Worker: runs `work` to its end. Returns undefined without running it if the worker is about to be terminated. */
  hold<Result>(work: () => Result): Result | undefined {
    if (!this.take()) return undefined
    try {
      return work()
    } finally {
      if ((Atomics.sub(this.word, 0, holder) & closed) !== 0) Atomics.notify(this.word, 0)
    }
  }

  private take(): boolean {
    for (;;) {
      const state = Atomics.load(this.word, 0)
      if ((state & closed) !== 0) return false
      if (Atomics.compareExchange(this.word, 0, state, state + holder) === state) return true
    }
  }

  /** Worker: never returns if the worker is about to be terminated. Don't call it while holding the lock. */
  stopIfClosed(): void {
    while ((Atomics.load(this.word, 0) & closed) !== 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
  }

  /** Main: blocks while the lock is held, for at most `maxMs` for each holder. No worker gets it again. */
  close(maxMs: number): void {
    let state = Atomics.or(this.word, 0, closed) | closed
    while (state !== closed && Atomics.wait(this.word, 0, state, maxMs) !== 'timed-out') {
      state = Atomics.load(this.word, 0)
    }
  }
}
