/**
 * What the threads of one listener can see of each other at once: whether they run, and what they carry.
 * Runs on: main, the listener's threads. Touches: shared memory.
 */

/** `loans` has a word for each shard, which the methods take as `index`. */
const Field = { isUp: 0, sockets: 1, busyPermille: 2, heldKiB: 3, ticket: 4, loans: 16 } as const
export type BoardField = keyof typeof Field

/** No two threads share a cache line. */
const wordsPerThread = Field.loans + 64

export class ThreadBoard {
  readonly memory: SharedArrayBuffer
  readonly threadCount: number
  private readonly words: Int32Array

  static create(threadCount: number): ThreadBoard {
    return new ThreadBoard(new SharedArrayBuffer(4 * wordsPerThread * threadCount))
  }

  constructor(memory: SharedArrayBuffer) {
    this.memory = memory
    this.words = new Int32Array(memory)
    this.threadCount = this.words.length / wordsPerThread
  }

  get(thread: number, field: BoardField, index = 0): number {
    return Atomics.load(this.words, wordsPerThread * thread + Field[field] + index)
  }

  set(thread: number, field: BoardField, value: number): void {
    Atomics.store(this.words, wordsPerThread * thread + Field[field], value)
  }

  add(thread: number, field: BoardField, difference: number, index = 0): void {
    Atomics.add(this.words, wordsPerThread * thread + Field[field] + index, difference)
  }

  sum(field: BoardField, index = 0): number {
    let sum = 0
    for (let thread = 0; thread < this.threadCount; thread++) sum += this.get(thread, field, index)
    return sum
  }

  /** Call it when the thread has ended. */
  clear(thread: number): void {
    this.words.fill(0, wordsPerThread * thread, wordsPerThread * (thread + 1))
  }

  /**
   * Returns the running thread with the least load and the smallest share of the sockets. `random` breaks ties, because
   * clients open their idle and their busy connections in a fixed order.
   */
  leastBusy(random: () => number): number {
    const socketCount = Math.max(1, this.sum('sockets'))
    let [best, bestScore] = [0, Number.POSITIVE_INFINITY]
    for (let thread = 0; thread < this.threadCount; thread++) {
      const score = this.get(thread, 'busyPermille') / 1000 + (this.get(thread, 'sockets') + random()) / socketCount
      if (this.get(thread, 'isUp') === 1 && score < bestScore) [best, bestScore] = [thread, score]
    }
    return best
  }
}
