/**
 * How many partitions a broker leads and holds, and the words for such figures.
 * Runs on: main. Touches: nothing.
 */
import { roundedSpanText } from '#core/base/text/quantities.js'
import type { MetadataImage, PartitionPlace } from '../metadata/metadata-image.js'
import { PlacementIndex } from '../placement/placement-index.js'
import type { SetImage } from '../placement/cluster-image.js'
import { brokersAt } from '../placement/placement-change.js'

export interface Share {
  readonly leads: number
  readonly holds: number
}

export function shareOf(image: MetadataImage, brokerId: number, leaderOf: (set: SetImage) => number): Share {
  const placementIndex = PlacementIndex.of(image)
  const count = (sets: readonly SetImage[]) =>
    sets.reduce((sum, set) => sum + placementIndex.at(set).length, placementIndex.at({ brokerId }).length)
  const held = image.cluster!.sets.filter((set) => brokersAt(image.cluster!, set).includes(brokerId))
  return { leads: count(held.filter((set) => leaderOf(set) === brokerId)), holds: count(held) }
}

export function nameOf({ topic, partition }: PartitionPlace): string {
  return `${topic.name}-${partition.partition}`
}

/** "set 1", "sets 1, 2 and 4", or the first few and how many more. */
export function listed(noun: string, items: readonly (string | number)[]): string {
  const all = [...new Set(items)].sort((a, b) => (a < b ? -1 : 1))
  if (all.length === 1) return `${noun} ${all[0]}`
  const shown = all.length > 9 ? [...all.slice(0, 8), `${all.length - 8} more`] : all
  return `${noun}s ${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}`
}

/** "3 partitions of topics audit and orders". */
export function partitionsText(places: readonly PartitionPlace[]): string {
  const topics = listed(
    'topic',
    places.map(({ topic }) => topic.name),
  )
  return `${places.length} partition${places.length === 1 ? '' : 's'} of ${topics}`
}

/** Whole seconds, minutes or hours, and never days. */
export function spanText(durationMs: number): string {
  return roundedSpanText(Math.round(durationMs / 1000) * 1000, Number.POSITIVE_INFINITY)
}
