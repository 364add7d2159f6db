/**
 * Times one case with benny.
 * Runs on: the process that times the cases. Touches: the clock.
 */
import benny from 'benny'
import type { MicroCase } from './micro-case.js'

export interface Timing {
  /** Benny's samples, in seconds for one operation. */
  readonly samples: readonly number[]
  /** Benny's margin of error for their mean, in percent. */
  readonly marginPercent: number
  /** Processor time of one operation, on all threads. Other work on the machine affects it less than the samples. */
  readonly processorSeconds: number
}

/** Each sample is one run of the case, and benny takes at least `minSamples` of them for at least `seconds`. */
export async function timeCase({ name, count, run }: MicroCase, minSamples: number, seconds = 0): Promise<Timing> {
  let [isStarted, runCount, microseconds] = [false, 0, 0]
  let failure: { error: unknown } | undefined
  // Benny calls the function twice before it starts, to see what it returns. Those calls must not run the case.
  const sample = async (): Promise<void> => {
    if (!isStarted || failure !== undefined) return
    const before = process.cpuUsage()
    try {
      await run()
    } catch (error) {
      // Benny would wait forever for a promise that rejects.
      failure = { error }
    }
    const { user, system } = process.cpuUsage(before)
    microseconds += user + system
    runCount++
  }
  const tiny = Number.MIN_VALUE
  const options = { minSamples, minTime: tiny, maxTime: seconds || tiny, delay: 0, onStart: () => (isStarted = true) }
  const { results } = await withoutHeading(() => benny.suite(name, benny.add(name, sample, options)))
  if (failure !== undefined) throw failure.error
  const { details, margin } = results[0]!
  const samples = details.sampleResults.map((one) => one / count)
  return { samples, marginPercent: margin, processorSeconds: microseconds / 1e6 / runCount / count }
}

/** Benny prints a heading for each suite, and has no option against it. */
async function withoutHeading<Result>(work: () => Promise<Result>): Promise<Result> {
  const { log } = console
  console.log = () => undefined
  return work().finally(() => (console.log = log))
}
