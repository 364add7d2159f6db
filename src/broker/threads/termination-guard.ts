/**
 * Main's side of a termination lock: it waits for the holders before their threads end, or the program does.
 * Runs on: main. Touches: that lock, the process's `exit` event.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { TerminationLock } from '#core/threads/mailbox/termination-lock.js'

/** A worker holds its lock for one call of koffi or zlib. This limit is for one that hangs while holding it. */
const maxWaitMs = 10_000

const running = new Set<TerminationLock>()

/** When a program ends, Node.js terminates its workers without calling their `terminate()`. */
function closeAll(): void {
  for (const lock of running) lock.close(maxWaitMs)
}

export class TerminationGuard {
  private readonly lock: TerminationLock

  constructor(lock: TerminationLock) {
    this.lock = lock
    if (running.size === 0) process.on('exit', closeAll)
    running.add(lock)
  }

  /** Closes the lock, and calls `terminate` as soon as nobody holds it. Main keeps serving meanwhile. */
  async close<Result>(terminate: () => Promise<Result>): Promise<Result> {
    this.lock.close(0)
    const endMs = performance.now() + maxWaitMs
    while (this.lock.isHeld && running.has(this.lock) && performance.now() < endMs) await delay(1)
    return terminate()
  }

  /** Call it once the threads have exited. */
  forget(): void {
    running.delete(this.lock)
    if (running.size === 0) process.off('exit', closeAll)
  }
}
