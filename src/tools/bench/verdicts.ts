/**
 * The checks that all benchmarks share: whether runs meet an objective, keep their rate, or differ from other runs.
 * Runs on: main. Touches: nothing.
 */
import { type Bound, isHeld, marginShare } from './bound.js'
import { type Difference, spreadOf } from './statistics.js'

export interface BoundResult {
  readonly verdict: 'held' | 'missed'
  /** The value that was compared with the bound. */
  readonly measured: number
  /** See marginShare. */
  readonly marginPercent?: number
}

/** Checks one value per run. Returns undefined if there are no values, because an unmeasured objective never holds. */
export function checkValues(values: readonly number[], bound: Bound, by: 'median' | 'worst'): BoundResult | undefined {
  const spread = spreadOf(values)
  if (spread === undefined) return undefined
  const worst = bound.wanted === 'at most' ? spread.highest : spread.lowest
  const measured = by === 'worst' ? worst : spread.median
  const margin = marginShare(measured, bound)
  const verdict = isHeld(measured, bound) ? 'held' : 'missed'
  return { verdict, measured, ...(margin === undefined ? {} : { marginPercent: margin * 100 }) }
}

/** `share`: the rate that was reached, divided by the rate that was asked for. */
export function isRateKept(share: number): boolean {
  return share >= 0.98
}

/** `same` means within the noise. `too few` means that the runs give no interval. */
export type Change = 'better' | 'worse' | 'same' | 'too few'

/** A change counts if its whole interval lies on one side of `unchanged`: 1 for a ratio, 0 for a difference. */
export function changeOf({ interval }: Difference, unchanged: number, wanted: Bound['wanted']): Change {
  if (interval === undefined) return 'too few'
  if (interval[0] > unchanged) return wanted === 'at most' ? 'worse' : 'better'
  if (interval[1] < unchanged) return wanted === 'at most' ? 'better' : 'worse'
  return 'same'
}
