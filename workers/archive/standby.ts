/**
 * A standby is a restore that doesn't finish. It applies each whole point of the primary up to the stable ends:
 *
 *   read the primary's newest whole point -> stage it -> note that -> follow access entries and topics -> fill
 *
 * A promotion finishes the staged point. The first copy reads the primary's archive directly, and can't be promoted.
 * Runs on: the archivist. Touches: both stores, the metadata, the archive workers of all brokers.
 */
import type { ArchiveProblem } from '#core/archive/archive-api.js'
import {
  type Catalog,
  type CatalogTopic,
  type PointLink,
  refOf,
  type Reservation,
  type StoredCatalog,
  userTopicsOf,
} from '#core/archive/catalog.js'
import { ownSettings } from '#core/archive/access-entries.js'
import {
  claimedTerm,
  claimsWrites,
  outranks,
  ownRegion,
  regionIn,
  startOverNameOf,
} from '#core/archive/region-ranks.js'
import { byName, missingFrom, promotionLeap, unionOf } from '#core/archive/reservations.js'
import { isTiered } from '#core/base/config/topic-config.js'
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type RegionImage, regionOf } from '#core/cluster/metadata/archive-image.js'
import type { Archives, Place } from './archives.js'
import { changePlan, producerIdFloorOf, revisionOf } from './cluster-calls.js'
import { fencedBy } from './fencing.js'
import type { FillTarget } from './filler.js'
import { dropOtherOffsets, restoreOffsets } from './group-offsets.js'
import type { ArchiveHost } from './host.js'
import { checkInvariants } from './invariants.js'
import { listText, problemOf, refusal } from './refusal.js'
import type { Regions } from './regions.js'
import { Reserver } from './reserver.js'
import type { Rounds } from './rounds.js'
import { Staging } from './staging.js'
import { logEnds, StandbyTopics } from './standby-topics.js'
import { QueueRestore } from './stored-queues.js'
import { copyTables, hasLogins, wouldExpose } from './stored-tables.js'
import { type FillOutcome, fillOnce, followStarts } from './topic-copies.js'
import { followSchemas } from './stored-schemas.js'

const noLogins: ArchiveProblem = {
  code: 'OTHER',
  severity: 'error',
  what: 'The primary asks for a login, but this standby does not. It serves no records, and cannot take over.',
  remedy: 'Set tokensFile on its brokers, and restart them.',
}

export class Standby {
  /** While the first copy or a promotion is under way, or filling fails. */
  outcome: FillOutcome | undefined
  /** The standby has everything that the primary had at this time. */
  followedMs: number | undefined
  /** Set by the first step. A cluster that becomes a standby again needs a new instance. */
  isUsed = false
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly rounds: Rounds
  private readonly regions: Regions
  private readonly topics: StandbyTopics
  private readonly staging: Staging
  private readonly reserver: Reserver
  /** The point of the first copy, and whether that is complete. */
  private first: { readonly catalog: StoredCatalog; isDone: boolean } | undefined
  /** The staged point that has been applied. */
  private appliedName = ''
  /** Why it lacks users, ACLs, quotas or settings of the point that it has applied. */
  private accessProblems: readonly ArchiveProblem[] = []
  private followedSchemas = ''
  /** A forced promotion leaps beyond these. The staged point may be from before their restores. */
  private reservations: readonly Reservation[] = []

  constructor(host: ArchiveHost, archives: Archives, rounds: Rounds, regions: Regions) {
    this.host = host
    this.archives = archives
    this.rounds = rounds
    this.regions = regions
    this.topics = new StandbyTopics(host, rounds)
    this.staging = new Staging(host, archives)
    this.reserver = new Reserver(host, archives, rounds, regions)
  }

  get problems(): readonly ArchiveProblem[] {
    return regionOf(this.host.image()).isHidden === true ? [noLogins, ...this.accessProblems] : this.accessProblems
  }

  /** Returns whether to continue at once. */
  async step(): Promise<boolean> {
    const [region, revision] = [regionOf(this.host.image()), revisionOf(this.host)]
    const isFirstStep = !this.isUsed
    this.isUsed = true
    if (isFirstStep && region.staged === undefined) {
      // The first copy counts as having caught up, so its point may not be older than the command.
      await this.regions.tryReadPeer()
      return true
    }
    const { peer } = this.regions
    if (region.change === 'promote') return this.promote(region, revision)
    if (await this.reviewHiding(peer, region, revision)) return true
    const whole = peer && (await this.followedPoint(peer, region))
    const { staged } = region
    const isPending = staged !== undefined && staged.isOwn !== true && staged.name !== this.appliedName
    const isNewer =
      whole !== undefined && (staged === undefined || staged.isOwn === true || whole.number > staged.number)
    if (isPending) {
      const isMoving = await this.applyStaged(staged.name, revision).catch((error: unknown) => {
        if (!isNewer || StreamBusError.from(error).name !== 'ARCHIVE_DAMAGED') throw error
        return false
      })
      if (isMoving || this.appliedName === staged.name) return true
      // Staging again replaces a copy that was lost.
      this.staging.forgetCopies()
    }
    if (isNewer)
      return staged === undefined && this.first?.isDone !== true
        ? this.copyFirst(whole, region, revision)
        : this.stage(whole, region, revision)
    if (isPending || staged?.isOwn === true) return false
    if (staged !== undefined && peer?.number === staged.number) this.followedMs = peer.currentMs
    if (staged === undefined || whole?.region.isLast !== true) {
      if (peer?.region.role !== 'standby' || claimsWrites(peer.region)) return false
      throw refusal(
        'neither region takes writes, because both are standbys',
        'Run `streambus region promote --force` in the one that is less behind. If neither has caught up, see ' +
          'docs/operating/regions.md',
      )
    }
    await this.requireAccessEntries(staged.name, revision)
    await changePlan(this.host, revision, { region: { ...region, change: 'promote' } })
    return true
  }

  /** A standby that lacks logins goes on copying, because the records matter more. Returns whether the plan changed. */
  private async reviewHiding(peer: PointLink | undefined, region: RegionImage, revision: number): Promise<boolean> {
    const { staged } = region
    const isCopy = staged !== undefined && staged.isOwn !== true
    const head = peer ?? (isCopy ? (await this.archives.at('staged').catalog(staged.name)).head : undefined)
    const isHidden = (head !== undefined && wouldExpose(this.host, head)) || undefined
    // Without a point to go by, only logins end the hiding.
    if (isHidden === region.isHidden || (head === undefined && !hasLogins(this.host))) return false
    await changePlan(this.host, revision, { region: { ...region, isHidden } })
    return true
  }

  /** After a planned switch, the other region would delete every setting that this one has refused. */
  private async requireAccessEntries(name: string, revision: number): Promise<void> {
    await this.followAccessEntries('staged', await this.archives.at('staged').catalog(name), revision, false)
    if (this.problems.length === 0) return
    const remedy =
      'Give both clusters the same release and configuration, or call the switch off with `streambus --server ' +
      'OTHER_REGION region promote --force`'
    throw refusal('the planned switch would lose logins or a setting that were not copied', remedy)
  }

  /** The newest whole point, unless it is from before this region last was the primary. */
  private async followedPoint(peer: PointLink, { term, firstPoint = 0 }: RegionImage): Promise<PointLink | undefined> {
    if (peer.lastWhole < Math.max(peer.horizon, firstPoint)) return undefined
    const whole = peer.isWhole ? peer : await this.archives.at('peer').link(peer, peer.lastWhole)
    // The other region has called its switch off.
    const isRevoked = whole.region.isLast === true && claimsWrites(peer.region)
    return whole.region.term >= term && !isRevoked ? whole : undefined
  }

  private async copyFirst(whole: PointLink, region: RegionImage, revision: number): Promise<boolean> {
    if (this.first === undefined) {
      const catalog = await this.archives.at('peer').catalog(whole.name)
      await changePlan(this.host, revision, { region: { ...region, firstPoint: whole.number } })
      this.first = { catalog, isDone: false }
      return true
    }
    const { first } = this
    const isMoving = await this.apply('peer', first.catalog, revision)
    first.isDone = this.outcome === undefined
    // The primary may have given up the point meanwhile.
    if (!isMoving && !first.isDone) this.first = undefined
    return isMoving || first.isDone
  }

  private async stage(whole: PointLink, region: RegionImage, revision: number): Promise<boolean> {
    const source = await this.archives.at('peer').catalog(whole.name)
    const { staged } = region
    const isNewArchive = staged !== undefined && staged.isOwn !== true && staged.archiveId !== whole.archiveId
    if (isNewArchive && !(await this.keepTiered(startOverNameOf(whole.eras[0]!)))) return false
    const ends = await logEnds(this.host)
    const copies = new Map(userTopicsOf(source).map((topic) => [topic, this.topics.copyOf(topic, ends)]))
    const catalog = await this.staging.stage(source, (topic, number) => {
      if (topic.state === 'restoring') return Infinity
      const partitionId = copies.get(topic)?.partitions[number]?.partitionId
      if (partitionId === undefined || ends.has(partitionId)) return ends.get(partitionId ?? -1) ?? 0
      throw new StreamBusError('NOT_LEADER_OR_FOLLOWER', `${topic.name}-${number} has no leader`)
    })
    // A promotion must be able to finish the staged point without the other region.
    checkInvariants(this.host, () =>
      assert(this.staging.hasCopied(catalog), 'a staged point names only copied objects'),
    )
    await changePlan(this.host, revision, {
      region: { ...region, term: whole.region.term, staged: refOf(catalog), fork: undefined },
    })
    this.archives.at('staged').remember(catalog)
    this.first = undefined
    if (region.staged === undefined) this.rounds.runSoon()
    return true
  }

  /** Following the primary's new archive drops the older tiered records here too. Returns whether they are safe. */
  private async keepTiered(name: string): Promise<boolean> {
    const { catalog, backlogBytes } = await this.rounds.request({})
    const tiered = userTopicsOf(catalog).filter(({ configs }) => isTiered(configs))
    if (tiered.length === 0 || Object.hasOwn(catalog.head.pins, name)) return true
    if (backlogBytes > 0) return false
    const pin = (next: Catalog): Catalog => ({
      ...next,
      head: { ...next.head, pins: { ...next.head.pins, [name]: next.head.number } },
    })
    await this.rounds.request({ edits: [pin] })
    const names = listText(tiered.map((topic) => topic.name))
    this.host.log(
      'warn',
      `archive: the primary has started over; the point named ${name} keeps the records of ${names}`,
    )
    return true
  }

  private async applyStaged(name: string, revision: number): Promise<boolean> {
    const catalog = await this.archives.at('staged').catalog(name)
    const isMoving = await this.apply('staged', catalog, revision)
    if (this.outcome !== undefined) return isMoving
    this.appliedName = name
    this.followedMs = catalog.head.timeMs
    await this.staging.clear(catalog)
    return true
  }

  /** Fills for a few seconds, and returns whether that made progress. `outcome` is undefined once all is there. */
  private async apply(place: Place, catalog: StoredCatalog, revision: number, isLossy?: boolean): Promise<boolean> {
    const { host } = this
    await this.followAccessEntries(place, catalog, revision, isLossy)
    const targets = await this.follow(catalog, revision, isLossy)
    const before = this.outcome?.progress.doneBytes
    const outcome = await fillOnce(host, catalog, { place, point: catalog.name, targets })
    if (outcome.isDone) await followStarts(host, catalog, targets)
    this.outcome = outcome.isDone ? undefined : outcome
    return outcome.progress.doneBytes !== before && outcome.problems.length === 0
  }

  /**
   * A lasting failure holds up neither records nor a forced promotion, and the next point tries again. It stops a
   * planned switch, after which the other region would follow these outdated access entries.
   */
  private async followAccessEntries(
    place: Place,
    { head }: StoredCatalog,
    revision: number,
    isLossy?: boolean,
  ): Promise<void> {
    try {
      const refused = await copyTables(this.host, this.archives.at(place).objects, head, ownSettings, revision)
      const schemas = `${head.tables?.schemas?.name} ${isLossy}`
      if (schemas !== this.followedSchemas)
        await followSchemas(this.host, this.archives.at(place).objects, head, isLossy === true)
      this.followedSchemas = schemas
      this.accessProblems = refused
    } catch (error) {
      if (StreamBusError.from(error).retriable || isLossy === false) throw error
      const problem = problemOf("This region's schemas, users, ACLs, quotas and settings are out of date", error)
      if (isLossy === true) this.host.log('warn', `archive: ${problem.what}`)
      this.accessProblems = [problem]
      this.staging.forgetCopies()
    }
  }

  /** `isLossy` is set in a promotion, which fills up to the ends and not only to the stable ends. */
  private async follow(catalog: StoredCatalog, revision: number, isLossy?: boolean): Promise<FillTarget[]> {
    const leapOf = isLossy === true ? this.leapsFrom(catalog) : undefined
    const lossesOf = (topic: CatalogTopic): number => (leapOf?.(topic) ?? topic).losses
    const targets = await this.topics.follow(catalog, await logEnds(this.host), revision, lossesOf)
    if (isLossy === undefined) return targets
    return targets.map((target) => {
      const source = catalog.topics.get(target.sourceId)!
      return { ...target, ends: leapOf?.(source).ends ?? source.partitions.map(({ end }) => end) }
    })
  }

  /** Returns a function that says where a forced promotion continues each topic. */
  private leapsFrom(catalog: StoredCatalog): (topic: CatalogTopic) => Reservation {
    const [leaps, reservedOf] = [this.leapsSince(catalog), byName(this.reservations)]
    const [promotion, timeMs] = [this.promotionId(), this.host.clock.timeMs()]
    return ({ name, lineage, partitions, losses }) => {
      const reserved = reservedOf(name)
      const endOf = (end: number, at: number): number =>
        Math.max(end + leaps * promotionLeap, ...reserved.map(({ ends }) => (ends[at] ?? 0) + promotionLeap))
      const ends = partitions.map(({ end }, at) => endOf(end, at))
      const allLosses = Math.max(losses + leaps, ...reserved.map((one) => one.losses + 1))
      return { name, lineage, ends, losses: allLosses, timeMs, promotion }
    }
  }

  private promotionId(): string {
    return `${this.host.image().clusterId}:${revisionOf(this.host)}`
  }

  /** Returns whether there are new ones. */
  private async learnReservations(): Promise<boolean> {
    const known = unionOf((await this.archives.noted())?.head.reservations, this.archives.peerReservations)
    const news = missingFrom(this.reservations, known).filter(({ promotion }) => promotion !== this.promotionId())
    this.reservations = [...this.reservations, ...news]
    return news.length > 0
  }

  private async promote(region: RegionImage, archiveRevision: number): Promise<boolean> {
    const { host, regions } = this
    const { staged, term, peerId } = region
    const place = staged!.isOwn === true ? 'own' : 'staged'
    const repository = this.archives.at(place)
    const catalog = await repository.catalog(staged!.name)
    // After a switch that this region began, the other one may have taken writes.
    const isLossy = catalog.head.region.isLast !== true || place === 'own'
    if (isLossy && region.isForced !== true) {
      // The new term must be above the other region's claim. As a standby, that one follows its own term too.
      const other = regions.peer?.region
      const claimed = other === undefined ? 0 : claimsWrites(other) ? claimedTerm(other) : other.term - 1
      await changePlan(host, archiveRevision, { region: { ...region, term: Math.max(term, claimed), isForced: true } })
      this.rounds.runSoon()
      return true
    }
    if (isLossy) await this.learnReservations()
    const isMoving = await this.apply(place, catalog, archiveRevision, isLossy)
    if (this.outcome !== undefined) return isMoving
    await this.followGroups(place, catalog, await this.follow(catalog, archiveRevision, isLossy), archiveRevision)
    if (isLossy) {
      await this.reserver.forPromotion(userTopicsOf(catalog).map(this.leapsFrom(catalog)))
      await regions.announcePromotion()
      if (await this.learnReservations()) return true
    }
    const { peer } = regions
    if (peer !== undefined && outranks(regionIn(peer), ownRegion(host.image()))) {
      // The other region has taken the role back meanwhile. After a leap, this one's logs differ from its.
      const next = isLossy ? fencedBy(peer, region) : { ...region, change: undefined }
      await changePlan(host, archiveRevision, { region: next })
      this.rounds.runSoon()
      return false
    }
    const fork = place === 'own' ? undefined : { number: catalog.head.number, isLossy }
    const primary = { role: 'primary', term: term + 1, peerId, fork } as const
    await changePlan(host, archiveRevision, { region: primary }, { producerIdFloor: producerIdFloorOf(catalog.head) })
    host.log('info', `archive: this region is the primary now, from point ${catalog.head.number}`)
    this.followedMs = undefined
    this.rounds.runSoon()
    await this.staging.clear(undefined)
    return false
  }

  /** Makes the groups and queues exactly those of the point. A name is freed before the other kind takes it. */
  private async followGroups(
    place: Place,
    catalog: StoredCatalog,
    targets: readonly FillTarget[],
    revision: number,
  ): Promise<void> {
    const { host } = this
    const { objects } = this.archives.at(place)
    const queues = new QueueRestore(host, objects, catalog, revision)
    await queues.dropOthers()
    const kept = await restoreOffsets(host, objects, catalog, targets)
    await dropOtherOffsets(host, kept)
    await queues.restore(targets, 'all')
  }

  /** Counts this promotion, and each term of the other region since the point, except one that a switch began. */
  leapsSince({ head }: StoredCatalog): number {
    const { term, staged, wasFenced } = regionOf(this.host.image())
    const missedTerms = term - head.region.term - Number(staged?.isOwn === true && wasFenced !== true)
    return 1 + Math.max(missedTerms, Number(wasFenced === true))
  }
}
