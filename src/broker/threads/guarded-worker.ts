/**
 * A worker thread that neither `terminate()` nor the end of the program stops while it holds its termination lock.
 * Runs on: main. Touches: that lock.
 */
import { Worker, type WorkerOptions } from 'node:worker_threads'
import { TerminationLock } from '#core/threads/mailbox/termination-lock.js'
import { suspendHeapFlags } from '../process/heap-flags.js'
import { TerminationGuard } from './termination-guard.js'

export class GuardedWorker extends Worker {
  private readonly guard: TerminationGuard

  constructor(file: string, options: WorkerOptions) {
    const lock = new TerminationLock()
    const resumeHeapFlags = suspendHeapFlags()
    super(file, { ...options, workerData: { ...options.workerData, terminationLock: lock.memory } })
    this.once('online', resumeHeapFlags).once('exit', resumeHeapFlags)
    this.guard = new TerminationGuard(lock)
    this.once('exit', () => this.guard.forget())
  }

  override terminate(): Promise<number> {
    return this.guard.close(() => super.terminate())
  }
}
