/**
 * The context recorded with every figure: the machine, the Node.js version, and the machine's speed at the time.
 * Runs on: main. Touches: the processor for about 20 ms when it calibrates.
 */
import { availableParallelism, cpus } from 'node:os'
import { releaseVersion } from '#core/version.js'
import type { RunResult } from './run-result.js'

export function environmentOf(status: Readonly<Record<string, unknown>>): RunResult['environment'] {
  const { frontEnd, version } = status
  return {
    node: process.version,
    release: typeof version === 'string' ? version : releaseVersion,
    ...(typeof frontEnd === 'string' ? { frontEnd } : {}),
    processor: cpus()[0]?.model ?? 'unknown',
    cores: availableParallelism(),
    platform: `${process.platform} ${process.arch}`,
  }
}

const calibrationSteps = 10_000_000
/** Enough steps to get the loop compiled before it is timed. */
const warmUpSteps = 1_000_000

/** Times a fixed arithmetic loop. Two runs are comparable only as far as these times agree. */
export function calibrationMs(): number {
  arithmetic(warmUpSteps)
  const startMs = performance.now()
  const result = arithmetic(calibrationSteps)
  const elapsedMs = performance.now() - startMs
  // Use the result, so that the compiler can't eliminate the loop.
  return result === 0 ? 0 : elapsedMs
}

/** xorshift32: each step depends on the previous one. Never returns 0. */
function arithmetic(steps: number): number {
  let state = 2_463_534_242 | 0
  for (let left = steps; left > 0; left--) {
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
  }
  return state
}
