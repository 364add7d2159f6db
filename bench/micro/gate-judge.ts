/**
 * Decides whether a case became slower, by timing it in turns with the same case of an earlier version.
 * Runs on: the gate's process. Touches: nothing.
 */
import { median } from '#src/tools/bench/statistics.js'
import type { Timer } from './timer.js'

export interface Comparison {
  readonly name: string
  /** Processor time now, divided by that of the earlier version: the median of all rounds. */
  readonly ratio: number
  /** Operations a second now, in the fastest round. */
  readonly rate: number
}

/** Some cases are still being compiled in their second run. */
const warmUpRounds = 2

/** The two versions take turns in going first, so that a machine that changes its speed affects both alike. */
export async function compare(
  earlier: Timer,
  now: Timer,
  names: readonly string[],
  rounds: number,
): Promise<Comparison[]> {
  const cases = names.map((name) => ({ name, ratios: [] as number[], rate: 0 }))
  for (let round = -warmUpRounds; round < rounds; round++) {
    for (const one of cases) {
      const before = round % 2 === 0 ? await earlier.seconds(one.name) : undefined
      const seconds = await now.seconds(one.name)
      const ratio = seconds / (before ?? (await earlier.seconds(one.name)))
      if (round < 0) continue
      one.ratios.push(ratio)
      one.rate = Math.max(one.rate, 1 / seconds)
    }
  }
  return cases.map(({ name, ratios, rate }) => ({ name, ratio: median(ratios)!, rate }))
}

export function verdictOf(ratio: number, tolerancePercent: number): 'same' | 'slower' | 'faster' {
  const most = 1 + tolerancePercent / 100
  if (ratio > most) return 'slower'
  return 1 / ratio > most ? 'faster' : 'same'
}

/** A case that seems slower is measured once more, and counts as slower only if it is so again. */
export async function measureForGate(
  names: readonly string[],
  tolerancePercent: number,
  measure: (names: readonly string[]) => Promise<Comparison[]>,
): Promise<Comparison[]> {
  const first = await measure(names)
  const suspects = first.filter(({ ratio }) => verdictOf(ratio, tolerancePercent) === 'slower')
  if (suspects.length === 0) return first
  const again = await measure(suspects.map(({ name }) => name))
  return first.map((one) => again.find(({ name, ratio }) => name === one.name && ratio < one.ratio) ?? one)
}
