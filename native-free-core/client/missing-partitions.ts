/**
 * Finds and names the partitions that a partial description lacks, because they can't be reached.
 * Runs on: clients, browsers, front-end threads. Touches: nothing.
 */
import type { PartitionDetail, PartitionLag } from '#core/wire/protocol/codecs.generated.js'

type Place = Pick<PartitionLag, 'topic' | 'partition'>

const maxNamed = 10

export function missingOfTopic(partitions: readonly PartitionDetail[]): number[] {
  return partitions.filter(({ highWatermark }) => highWatermark < 0).map(({ partition }) => partition)
}

/** The totals are -1 while a partition is missing, so that nobody takes the rest for the whole. */
export function totalLagOf(partitions: readonly PartitionLag[]) {
  const missingPartitions: Place[] = []
  let [lagRecords, lagMs] = [0, 0]
  for (const one of partitions) {
    if (one.endOffset < 0) missingPartitions.push({ topic: one.topic, partition: one.partition })
    lagRecords += one.lagRecords
    lagMs = Math.max(lagMs, one.lagMs)
  }
  if (missingPartitions.length > 0) lagRecords = lagMs = -1
  return { lagRecords, lagMs, isExact: partitions.every(({ isExact }) => isExact), missingPartitions }
}

/** Returns a sentence such as `orders partitions 1, 4 can't be reached`. */
export function missingText(places: readonly Place[]): string {
  const named = places.slice(0, maxNamed)
  const texts = Array.from(new Set(named.map(({ topic }) => topic)), (topic) => {
    const numbers = named.filter((one) => one.topic === topic).map(({ partition }) => partition)
    return `${topic} partition${numbers.length > 1 ? 's' : ''} ${numbers.join(', ')}`
  })
  if (places.length > maxNamed) texts.push(`${places.length - maxNamed} more`)
  return `${texts.join(' and ')} can't be reached`
}
