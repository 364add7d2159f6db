/**
 * How a group is getting on in one topic: its rate, its lag, and why it makes no progress.
 * Runs on: front-end threads. Touches: nothing.
 */
import type { PartitionLag } from '#core/wire/protocol/codecs.generated.js'

export interface Reading {
  /** Offsets committed, or -1 before the second sample. */
  readonly perS: number
  /** -1 if it is unknown. */
  readonly lagMs: number
  /** Why it makes no progress although records are waiting, or empty. */
  readonly stall: string
  /** The sums of its committed offsets, oldest first. */
  readonly samples: readonly (readonly [timeMs: number, position: number])[]
}

/** Clients commit only every few seconds, so a rate needs several samples. */
const maxSamples = 4
/** Longer than the commit interval of a group that keeps up. */
const stallMs = 30_000

/** `partitions` are those of one topic. */
export function readingOf(partitions: readonly PartitionLag[], before: Reading | undefined, nowMs: number): Reading {
  const position = partitions.reduce((sum, one) => sum + Math.max(one.committedOffset, one.logStartOffset), 0)
  const samples = [...(before?.samples ?? []), [nowMs, position] as const].slice(-maxSamples)
  const [sinceMs, earlier] = samples[0]!
  const perS = nowMs > sinceMs ? Math.max(0, (1000 * (position - earlier)) / (nowMs - sinceMs)) : -1
  const lagMs = partitions.reduce((worst, one) => Math.max(worst, one.lagMs), -1)
  const hasMember = partitions.some(({ memberId }) => memberId !== '')
  const isStalled = lagMs > stallMs && (!hasMember || (perS === 0 && samples.length === maxSamples))
  const stall = hasMember ? 'has members, but they commit nothing' : 'has no member that reads this topic'
  return { perS, lagMs, stall: isStalled ? stall : '', samples }
}
