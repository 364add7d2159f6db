/**
 * The roles of two regions. Each reads the other's newest point, and needs no other connection to it.
 *
 *   primary --switch--> fenced --its last point--> standby --the other's last point, or promote--> primary
 *   primary --the other was promoted--> fenced --rejoin--> standby
 *
 * Runs on: the archivist. Touches: both stores, the metadata.
 */
import type { RejoinPlan, UnsentRange } from '#core/archive/archive-api.js'
import { type Catalog, isArchived, isKept, type PointLink, refOf, userTopicsOf } from '#core/archive/catalog.js'
import { roleText } from '#core/cluster/metadata/archive-commands.js'
import { type RegionImage, regionOf } from '#core/cluster/metadata/archive-image.js'
import type { Archives } from './archives.js'
import { changePlan, revisionOf } from './cluster-calls.js'
import type { ArchiveHost } from './host.js'
import type { RoundOutcome } from './point-writer.js'
import { listText, refusal, timeText } from './refusal.js'
import type { Rounds } from './rounds.js'
import { eachOf } from './tasks.js'
import { hasRegistry } from '#core/cluster/metadata/internal-topics.js'

/** Whether the other region has followed this one, and has since become the primary without a switch. */
export function isSuperseded(host: ArchiveHost, peer: PointLink): boolean {
  const { role, term, staged } = regionOf(host.image())
  const { region } = peer
  if (region.role !== 'primary' || region.peerId !== host.image().archive?.point?.archiveId) return false
  // It was promoted by force while this region was handing over.
  if (role === 'standby') return staged?.isOwn === true && region.fork?.isLossy === true
  return region.term > term
}

/** Fences this cluster if it is superseded. Any broker may call it. */
export async function fenceIfSuperseded(host: ArchiveHost, peer: PointLink): Promise<void> {
  const { role, term, change } = regionOf(host.image())
  if (!isSuperseded(host, peer) || (role === 'fenced' && change === undefined) || change === 'promote') return
  // Without a loss, it has taken over from this region's last point, and only the note of that is missing.
  if (change === 'switch' && peer.region.fork?.isLossy === false) return
  const fenced = { role: 'fenced', term: Math.min(term, peer.region.term - 1), peerId: peer.archiveId } as const
  await changePlan(host, revisionOf(host), { region: fenced })
  host.log(
    'warn',
    'archive: the other region was promoted, so this one takes no more writes; see `streambus region rejoin`',
  )
}

const silentIntervals = 6
/** A switch waits for the standby's next round, as long as that fits into the time of a request. */
const [longestAwaitedMs, longestRoundMs] = [15_000, 5000]

export class Regions {
  /** The other region's newest point, as last read. */
  peer: PointLink | undefined
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly rounds: Rounds

  constructor(host: ArchiveHost, archives: Archives, rounds: Rounds) {
    this.host = host
    this.archives = archives
    this.rounds = rounds
  }

  async readPeer(): Promise<PointLink | undefined> {
    const repository = this.archives.at('peer')
    const { peerId, role } = regionOf(this.host.image())
    const peer = await repository.newest().catch((error: unknown) => {
      this.peer = undefined
      throw error
    })
    const isOther = role === 'standby' && peer?.archiveId !== peerId
    this.peer = isOther ? undefined : peer
    if (isOther) {
      const state = peer === undefined ? 'is empty' : 'is not the archive that this standby follows'
      const what = `${repository.url} ${state}`
      throw refusal(what, 'Check peerArchiveUrl. If that region is lost, run `streambus region promote --force`')
    }
    if (peer !== undefined) await fenceIfSuperseded(this.host, peer)
    return peer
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
    this.rounds.hurry()
  }

  // ---- commands

  async follow(): Promise<void> {
    const revision = this.require('primary', 'It follows already, or else needs `streambus region rejoin`')
    const names = this.host.image().topics.flatMap(({ name, isInternal }) => (isInternal ? [] : name))
    if (names.length > 0)
      throw refusal(`this cluster has topics: ${listText(names)}`, 'Run it on the new, empty cluster')
    const { users, acls, quotas } = this.host.image().rows
    if (users.size + acls.size + quotas.size > 0)
      throw refusal("this cluster has users, ACLs or quotas, which the primary's would replace", 'Delete them first')
    const registry = hasRegistry(this.host.image()) ? await this.host.schemas.read(undefined) : undefined
    if (registry?.rows?.some(({ kind }) => kind === 'schema'))
      throw refusal("this cluster has schemas, which the primary's would replace", 'Delete them permanently first')
    const { archiveId, region } = await this.archives.at('peer').requireNewest('peerArchiveUrl')
    if (region.role !== 'primary') throw refusal(`the other region is ${roleText(region)}`, 'Follow a primary')
    if (archiveId === (await this.rounds.request({})).catalog.head.archiveId) {
      throw refusal('peerArchiveUrl is the archive of this cluster', "Set it to the other region's archiveUrl")
    }
    await this.become(revision, { role: 'standby', term: region.term, peerId: archiveId })
  }

  async switch(): Promise<void> {
    const { host } = this
    const revision = this.require('primary', 'Run it on the primary')
    const { term } = regionOf(host.image())
    if (host.image().archive?.restore !== undefined) throw refusal('a restore is running', 'Wait until it is done')
    const { head } = await this.wholePoint()
    const peer = await this.archives.at('peer').requireNewest('peerArchiveUrl')
    const { role, peerId, isReady, isLast } = peer.region
    if (isLast === true)
      throw refusal('the other region has not finished the last switch', 'Check that it runs, and try again')
    if (role !== 'standby' || peerId !== head.archiveId) {
      const remedy = `Run \`region ${role === 'fenced' ? 'rejoin' : 'follow'}\` in that region`
      throw refusal('the other region does not follow this one', remedy)
    }
    if (isReady !== true)
      throw refusal('the standby has not finished its first copy', 'Try again when it has caught up')
    if (await this.isSilent(peer)) {
      throw refusal(`the standby has been silent since ${timeText(peer.currentMs)}`, 'Start it, and let it catch up')
    }
    await this.become(revision, { role: 'fenced', term, peerId: peer.archiveId, change: 'switch' })
  }

  /** A standby that runs writes to its archive in each interval. */
  private async isSilent({ currentMs, intervalMs }: PointLink): Promise<boolean> {
    const { clock } = this.host
    if (clock.timeMs() - currentMs > silentIntervals * intervalMs) return true
    if (intervalMs > longestAwaitedMs) return false
    for (const untilMs = clock.steadyMs() + intervalMs + longestRoundMs; clock.steadyMs() < untilMs; ) {
      if ((await this.archives.at('peer').newest())?.currentMs !== currentMs) return false
      await clock.sleep(intervalMs / 20)
    }
    return true
  }

  /** Returns the time from which records may be missing. */
  async promote(followedMs: number | undefined): Promise<number> {
    const region = regionOf(this.host.image())
    if (region.change === 'switch') {
      // The other region may have taken the next term already.
      await this.become(revisionOf(this.host), { role: 'primary', term: region.term + 2, peerId: region.peerId })
      return this.host.clock.timeMs()
    }
    const revision = this.require('standby', 'Only a standby can be promoted')
    if (region.staged === undefined) {
      const remedy = "Let it finish, or restore the other region's archive into an empty cluster with --from"
      throw refusal('this standby has not finished its first copy', remedy)
    }
    if (region.change === undefined) await this.become(revision, { ...region, change: 'promote' })
    return Math.max(followedMs ?? 0, region.staged.timeMs)
  }

  async planRejoin(): Promise<{ plan: RejoinPlan; catalog: Catalog; peer: PointLink }> {
    this.require('fenced', 'Rejoin is for a former primary, after the other region was promoted')
    const peer = await this.archives.at('peer').requireNewest('peerArchiveUrl')
    if (!isSuperseded(this.host, peer))
      throw refusal('the other region is not the primary', 'Run `region status` there')
    const catalog = await this.wholePoint()
    const { own } = this.archives
    const { head } = catalog
    const number = peer.region.fork?.number ?? -1
    const fork = isKept(head, number)
      ? await this.archives.at('own').catalog((await own.link(head, number)).name)
      : undefined
    const unsent = unsentOf(catalog, fork)
    const differs = new Set(unsent.map(({ topic }) => topic))
    const pointName = ['unsent', `unsent-${head.number}`].find((name) => !Object.hasOwn(head.pins, name))!
    return { plan: { pointName, unsent: unsent.slice(0, 1000), recreated: [...differs] }, catalog, peer }
  }

  /** The unsent records are pinned before any topic is closed for deletion. */
  async rejoin(): Promise<RejoinPlan> {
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
    await this.become(archiveRevision, { role: 'standby', term: peer.region.term, peerId: peer.archiveId })
    return plan
  }

  /** On a fenced cluster, it waits for a point after which nothing changes. */
  private async wholePoint(): Promise<Catalog> {
    const isFenced = regionOf(this.host.image()).role === 'fenced'
    for (let attempt = 0; attempt < 5; attempt++) {
      const { catalog, isFinal } = await this.rounds.request({})
      if (isFenced ? isFinal : catalog.head.isWhole) return catalog
      await this.host.clock.sleep(100 * attempt)
    }
    throw refusal('this cluster has no whole point at the moment', '`streambus backup status` shows why')
  }

  private require(wanted: RegionImage['role'], remedy: string): number {
    const region = regionOf(this.host.image())
    if (region.role !== wanted) throw refusal(`this cluster is ${roleText(region)}`, remedy)
    return revisionOf(this.host)
  }

  private async become(revision: number, region: RegionImage): Promise<void> {
    await changePlan(this.host, revision, { region })
    this.rounds.hurry()
  }
}

/** Compares the last point with the one from which the other region went on. Without that one, everything differs. */
export function unsentOf(catalog: Catalog, fork: Catalog | undefined): UnsentRange[] {
  return userTopicsOf(catalog).flatMap(({ name: topic, topicId, home, partitions }) => {
    const sent = fork?.topics.get(topicId)
    return partitions.flatMap(({ start, end: endOffset }, partition) => {
      const entry = sent?.home === home ? sent.partitions[partition] : undefined
      const fromOffset = Math.max(start, entry?.stable ?? 0)
      return endOffset === (entry?.end ?? 0) && entry?.stable === entry?.end
        ? []
        : { topic, partition, fromOffset, endOffset }
    })
  })
}
