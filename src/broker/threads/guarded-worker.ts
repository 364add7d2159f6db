/**
 * A worker thread that neither `terminate()` nor the end of the program stops while it holds its termination lock.
 * Runs on: main. Touches: that lock, the process's `exit` event.
 */
import { Worker, type WorkerOptions } from 'node:worker_threads'
import { TerminationLock } from '#core/threads/mailbox/termination-lock.js'
import { suspendHeapFlags } from '../process/heap-flags.js'

/**
 * A worker holds its lock for about 10 ms, at most three times in its life. This limit is for one that hangs while
 * holding it.
 */
const maxWaitMs = 10_000

const running = new Set<TerminationLock>()

/** When a program ends, Node.js terminates its workers without calling their `terminate()`. */
function closeAll(): void {
  for (const lock of running) lock.close(maxWaitMs)
}

export class GuardedWorker extends Worker {
  private readonly lock: TerminationLock

  constructor(file: string, options: WorkerOptions) {
    const lock = new TerminationLock()
    const resumeHeapFlags = suspendHeapFlags()
    super(file, { ...options, workerData: { ...options.workerData, terminationLock: lock.memory } })
    this.once('online', resumeHeapFlags).once('exit', resumeHeapFlags)
    this.lock = lock
    if (running.size === 0) process.on('exit', closeAll)
    running.add(lock)
    this.once('exit', () => {
      running.delete(lock)
      if (running.size === 0) process.off('exit', closeAll)
    })
  }

  override terminate(): Promise<number> {
    this.lock.close(maxWaitMs)
    return super.terminate()
  }
}
