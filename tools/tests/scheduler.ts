/**
 * Runs test files and commands side by side, for both `npm test` and `.ci/run`.
 */
import { availableParallelism, cpus } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'

/**
 * What may run beside a step.
 *
 * - `shared`: anything.
 * - `serial`: anything but another serial step, because these write the same files or keep every processor busy.
 * - `alone`: nothing, because it has bounds on latency or speed. These steps run last.
 */
export type Load = 'shared' | 'serial' | 'alone'

export interface Step<Result> {
  /** How long it usually takes. */
  readonly seconds: number
  readonly load: Load
  run(): Promise<Result>
}

/** More processes than this would run out of memory before they run out of processors. */
const maxRunning = 6
const sampleMs = 400

/**
 * Starts the longest steps first, so that none is left to run by itself at the end. Tests often wait for processes,
 * sockets and timers, so another step starts whenever the machine has time to spare.
 */
export async function schedule<Result>(steps: readonly Step<Result>[]): Promise<Result[]> {
  const results: Result[] = []
  const waiting = steps.filter(({ load }) => load !== 'alone').toSorted((one, other) => other.seconds - one.seconds)
  const running = new Map<Step<Result>, Promise<void>>()
  const mayStart = ({ load }: Step<Result>): boolean =>
    load === 'shared' || !running.keys().some((step) => step.load === 'serial')
  const runOne = async (step: Step<Result>): Promise<void> => {
    results.push(await step.run())
    running.delete(step)
  }
  while (waiting.length > 0) {
    const next = waiting.find(mayStart)
    if (next === undefined || running.size >= maxRunning) await Promise.race(running.values())
    else if (running.size < availableParallelism() || (await Promise.race([hasSpareTime(), ...running.values()]))) {
      waiting.splice(waiting.indexOf(next), 1)
      running.set(next, runOne(next))
    }
  }
  await Promise.all(running.values())
  for (const step of steps) if (step.load === 'alone') await runOne(step)
  return results
}

/** Resolves with whether a quarter of a processor was idle during the next sample. */
async function hasSpareTime(): Promise<boolean> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0)
  const beforeMs = idleMs()
  await delay(sampleMs)
  return idleMs() - beforeMs >= sampleMs / 4
}
