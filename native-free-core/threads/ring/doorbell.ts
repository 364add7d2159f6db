/**
 * One doorbell per consuming thread: how a thread that sleeps learns that any of its rings has something.
 * Runs on: every thread. Touches: its two words of shared memory.
 *
 *  word 0: parked (1: the owner is asleep or about to be)      word 32: visits, ever growing
 *
 * The producer publishes, then calls ring(). The consumer calls park(), checks every ring again, then sleeps. Either
 * the consumer sees what was published, or the producer sees `parked` and wakes it. Both orders of the two stores are
 * covered, because Atomics are sequentially consistent.
 */

const parkedIndex = 0
const visitsIndex = 32
export const doorbellSizeBytes = 256

/**
 * V8 keeps a thread's pending waits in a set, and recreates it in the old generation whenever it becomes empty. One
 * wait that never ends cuts that garbage from 130 to 43 bytes a wait. It doesn't keep the thread alive.
 */
let neverRung: Int32Array | undefined

export function createDoorbell(): SharedArrayBuffer {
  return new SharedArrayBuffer(doorbellSizeBytes)
}

export class Doorbell {
  private readonly words: Int32Array
  private seenVisits = 0

  constructor(memory: SharedArrayBuffer) {
    this.words = new Int32Array(memory)
  }

  /** Any thread: wakes the owner if it is parked. Costs one atomic operation otherwise. */
  ring(): void {
    if (Atomics.compareExchange(this.words, parkedIndex, 1, 0) === 1) Atomics.notify(this.words, parkedIndex, 1)
  }

  /** Any thread: notes that it has brought the owner work. Returns whether another thread has since its last visit. */
  visit(): boolean {
    const visits = Atomics.add(this.words, visitsIndex, 1)
    const hasOthers = visits !== this.seenVisits
    this.seenVisits = (visits + 1) | 0
    return hasOthers
  }

  get isParked(): boolean {
    return Atomics.load(this.words, parkedIndex) === 1
  }

  /** Owner: announces that it is about to sleep. Check every ring after this, before `sleep`. */
  park(): void {
    Atomics.store(this.words, parkedIndex, 1)
  }

  /** Owner: found work after `park`. */
  unpark(): void {
    Atomics.store(this.words, parkedIndex, 0)
  }

  /** Owner, on a thread that may block: sleeps until rung or `timeoutMs` have passed. */
  sleep(timeoutMs: number): void {
    Atomics.wait(this.words, parkedIndex, 1, timeoutMs)
    Atomics.store(this.words, parkedIndex, 0)
  }

  /**
   * Owner, on a thread with an event loop: returns a promise that resolves when the bell is rung, or undefined if it
   * already was. At most one may be outstanding per thread. It has no timeout, because cancelled timeouts stay in
   * memory.
   */
  wait(): Promise<unknown> | undefined {
    if (neverRung === undefined) Atomics.waitAsync((neverRung = new Int32Array(new SharedArrayBuffer(4))), 0, 0)
    const result = Atomics.waitAsync(this.words, parkedIndex, 1)
    return result.async ? result.value : undefined
  }
}
