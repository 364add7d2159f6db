/**
 * Turns the probes' waits into seconds lost, for each fault and for a year of faults.
 * Runs on: the clients' host. It is part of the checker, which imports nothing of the product.
 *
 * A second is lost if a record that was sent in it wasn't both acknowledged and read back within a second.
 */
import { episodeAt } from '../checker.js'
import type { Episode, Ledger } from '../ledger.js'

export interface Cost {
  readonly lostSeconds: number
  /** Among the records that didn't fail. */
  readonly longestWaitMs: number
}

const answerMs = 1000
const secondsPerYear = 365 * 86_400

/** What these clients lost together in one episode, or, with `undefined`, outside all of them. */
export function costOf(ledgers: readonly Ledger[], episodes: readonly Episode[], episode: Episode | undefined): Cost {
  const lost = new Set<number>()
  let longestWaitMs = 0
  for (const ledger of ledgers) {
    for (const [id, sentAtMs] of ledger.sentAtMs.entries()) {
      const waitMs = ledger.waitMsOf(id)
      if (waitMs <= Math.min(answerMs, longestWaitMs) || episodeAt(episodes, sentAtMs) !== episode) continue
      if (waitMs > answerMs) lost.add(Math.floor(sentAtMs / 1000))
      if (waitMs < Infinity) longestWaitMs = Math.max(longestWaitMs, waitMs)
    }
  }
  return { lostSeconds: lost.size, longestWaitMs }
}

/** The seconds that a year loses, if each kind of fault comes so often and costs the mean of its episodes. */
export function lostPerYear(kinds: readonly { readonly perYear: number; readonly costs: readonly Cost[] }[]): number {
  const mean = (costs: readonly Cost[]) => costs.reduce((sum, { lostSeconds }) => sum + lostSeconds, 0) / costs.length
  return kinds.reduce((sum, { perYear, costs }) => sum + perYear * mean(costs), 0)
}

/** Rounded down. */
export function uptimeText(lostSeconds: number): string {
  return `${(Math.floor((1 - lostSeconds / secondsPerYear) * 1e6) / 1e4).toFixed(4)} %`
}
