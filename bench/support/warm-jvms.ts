/**
 * Loads JVMs until they are warm. A cold Kafka can hold half its rate for many seconds, so a steady rate alone is not
 * enough: the compilers must be nearly idle too.
 * Runs on: main, and tests. Touches: /proc, reading.
 */
import { readFileSync } from 'node:fs'
import { threadCpuMs } from '#src/tools/bench/process-cpu.js'

export interface WarmUpRun {
  readonly rate: number
  /** The CPU time of all compiler threads, in percent of one core. */
  readonly compilingPercent: number
}

export const warmLimitOption = {
  default: 60,
  about: "the most seconds of load that warm Kafka's JVMs up; a row warms each subject for a quarter of it",
} as const

/** How long every subject gets a row's own load before the first round. Our broker compiles for about 15 s. */
export const rowWarmUpSeconds = (warmLimitSeconds: number): number => warmLimitSeconds / 4

/** Four JVMs on a few cores need minutes. They stop as soon as they are warm, and a short check stays short. */
export const clusterWarmLimit = (warmLimitSeconds: number): number =>
  warmLimitSeconds < warmLimitOption.default ? warmLimitSeconds : 30 * warmLimitSeconds

export const maxCompilingPercent = 10
const maxGain = 1.1

export function isWarm(runs: readonly WarmUpRun[]): boolean {
  const last = runs.at(-1)
  const bestBefore = Math.max(0, ...runs.slice(0, -1).map(({ rate }) => rate))
  return last !== undefined && last.compilingPercent <= maxCompilingPercent && last.rate <= bestBefore * maxGain
}

/** Repeats `load`, which resolves with its rate, for `minSeconds` to `limitSeconds`. Prints whether that was enough. */
export async function warmJvms(
  pids: readonly number[],
  limitSeconds: number,
  load: () => Promise<number>,
  minSeconds = 0,
): Promise<void> {
  const runs: WarmUpRun[] = []
  const startMs = performance.now()
  const seconds = (): number => (performance.now() - startMs) / 1000
  do runs.push(await watchCompilers(pids, load))
  while (seconds() < (isWarm(runs) ? minSeconds : limitSeconds))
  const steps = runs.map(({ rate, compilingPercent }) => `${Math.round(rate / 1000)} (${Math.round(compilingPercent)})`)
  const outcome = `${isWarm(runs) ? 'warm' : 'NOT WARM'} after ${seconds().toFixed(0)} s`
  console.error(`  ${outcome}; thousands of records/s (% compiling): ${steps.join(', ')}`)
}

export async function watchCompilers(pids: readonly number[], load: () => Promise<number>): Promise<WarmUpRun> {
  const percentSince = compilerMeter(pids)
  const rate = await load()
  return { rate, compilingPercent: percentSince() }
}

/** The returned function gives the CPU time of the compilers since this call, in percent of one core. */
export function compilerMeter(pids: readonly number[]): () => number {
  const usedMs = (): number => pids.reduce((sum, pid) => sum + compilerCpuMs(pid), 0)
  const [startMs, before] = [performance.now(), usedMs()]
  return () => (100 * Math.max(0, usedMs() - before)) / (performance.now() - startMs)
}

function compilerCpuMs(pid: number): number {
  return [...threadCpuMs(pid)].reduce((sum, [id, cpuMs]) => sum + (isCompiler(pid, id) ? cpuMs : 0), 0)
}

function isCompiler(pid: number, threadId: number): boolean {
  try {
    return /^C[12] Compiler/.test(readFileSync(`/proc/${pid}/task/${threadId}/comm`, 'utf8'))
  } catch {
    // The thread has ended.
    return false
  }
}
