/**
 * Keeps the committed offsets on the target in step with those on the source.
 * Runs on: main. Touches: the groups of both clusters.
 *
 * An offset is never set beyond what has been copied, because a consumer would find it out of range and skip or reread
 * everything. An offset is moved back only if it is still the one that this process wrote, so a group that has moved is
 * never rewound. The ledger records each partition in which a group was once no further on the target than on the
 * source. A group that is ahead without such a record has skipped records.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { expected, failure } from './failure.js'
import { type GroupOffset, Groups, type ListedGroup } from './kafka/groups.js'
import { type Bounds, placeText } from './kafka/partitions.js'
import type { Arrival, Ledger } from './ledger.js'
import type { PartitionCopy } from './partition-copy.js'
import { matchesAny, type Route } from './route.js'
import { inParallel } from './tasks.js'

export interface GroupProgress {
  readonly name: string
  readonly isActiveOnSource: boolean
  /**
   * `waiting`: some records that the group has read are not copied yet. `moved`: it runs on the target, or is further
   * ahead there. `early`: it runs on the target without having reached its source offsets. `skipped`: it is ahead on
   * the target, but its offsets never arrived there.
   */
  readonly state: 'copied' | 'waiting' | 'moved' | 'early' | 'skipped'
  /** Changes whenever the group commits on the source. */
  readonly offsetSum: number
  readonly problem?: StreamBusError
}

export type Copies = ReadonlyMap<string, { readonly copy: PartitionCopy; readonly source: Bounds | undefined }>

const groupsAtOnce = 16

export class GroupCopier {
  private readonly route: Route
  private readonly ledger: Ledger
  private readonly source: Groups
  private readonly target: Groups
  /** The offsets that this process wrote, by group and then by partition. */
  private written = new Map<string, Map<string, number>>()

  constructor(route: Route, ledger: Ledger) {
    this.route = route
    this.ledger = ledger
    this.source = new Groups(route.source)
    this.target = new Groups(route.target)
  }

  /** `copies` is keyed by `placeText`. Returns the groups that have an offset for any of them. */
  async sync(copies: Copies): Promise<GroupProgress[]> {
    const [listed, onTarget] = await Promise.all([this.source.list(), this.target.list()])
    const active = new Set(onTarget.filter(({ isActive }) => isActive).map(({ name }) => name))
    const chosen = listed.filter(
      ({ name, isShareGroup }) => !isShareGroup && !matchesAny(this.route.excludedGroups, name),
    )
    this.written = new Map(chosen.map(({ name }) => [name, this.written.get(name) ?? new Map()]))
    const arrivals: Arrival[] = []
    const all = await inParallel(chosen, groupsAtOnce, (group) =>
      this.syncOne(group, active.has(group.name), copies, arrivals).catch((error: unknown): GroupProgress[] => {
        return [{ name: group.name, isActiveOnSource: false, state: 'waiting', offsetSum: 0, problem: expected(error) }]
      }),
    )
    await this.ledger.noteArrivals(arrivals)
    return all.flat().sort((one, other) => (one.name < other.name ? -1 : 1))
  }

  private async syncOne(
    { name, isActive }: ListedGroup,
    isActiveOnTarget: boolean,
    copies: Copies,
    arrivals: Arrival[],
  ): Promise<GroupProgress[]> {
    const committed = (await this.source.offsetsOf(name)).filter((one) => copies.has(placeText(one)))
    if (committed.length === 0) return []
    const present = new Map((await this.target.offsetsOf(name)).map((one) => [placeText(one), one]))
    const written = this.written.get(name)!
    const changes: GroupOffset[] = []
    let [isWaiting, isAhead] = [false, false]
    const arrivalAt = (place: GroupOffset): Arrival => {
      return { entry: copies.get(placeText(place))!.copy.plan.entry, group: name, partition: place.partition }
    }
    const isNew = (place: GroupOffset) => !this.ledger.hasArrived(arrivalAt(place))
    const strays = new Map<string, number>()
    for (const one of committed) {
      const key = placeText(one)
      const { copy, source } = copies.get(key)!
      const { copiedOffset, coveredOffset, map } = copy
      isWaiting ||= coveredOffset < Math.min(one.offset, source?.endOffset ?? one.offset)
      if (copiedOffset < 0) continue
      const offset = map.targetOf(Math.min(one.offset, copiedOffset))
      const metadata = one.offset <= coveredOffset ? one.metadata : ''
      const now = present.get(key)
      if (now?.offset === offset && (now.metadata === metadata || isActiveOnTarget)) written.set(key, offset)
      else if (now === undefined || now.offset <= offset || (now.offset === written.get(key) && !isActiveOnTarget))
        changes.push({ ...one, offset, metadata })
      else isAhead = true
      if (now === undefined || !isNew(one)) continue
      if (now.offset <= offset) arrivals.push(arrivalAt(one))
      else if (!written.has(key)) strays.set(key, now.offset)
    }
    const progress = {
      name,
      isActiveOnSource: isActive,
      offsetSum: committed.reduce((sum, { offset }) => sum + offset, 0),
    }
    const problem = strays.size === 0 ? undefined : await this.skipOf(name, strays, copies)
    if (problem !== undefined) return [{ ...progress, state: 'skipped', problem }]
    if (isActiveOnTarget) return [{ ...progress, state: changes.length > 0 || isWaiting ? 'early' : 'moved' }]
    await this.target.commit(name, changes)
    for (const change of changes) written.set(placeText(change), change.offset)
    for (const change of changes) if (!present.has(placeText(change)) && isNew(change)) arrivals.push(arrivalAt(change))
    return [{ ...progress, state: isWaiting ? 'waiting' : isAhead ? 'moved' : 'copied' }]
  }

  /**
   * `strays` holds the group's offsets on the target. Reads the source again, because another process may have copied
   * newer offsets.
   */
  private async skipOf(
    name: string,
    strays: ReadonlyMap<string, number>,
    copies: Copies,
  ): Promise<StreamBusError | undefined> {
    const { source, target } = this.route
    const skips = (await this.source.offsetsOf(name)).flatMap((one) => {
      const key = placeText(one)
      const now = strays.get(key)
      if (now === undefined) return []
      const { copy, source: bounds } = copies.get(key)!
      const due = copy.map.targetOf(Math.max(one.offset, bounds?.startOffset ?? 0))
      const where = `In ${key} it is at ${now} on ${target.name}, and at ${one.offset} on ${source.name}`
      return now > due ? [`${where}${due === one.offset ? '' : `, which is ${due} on ${target.name}`}.`] : []
    })
    if (skips.length === 0) return undefined
    const more = skips.length === 1 ? '' : ` It is ahead in ${skips.length} partitions.`
    const reset = `Stop it, and reset those partitions to earliest on ${target.name}; the copy then sets its offsets.`
    return failure(
      `group ${name} ran on ${target.name} before its offsets had arrived, and may have skipped records`,
      `${skips[0]}${more} ${reset} To leave it where it is, use --exclude-groups.`,
    )
  }
}
