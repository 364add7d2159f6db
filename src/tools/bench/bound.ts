/**
 * Checks whether a figure is within its bound, and by what margin.
 * Runs on: main. Touches: nothing.
 */
export interface Bound {
  readonly wanted: 'at most' | 'at least'
  readonly bound: number
}

export function isHeld(measured: number, { wanted, bound }: Bound): boolean {
  return wanted === 'at most' ? measured <= bound : measured >= bound
}

/** Returns the margin as a fraction of the bound: negative if the bound is missed, undefined if the bound is 0. */
export function marginShare(measured: number, { wanted, bound }: Bound): number | undefined {
  if (bound === 0) return undefined
  return (wanted === 'at most' ? bound - measured : measured - bound) / bound
}
