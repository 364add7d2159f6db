/**
 * Whether a figure keeps its bound, and how far from it it is.
 * Runs on: main. Touches: nothing.
 */
export interface Bound {
  readonly wanted: 'at most' | 'at least'
  readonly bound: number
}

export function isHeld(measured: number, { wanted, bound }: Bound): boolean {
  return wanted === 'at most' ? measured <= bound : measured >= bound
}

/** The room that is left, as a share of the bound; negative when it is missed, undefined when the bound is 0. */
export function marginShare(measured: number, { wanted, bound }: Bound): number | undefined {
  if (bound === 0) return undefined
  return (wanted === 'at most' ? bound - measured : measured - bound) / bound
}
