/**
 * The roles of two regions. Each reads the other's newest point, and needs no other connection to it.
 *
 *   primary --switch--> fenced --its last point--> standby --the other's last point, or promote--> primary
 *   primary --the other is promoted--> fenced --rejoin--> standby
 *
 * Runs on: the archivist. Touches: both stores, the metadata.
 */
import type { RejoinPlan } from '#core/archive/archive-api.js'
import { type Catalog, isArchived, isKept, type PointLink, refOf, type StoredCatalog } from '#core/archive/catalog.js'
import { claimedTerm, claimsWrites, outranks, ownRegion, regionIdOf, regionIn } from '#core/archive/region-ranks.js'
import { missingFrom } from '#core/archive/reservations.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { overtaken, roleText } from '#core/cluster/metadata/archive-commands.js'
import { type RegionImage, regionOf } from '#core/cluster/metadata/archive-image.js'
import { hasRegistry } from '#core/cluster/metadata/internal-topics.js'
import type { Archives } from './archives.js'
import { changePlan, revisionOf } from './cluster-calls.js'
import { ConflictDetector, fenceIfNeeded, remainingSilenceMs } from './fencing.js'
import type { ArchiveHost } from './host.js'
import type { RoundOutcome } from './point-writer.js'
import { listText, refusal, requireNoRestore, timeText } from './refusal.js'
import type { Rounds } from './rounds.js'
import { asksForLogin, wouldExpose } from './stored-tables.js'
import { eachOf, within } from './tasks.js'
import { planUnsent } from './unsent.js'

const silentIntervals = 6
/** A switch waits for the standby's next round, as long as that fits into the time of a request. */
const [longestAwaitedMs, longestRoundMs] = [15_000, 5000]
/** A primary that runs sees a promotion within a second, and needs one round to say that it has stopped. */
const noticeMs = 5000

function lackOfLogins(): StreamBusError {
  const what = 'the primary asks for a login, but its standby would let everyone read its topics'
  return refusal(what, "Set tokensFile on the standby's brokers, and restart them")
}

export class Regions {
  /** The other region's newest point, as last read. */
  peer: PointLink | undefined
  readonly conflictDetector: ConflictDetector
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly rounds: Rounds

  constructor(host: ArchiveHost, archives: Archives, rounds: Rounds) {
    this.host = host
    this.archives = archives
    this.rounds = rounds
    this.conflictDetector = new ConflictDetector(host)
  }

  async readPeer(): Promise<PointLink | undefined> {
    const { host, archives } = this
    const { peerId, role } = regionOf(host.image())
    const isAlone = host.config.peerArchiveUrl === '' && role !== 'standby'
    const peer = await (isAlone ? undefined : archives.at('peer').newest())?.catch(async (error: unknown) => {
      this.peer = undefined
      if (host.image().archive === undefined) await fenceIfNeeded(host, archives, undefined)
      throw error
    })
    archives.hasSeenPeer ||= peer !== undefined
    const isOther = role === 'standby' && (peer && regionIdOf(peer)) !== peerId
    this.peer = isOther ? undefined : peer
    if (isOther) {
      const state = peer === undefined ? 'is empty' : 'is not the archive that this standby follows'
      throw refusal(
        `${archives.at('peer').url} ${state}`,
        'Check peerArchiveUrl. If the primary runs and has lost only its archive, `streambus --server OTHER_REGION ' +
          'backup status` says what to do once its next backup has failed. If its brokers are lost too, run ' +
          '`streambus region promote --force` here',
      )
    }
    if (peer !== undefined) {
      // The other region's restore waits until this one's point has them.
      const isNews = missingFrom(archives.peerReservations, peer.reservations).length > 0
      archives.peerReservations = peer.reservations
      if (isNews && role !== 'primary') this.rounds.runSoon()
    }
    if (await fenceIfNeeded(host, archives, peer)) this.rounds.runSoon()
    this.conflictDetector.see(peer)
    return peer
  }

  /** The other region's newest point, unless that can't be read soon. */
  tryReadPeer(withinMs = noticeMs): Promise<PointLink | undefined> {
    return within(
      this.host.clock,
      withinMs,
      this.readPeer().catch(() => undefined),
    )
  }

  /** Publishes a forced promotion, and gives the other region a few seconds to stop taking writes. */
  async announcePromotion(): Promise<void> {
    const { host } = this
    const { clock } = host
    await within(
      clock,
      noticeMs,
      this.rounds.request({}).catch(() => undefined),
    )
    for (const untilMs = clock.steadyMs() + noticeMs; clock.steadyMs() < untilMs; await clock.sleep(100)) {
      const peer = await this.tryReadPeer(untilMs - clock.steadyMs())
      if (peer === undefined || remainingSilenceMs(host, peer) === 0) return
      const { role, isSwitching } = peer.region
      if ((role === 'fenced' && isSwitching !== true) || outranks(regionIn(peer), ownRegion(host.image()))) return
    }
  }

  /** Makes this cluster the standby once its last point is published, unless a later one has been noted. */
  async finishSwitch({ catalog }: RoundOutcome): Promise<void> {
    const { role, change, term, peerId } = regionOf(this.host.image())
    const { region } = catalog.head
    if (role !== 'fenced' || change !== 'switch' || region.isLast !== true || region.term !== term) return
    const staged = { ...refOf(catalog), isOwn: true }
    const standby = { role: 'standby', term: term + 1, peerId, staged } as const
    await changePlan(this.host, revisionOf(this.host), { region: standby }, { parent: catalog.name })
    // The other region sees the new role only in a point, and can't switch back until then.
    this.rounds.runSoon()
  }

  // ---- commands

  async follow(): Promise<void> {
    const [revision, region] = [revisionOf(this.host), regionOf(this.host.image())]
    if (region.role === 'standby') throw refusal('this cluster is a standby', 'It follows the other region already')
    const names = this.host.image().topics.flatMap(({ name, isInternal }) => (isInternal ? [] : name))
    if (names.length > 0 || (region.role === 'fenced' && region.cause !== 'new')) {
      throw refusal(
        names.length > 0 ? `this cluster has topics: ${listText(names)}` : `this cluster is ${roleText(region)}`,
        'Run it on the new, empty cluster. If this one is to become the standby, `streambus region rejoin` sets its ' +
          'records aside first',
      )
    }
    const { users, acls, quotas } = this.host.image().rows
    if (users.size + acls.size + quotas.size > 0)
      throw refusal("this cluster has users, ACLs or quotas, which the primary's would replace", 'Delete them first')
    const registry = hasRegistry(this.host.image()) ? await this.host.schemas.read(undefined) : undefined
    if (registry?.rows?.some(({ kind }) => kind === 'schema'))
      throw refusal("this cluster has schemas, which the primary's would replace", 'Delete them permanently first')
    const peer = await this.archives.at('peer').requireNewest('peerArchiveUrl')
    const { head } = (await this.rounds.request({})).catalog
    if (peer.region.role !== 'primary')
      throw refusal(`the other region is ${roleText(peer.region)}`, 'Follow a primary')
    if (peer.archiveId === head.archiveId) {
      throw refusal('peerArchiveUrl is the archive of this cluster', "Set it to the other region's archiveUrl")
    }
    if (wouldExpose(this.host, peer)) throw lackOfLogins()
    await this.become(revision, { role: 'standby', term: peer.region.term, peerId: regionIdOf(peer) })
    // A takeover of this archive learns the role from its newest point.
    await this.rounds.request({}).catch(() => undefined)
  }

  async switch(): Promise<void> {
    const { host } = this
    const revision = this.require('primary', 'Run it on the primary')
    const { term } = regionOf(host.image())
    requireNoRestore(host)
    const { head } = await this.wholePoint()
    const peer = await this.archives.at('peer').requireNewest('peerArchiveUrl')
    const { role, peerId, isReady, isLast } = peer.region
    if (isLast === true)
      throw refusal('the other region has not finished the last switch', 'Check that it runs, and try again')
    if (role !== 'standby' || peerId !== regionIdOf(head) || claimsWrites(peer.region)) {
      const remedy = '`streambus --server OTHER_REGION region status` says how to make it the standby'
      throw refusal('the other region does not follow this one', remedy)
    }
    if (asksForLogin(head) && peer.tables !== undefined && !asksForLogin(peer)) throw lackOfLogins()
    if (isReady !== true)
      throw refusal('the standby has not finished its first copy', 'Try again when it has caught up')
    if (await this.isSilent(peer)) {
      throw refusal(`the standby has been silent since ${timeText(peer.currentMs)}`, 'Start it, and let it catch up')
    }
    await this.become(revision, { role: 'fenced', term, peerId: regionIdOf(peer), change: 'switch' })
  }

  /** A standby that runs writes to its archive in each interval. */
  private async isSilent({ currentMs, intervalMs }: PointLink): Promise<boolean> {
    const { clock } = this.host
    if (clock.timeMs() - currentMs > silentIntervals * intervalMs) return true
    if (intervalMs > longestAwaitedMs) return false
    for (const untilMs = clock.steadyMs() + intervalMs + longestRoundMs; clock.steadyMs() < untilMs;) {
      if ((await this.archives.at('peer').newest())?.currentMs !== currentMs) return false
      await clock.sleep(intervalMs / 20)
    }
    return true
  }

  /** Returns the time from which records may be missing. */
  async promote(followedMs: number | undefined): Promise<number> {
    if (regionOf(this.host.image()).role === 'fenced') return this.takeBack()
    const revision = this.require('standby', 'Only a standby can be promoted')
    const region = regionOf(this.host.image())
    if (region.staged === undefined) {
      throw refusal(
        'this standby has not finished its first copy',
        "Try again when it has caught up. It needs only the other region's archive for that, not its brokers",
      )
    }
    if (region.isHidden === true) throw lackOfLogins()
    if (region.change === undefined) await this.become(revision, { ...region, change: 'promote' })
    return Math.max(followedMs ?? 0, region.staged.timeMs)
  }

  /** Makes a fenced cluster the primary again, because its switch is stuck or the other region is lost. */
  private async takeBack(): Promise<number> {
    const { host } = this
    const peer = await this.tryReadPeer()
    const [revision, { role, term, peerId, change }] = [revisionOf(host), regionOf(host.image())]
    if (role !== 'fenced') throw overtaken()
    if (
      peer !== undefined &&
      claimsWrites(peer.region) &&
      (!peer.region.isPromoting || remainingSilenceMs(host, peer) > 0)
    ) {
      throw refusal(
        'the other region is the primary, and may have newer records',
        'Make this cluster its standby first; `streambus region status` names the command',
      )
    }
    const catalog = change === 'switch' ? await this.archives.noted() : await this.wholePoint()
    if (catalog === undefined) throw overtaken()
    if (change === 'switch' && catalog.head.region.isLast !== true) {
      // Without a last point, the other region has not taken over.
      await changePlan(
        host,
        revision,
        { region: { role: 'primary', term: term + 2, peerId } },
        { parent: catalog.name },
      )
      this.rounds.runSoon()
    } else {
      const staged = { ...refOf(catalog), isOwn: true }
      const lastTerm = Math.max(term + 1, peer === undefined ? 0 : claimedTerm(peer.region))
      const wasFenced = change === undefined
      await this.become(revision, { role: 'standby', term: lastTerm, peerId, staged, change: 'promote', wasFenced })
    }
    return host.clock.timeMs()
  }

  async planRejoin(): Promise<{ plan: RejoinPlan; catalog: Catalog; peer: PointLink }> {
    await this.requirePrimaryPeer()
    const catalog = await this.wholePoint()
    const peer = await this.requirePrimaryPeer()
    return { plan: await planUnsent(this.archives.at('own'), catalog, peer), catalog, peer }
  }

  private async requirePrimaryPeer(): Promise<PointLink> {
    const { host } = this
    const region = regionOf(host.image())
    if (region.role === 'standby' || region.change !== undefined)
      throw refusal(`this cluster is ${roleText(region)}`, 'Rejoin is for a former primary that does not follow')
    requireNoRestore(host)
    const peer = await this.archives.at('peer').requireNewest('peerArchiveUrl')
    const [own, other] = [ownRegion(host.image()), regionIn(peer)]
    const isWrongWay = outranks(own, other) || (other.isEmpty === true && !own.isEmpty && !outranks(other, own))
    if (other.role === 'primary' && !isWrongWay) {
      if (wouldExpose(host, peer)) throw lackOfLogins()
      return peer
    }
    throw refusal(
      other.role === 'primary' ? 'it is the other region that has to give way' : 'the other region is not the primary',
      '`streambus region status` shows both roles, and the next step',
    )
  }

  /** One of two primaries first stops its writes, and takes them again if the other has given way meanwhile. */
  async rejoin(): Promise<RejoinPlan> {
    const { host } = this
    // A new cluster beside a lost one's archive gets no point. If it fenced itself here, it couldn't take that over.
    if (host.image().archive?.point === undefined) await this.rounds.request({})
    const [revision, region] = [revisionOf(host), regionOf(host.image())]
    if (region.role !== 'primary') return this.rejoinFenced()
    const peer = await this.requirePrimaryPeer()
    await this.become(revision, { role: 'fenced', term: region.term, peerId: regionIdOf(peer) })
    return this.rejoinFenced().catch(async (error: unknown) => {
      if ((await this.tryReadPeer())?.region.role === 'standby') await this.become(revision + 1, region)
      throw error
    })
  }

  /** The unsent records are pinned before any topic is closed for deletion. */
  private async rejoinFenced(): Promise<RejoinPlan> {
    const { host } = this
    const archiveRevision = revisionOf(host)
    const { plan, catalog, peer } = await this.planRejoin()
    const pin = (next: Catalog): Catalog => {
      if (!isKept(next.head, catalog.head.number)) throw refusal('the point has just expired', 'Try again')
      return { ...next, head: { ...next.head, pins: { ...next.head.pins, [plan.pointName]: catalog.head.number } } }
    }
    if (plan.recreated.length > 0) await this.rounds.request({ edits: [pin] })
    const topics = host.image().topics.filter((topic) => plan.recreated.includes(topic.name) && isArchived(topic))
    await eachOf(topics, 8, ({ topicId }) =>
      host.change({ type: 'markTopic', version: 1, archiveRevision, topicId, marks: { state: 'deleting' } }),
    )
    await this.become(archiveRevision, { role: 'standby', term: peer.region.term, peerId: regionIdOf(peer) })
    return plan
  }

  /** On a fenced cluster, it waits for a point after which nothing changes. */
  private async wholePoint(): Promise<StoredCatalog> {
    const isFenced = regionOf(this.host.image()).role === 'fenced'
    for (let attempt = 0; attempt < 5; attempt++) {
      const { catalog, isFinal } = await this.rounds.request({})
      if (isFenced ? isFinal : catalog.head.isWhole) return catalog
      await this.host.clock.sleep(100 * attempt)
    }
    throw refusal('this cluster has no whole point at the moment', '`streambus backup status` shows what holds it up')
  }

  private require(wanted: RegionImage['role'], remedy: string): number {
    const region = regionOf(this.host.image())
    if (region.role !== wanted) throw refusal(`this cluster is ${roleText(region)}`, remedy)
    return revisionOf(this.host)
  }

  private async become(revision: number, region: RegionImage): Promise<void> {
    await changePlan(this.host, revision, { region })
    this.rounds.runSoon()
  }
}
