/**
 * Lets a test move the clocks of archive workers forward, instead of waiting for a timeout or a silence. At all other
 * times they keep their real pace: more rounds would cost processor time, and a busy broker would count as silent.
 * Runs on: the test process, and the archive workers that it starts. Touches: those workers' clocks and pauses.
 */
const { getEnvironmentData, setEnvironmentData } = process.getBuiltinModule('node:worker_threads')

const key = 'archiveAheadMs'

export class ArchiveTime {
  private readonly memory = new Int32Array(new SharedArrayBuffer(4))

  get aheadMs(): number {
    return Atomics.load(this.memory, 0)
  }

  /** The workers that start from now on follow this time. */
  share(): void {
    setEnvironmentData(key, this.memory)
  }

  unshare(): void {
    setEnvironmentData(key, undefined as never)
  }

  pass(durationMs: number): void {
    Atomics.add(this.memory, 0, durationMs)
    Atomics.notify(this.memory, 0)
  }

  /** Time passes five times as fast until `work` has ended. */
  hurry<Result>(work: Promise<Result>): Promise<Result> {
    const timer = setInterval(() => this.pass(400), 100)
    return work.finally(() => clearInterval(timer))
  }
}

/** Call it in an archive worker, before its code is loaded. */
export function followArchiveTime(): void {
  const memory = getEnvironmentData(key) as Int32Array | undefined
  if (memory === undefined) return
  const timers = process.getBuiltinModule('node:timers/promises')
  const [wallMs, steadyMs, delay] = [Date.now, performance.now.bind(performance), timers.setTimeout]
  Date.now = () => wallMs() + Atomics.load(memory, 0)
  performance.now = () => steadyMs() + Atomics.load(memory, 0)
  timers.setTimeout = async (pauseMs) => {
    const endMs = performance.now() + pauseMs
    await delay(0)
    while (performance.now() < endMs) {
      await Atomics.waitAsync(memory, 0, Atomics.load(memory, 0), Math.ceil(endMs - performance.now())).value
    }
  }
}
