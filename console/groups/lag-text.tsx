/**
 * Shows the sentence about a group's lag, coloured by severity.
 * Runs on: browsers. Touches: nothing.
 */
import { countOf } from '../words.js'
import { type LagTrack, lagSentence } from './lag.js'

interface LagProps {
  readonly track: LagTrack
  readonly memberCount: number
  /** Partitions whose lag is not known. */
  readonly unreachable?: number
}

export function Lag({ track, memberCount, unreachable = 0 }: LagProps) {
  if (unreachable > 0)
    return <span class="lag bad">lag not known: {countOf(unreachable, 'partition')} can’t be reached</span>
  const { tone, text } = lagSentence(track, memberCount)
  return <span class={`lag ${tone}`}>{text}</span>
}
