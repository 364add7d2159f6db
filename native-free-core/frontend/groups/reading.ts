/**
 * How a group is getting on in one topic: its rate, its lag, and why it makes no progress.
 * Runs on: front-end threads. Touches: nothing.
 */
import type { PartitionLag } from '#core/wire/protocol/codecs.generated.js'

export interface Reading {
  /** Records committed, or -1 before the second sample. */
  readonly perS: number
  /** -1 if it is unknown. */
  readonly lagMs: number
  /** Why it makes no progress although records are waiting, or empty. */
  readonly stall: string
  /** How many records it has committed since its first sample, oldest first. */
  readonly samples: readonly (readonly [timeMs: number, position: number])[]
  /** Where it is in each partition, by number. */
  readonly offsets: readonly number[]
}

/** Clients commit only every few seconds, so a rate needs several samples. */
const maxSamples = 4
/** Longer than the commit interval of a group that keeps up. */
const stallMs = 30_000

export function positionOf({ committedOffset, logStartOffset }: PartitionLag): number {
  return Math.max(committedOffset, logStartOffset)
}

/** `partitions` are those of one topic, in which the group has committed `records` since `before`. */
export function readingOf(
  partitions: readonly PartitionLag[],
  records: number,
  before: Reading | undefined,
  nowMs: number,
): Reading {
  const position = (before?.samples.at(-1)?.[1] ?? 0) + records
  const offsets: number[] = []
  for (const one of partitions) offsets[one.partition] = positionOf(one)
  const samples = [...(before?.samples ?? []), [nowMs, position] as const].slice(-maxSamples)
  const [sinceMs, earlier] = samples[0]!
  const perS = nowMs > sinceMs ? Math.max(0, (1000 * (position - earlier)) / (nowMs - sinceMs)) : -1
  const lagMs = partitions.reduce((worst, one) => Math.max(worst, one.lagMs), -1)
  const hasMember = partitions.some(({ memberId }) => memberId !== '')
  const isStalled = lagMs > stallMs && (!hasMember || (perS === 0 && samples.length === maxSamples))
  const stall = hasMember ? 'has members, but they commit nothing' : 'has no member that reads this topic'
  return { perS, lagMs, stall: isStalled ? stall : '', samples, offsets }
}
