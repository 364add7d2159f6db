/**
 * Warnings about conditions that don't stop a migration but may need an operator.
 * Runs on: main. Touches: both clusters, reading.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { spanText } from '#core/base/text/quantities.js'
import { expected } from './failure.js'
import { brokerSettingOf } from './kafka/admin.js'
import type { Place } from './kafka/cluster.js'
import { type GroupOffset, Groups, type ListedGroup } from './kafka/groups.js'
import { allBoundsOf, type Bounds, boundsOf, placeText } from './kafka/partitions.js'
import { mapOf } from './ledger.js'
import { someOf } from './progress.js'
import type { Route } from './route.js'
import { inParallel } from './tasks.js'
import { type BegunPlan, placesOf, rescueHint } from './topic-plans.js'

export function transactionHint({ keepsOffsets }: Route): string {
  const how = keepsOffsets
    ? 'find it with "kafka-transactions.sh list", and use its command forceTerminateTransaction'
    : 'use "streambus transaction list" and "streambus transaction abort"'
  return `If its producer is gone, a transaction ends at its timeout. To end it sooner, ${how}.`
}

/**
 * `before` is keyed by `placeText`, and was read before the groups' offsets. The bounds are read again afterwards, so
 * that clients which are simply making progress trigger neither warning.
 */
export async function sourceWarnings(
  route: Route,
  before: ReadonlyMap<string, Place & Bounds>,
  offsets: readonly (GroupOffset & { readonly group: string })[],
): Promise<string[]> {
  const places = [...before.values()]
  const outcomes = await boundsOf(route.source, places)
  const now = new Map(
    outcomes.flatMap((one, at) => (StreamBusError.is(one) ? [] : [[placeText(places[at]!), one] as const])),
  )
  const held = [...now]
    .filter(([key, { stableOffset }]) => stableOffset < before.get(key)!.endOffset)
    .map(([key]) => key)
  const beyond = new Map<string, string>()
  for (const one of offsets) {
    const { endOffset = one.offset } = now.get(placeText(one)) ?? {}
    if (one.offset <= endOffset) continue
    const what = `group ${one.group} has committed ${one.offset} in ${placeText(one)}, which ends at ${endOffset}`
    beyond.set(one.group, `${what}. Such offsets are set to the end on ${route.target.name}, without their metadata.`)
  }
  const open = `${someOf(held)}: a transaction is open, and the copy waits for it. ${transactionHint(route)}`
  return [...(held.length === 0 ? [] : [open]), ...beyond.values()]
}

/** What StreamBus reports unless it has offsetsRetentionMs. */
const foreverMinutes = 36_500 * 24 * 60

/** A group that rarely runs loses its position if the target expires offsets sooner than the source. */
export async function offsetRetentionWarnings(route: Route, groupCount: number): Promise<string[]> {
  const { source, target, keepsOffsets } = route
  const key = 'offsets.retention.minutes'
  const [before, after] = await Promise.all([brokerSettingOf(source, key), brokerSettingOf(target, key)])
  if (typeof after !== 'string' || Number(after) >= foreverMinutes) return []
  const span = (minutes: string): string => spanText(Number(minutes) * 60_000)
  const what = `${target.name} forgets the offsets of an unused group after ${span(after)}`
  if (StreamBusError.is(before) && groupCount > 0)
    return [`${what}. Check that ${key} isn't higher on ${source.name}, which didn't show it.`]
  if (typeof before !== 'string' || !(Number(before) > Number(after))) return []
  const setting = keepsOffsets ? `offsetsRetentionMs: ${Number(before) * 60_000}` : `${key}=${before}`
  return [
    `${what}, and ${source.name} after ${span(before)} (${key}=${before}). ` +
      `Set ${setting} on every broker of ${target.name}.`,
  ]
}

/** Warns about source records past the end of finished copies. */
export async function leftRecordWarnings({ source }: Route, plans: readonly BegunPlan[]): Promise<string[]> {
  const places = plans.flatMap(({ source: topic, entry: { endOffsets } }) =>
    endOffsets === undefined
      ? []
      : placesOf(topic).map((place) => ({ ...place, copiedOffset: endOffsets[place.partition] ?? 0 })),
  )
  const bounds = await allBoundsOf(source, places).catch(expected)
  if (StreamBusError.is(bounds))
    return [`It is unknown whether records were left on ${source.name}: ${bounds.message}.`]
  const left = places.flatMap((place, at) => {
    const { startOffset, endOffset } = bounds[at]!
    const offset = Math.max(startOffset, place.copiedOffset)
    return endOffset > offset ? [`${placeText(place)} (${endOffset - offset} from offset ${offset})`] : []
  })
  return left.length === 0 ? [] : [`${source.name} has records that were not copied: ${someOf(left)}. ${rescueHint}`]
}

/**
 * Warns about groups that use finished topics on the source. A stopped group is reported only until its offsets on the
 * target have passed those on the source.
 */
export async function leftGroupWarnings({ source, target }: Route, plans: readonly BegunPlan[]): Promise<string[]> {
  const entries = new Map(plans.filter(({ state }) => state === 'finished').map(({ name, entry }) => [name, entry]))
  if (entries.size === 0) return []
  const [old, moved] = [new Groups(source), new Groups(target)]
  const warningOf = async ({ name, isActive, isShareGroup }: ListedGroup): Promise<string[]> => {
    const offsets = isShareGroup ? [] : (await old.offsetsOf(name)).filter(({ topic }) => entries.has(topic))
    if (offsets.length === 0) return []
    if (isActive) return [`group ${name} still runs on ${source.name}. Unless it is meant to stay there, stop it.`]
    const present = new Map((await moved.offsetsOf(name)).map((one) => [placeText(one), one.offset]))
    const ahead = offsets.filter((one) => {
      const entry = entries.get(one.topic)!
      const offset = Math.min(one.offset, entry.endOffsets![one.partition] ?? 0)
      return mapOf(entry, one.partition).targetOf(offset) > (present.get(placeText(one)) ?? Number.POSITIVE_INFINITY)
    })
    const what = `group ${name} is further on ${source.name} than on ${target.name}, in ${someOf(ahead.map(placeText))}`
    return ahead.length === 0 ? [] : [`${what}. It will read those records again.`]
  }
  try {
    return (await inParallel(await old.list(), 16, warningOf)).flat().sort()
  } catch (error) {
    return [`The groups couldn't be compared: ${expected(error).message}.`]
  }
}
