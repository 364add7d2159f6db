/**
 * Reservations: where new records begin after a leap. A point has one before the topic opens, so that the next
 * restore or promotion leaps beyond those records even if no point has them.
 * Runs on: the archive worker. Touches: nothing.
 */
import type { Catalog, CatalogTopic, PointHead, Reservation } from './catalog.js'
import { longLeap } from './record-counts.js'

/** A forced promotion can't know of the restores that its region hasn't confirmed, so it leaps beyond several. */
export const promotionLeap = 5 * longLeap

/** For a topic that no point ever got, or a standby that never returns. */
const maxAgeMs = 30 * 86_400_000

/** Whether the topic records all that the reservation does. An earlier one of its name may end at the same offsets. */
export function covers(topic: CatalogTopic, { name, lineage, ends, losses }: Reservation): boolean {
  if (topic.name !== name || topic.state === 'restoring' || topic.losses < losses) return false
  const leads = ends.map((end, partition) => (topic.partitions[partition]?.end ?? -1) - end)
  return leads.every((lead) => lead >= 0) && (topic.lineage === lineage || leads.some((lead) => lead > 0))
}

/** A restore that another archivist continues may leap further than it first reserved. */
const keyOf = ({ lineage, ends, losses, promotion }: Reservation): string => [lineage, promotion, losses, ends].join()

/** Returns those of `wanted` that `known` lacks. */
export function missingFrom(known: readonly Reservation[] = [], wanted: readonly Reservation[] = []): Reservation[] {
  const keys = new Set(known.map(keyOf))
  return wanted.filter((one) => !keys.has(keyOf(one)))
}

/** Returns the names whose unconfirmed restores together leap as far as the other region's promotion would. */
export function namesBeyondPromotion(unconfirmed: readonly Reservation[], wanted: readonly Reservation[]): string[] {
  const earlierOf = byName(unconfirmed.filter(({ promotion }) => promotion === undefined))
  // The earliest one has leapt too.
  const isBeyond = ({ name, ends }: Reservation): boolean =>
    earlierOf(name).some((one) => ends.some((end, at) => end - (one.ends[at] ?? end) + longLeap >= promotionLeap))
  return wanted.filter(isBeyond).map(({ name }) => name)
}

export function unionOf(known: readonly Reservation[] = [], more: readonly Reservation[] = []): Reservation[] {
  return [...known, ...missingFrom(known, more)]
}

export function withReservations(catalog: Catalog, more: readonly Reservation[]): Catalog {
  return { ...catalog, head: { ...catalog.head, reservations: unionOf(catalog.head.reservations, more) } }
}

/** Returns a function that finds the reservations of a topic's name. */
export function byName(reservations: readonly Reservation[] = []): (name: string) => readonly Reservation[] {
  const found = new Map<string, Reservation[]>()
  for (const one of reservations) found.set(one.name, [...(found.get(one.name) ?? []), one])
  return (name) => found.get(name) ?? []
}

/**
 * Returns the reservations of the next point. `peer` has those of the other region's newest point. The primary keeps
 * one until a whole point covers it and the other region has it. That region keeps it until it has copied the topic and
 * the primary has dropped it.
 */
export function nextReservations(
  { head, topics }: Pick<Catalog, 'head' | 'topics'>,
  parent: PointHead | undefined,
  peer: readonly Reservation[] | undefined,
): readonly Reservation[] | undefined {
  const { role, hasPeer, isUnpaired, isPromoting } = head.region
  const all = unionOf(parent?.reservations, role === 'primary' ? [] : peer)
  if (all.length === 0) return undefined
  const named = new Map([...topics.values()].map((topic) => [topic.name, topic]))
  const unshared = new Set(missingFrom(peer, all))
  const mayDrop = (one: Reservation): boolean => {
    // A promotion computes its leap from them, and the topics that have leapt would cover them.
    if (role !== 'primary') return isPromoting !== true && unshared.has(one)
    return head.isWhole && (hasPeer !== true || isUnpaired === true || !unshared.has(one))
  }
  const isCovered = (one: Reservation): boolean => named.has(one.name) && covers(named.get(one.name)!, one)
  const kept = all.filter((one) => head.timeMs - one.timeMs < maxAgeMs && !(mayDrop(one) && isCovered(one)))
  return kept.length === 0 ? undefined : kept
}
