/**
 * Limits the archive's file operations to two at a time, and gives each a deadline.
 * Runs on: the archive worker. Touches: timers.
 *
 * The whole process shares libuv's four threads, and a call into a hung mount never gives its thread back. So an
 * operation keeps its slot until it really ends, even after its caller has got an error.
 */

/** Makes one file system call at a time. `isLate` says that the caller has already got an error. */
export type FileWork<T> = (isLate: () => boolean) => Promise<T>

const maxRunning = 2
let running = 0
/** Each function starts its operation if it can, and then removes itself. */
const waiting = new Set<() => void>()

export class FileGate {
  private readonly slots: number
  private readonly deadlineMs: number
  private readonly lateError: () => Error
  private running = 0
  private late = 0
  /** The timers of this gate's waiting operations. They restart on progress, because a long queue is no hang. */
  private readonly queued = new Set<NodeJS.Timeout>()

  /** `slots` is how many of the two slots this gate may take. */
  constructor(slots: number, deadlineMs: number, lateError: () => Error) {
    this.slots = slots
    this.deadlineMs = deadlineMs
    this.lateError = lateError
  }

  run<T>(work: FileWork<T>): Promise<T> {
    if (this.late >= this.slots) return Promise.reject(this.lateError())
    return new Promise<T>((resolve, reject) => {
      let isLate = false
      const timer = setTimeout(() => {
        isLate = true
        this.queued.delete(timer)
        if (!waiting.delete(start)) this.late++
        reject(this.lateError())
      }, this.deadlineMs)
      const start = (): void => {
        if (running >= maxRunning || this.running >= this.slots) return
        waiting.delete(start)
        this.queued.delete(timer)
        timer.refresh()
        running++
        this.running++
        void work(() => isLate)
          .finally(() => {
            clearTimeout(timer)
            if (isLate) this.late--
            this.release()
          })
          .then(resolve, reject)
      }
      waiting.add(start)
      this.queued.add(timer)
      start()
    })
  }

  private release(): void {
    running--
    this.running--
    for (const timer of this.queued) timer.refresh()
    for (const start of waiting) start()
  }
}
