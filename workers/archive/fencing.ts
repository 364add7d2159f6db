/**
 * Keeps two regions from taking writes at the same time, as far as each can read the other's archive.
 * Runs on: the archive worker. Touches: both stores (reads), the metadata.
 */
import type { RegionStatus } from '#core/archive/archive-api.js'
import type { PointLink } from '#core/archive/catalog.js'
import { claimsWrites, outranks, ownRegion, regionIdOf, regionIn } from '#core/archive/region-ranks.js'
import { type RegionImage, regionOf } from '#core/cluster/metadata/archive-image.js'
import type { Archives } from './archives.js'
import { changePlan, revisionOf } from './cluster-calls.js'
import type { ArchiveHost } from './host.js'

/** A cluster that runs writes to its archive in each interval. */
const silentIntervals = 3

/** How much longer the writer of this point has to stay silent before it counts as stopped. */
export function remainingSilenceMs({ clock }: ArchiveHost, { currentMs, intervalMs }: PointLink): number {
  return Math.max(0, Math.ceil(currentMs + silentIntervals * intervalMs - clock.timeMs()))
}

/** Whether the other region has followed this one, and has since become the primary without a switch. */
export function isSuperseded(host: ArchiveHost, peer: PointLink): boolean {
  const { role, staged } = regionOf(host.image())
  const [own, other] = [ownRegion(host.image()), regionIn(peer)]
  if (role !== 'standby') return outranks(other, own)
  // It was promoted by force while this region was handing over.
  return other.role === 'primary' && other.peerId === own.id && staged?.isOwn === true && other.fork?.isLossy === true
}

export function fencedBy(peer: PointLink, { term }: RegionImage): RegionImage {
  return {
    role: 'fenced',
    term: Math.min(term, peer.region.term - Number(!peer.region.isPromoting)),
    peerId: regionIdOf(peer),
  }
}

/** Fences this cluster if it would be a second primary. Any broker may call it. Returns whether it has. */
export async function fenceIfNeeded(
  host: ArchiveHost,
  archives: Archives,
  peer: PointLink | undefined,
): Promise<boolean> {
  const [revision, region] = [revisionOf(host), host.image().archive?.region]
  const fence = async (fenced: RegionImage, why: string): Promise<boolean> => {
    await changePlan(host, revision, { region: fenced })
    host.log('warn', `archive: this cluster takes no writes, because ${why}`)
    return true
  }
  if (peer !== undefined && isSuperseded(host, peer)) {
    const present = regionOf(host.image())
    const { role, change } = present
    if ((role === 'fenced' && change === undefined) || change === 'promote') return false
    // Without a loss, it has taken over from this region's last point, and only the note of that is missing.
    if (change === 'switch' && peer.region.role === 'primary' && peer.region.fork?.isLossy === false) return false
    return fence(fencedBy(peer, present), 'the other region is the primary')
  }
  if (region !== undefined && region.cause !== 'new') return false
  // The rounds report a failure of this cluster's own store.
  const isSecond = await isNewBesidePrimary(host, archives, peer).catch(() => region !== undefined)
  if (isSecond && region === undefined)
    return fence({ role: 'fenced', term: 0, cause: 'new' }, 'it is new, and could be a second primary')
  if (!isSecond && region !== undefined) await changePlan(host, revision, { region: undefined })
  return false
}

/** A cluster with empty data folders begins as a primary, although it may replace a standby or a lost primary. */
async function isNewBesidePrimary(
  host: ArchiveHost,
  archives: Archives,
  peer: PointLink | undefined,
): Promise<boolean> {
  const own = ownRegion(host.image())
  const lost = own.id === undefined ? await archives.own.newest() : undefined
  if (lost !== undefined && lost.clusterId !== host.image().clusterId) {
    const { role, hasPeer } = lost.region
    if (own.isEmpty === true || own.role === 'fenced')
      return host.config.peerArchiveUrl !== '' || hasPeer === true || role !== 'primary'
    // A cluster with topics may just have a wrong archiveUrl, unless both URLs are those of the lost cluster.
    const isPair =
      peer !== undefined && (peer.region.peerId === regionIdOf(lost) || lost.region.peerId === regionIdOf(peer))
    return isPair && claimsWrites(peer.region)
  }
  return own.isEmpty === true && peer !== undefined && claimsWrites(peer.region) && peer.region.peerId !== undefined
}

/** A region must stop once another cluster has its archive, because the other region follows only that one. */
export async function fenceIfTakenOver(host: ArchiveHost): Promise<void> {
  const { term, peerId, cause } = regionOf(host.image())
  if (host.config.peerArchiveUrl === '' || cause === 'ousted') return
  await changePlan(host, revisionOf(host), { region: { role: 'fenced', term, peerId, cause: 'ousted' } })
}

/** Watches for a second primary that doesn't fence itself. */
export class ConflictDetector {
  conflict: RegionStatus['conflict']
  private readonly host: ArchiveHost
  /** What the other region's archive said when it was first outranked. A lost region's says so for ever. */
  private firstMs: number | undefined

  constructor(host: ArchiveHost) {
    this.host = host
  }

  see(peer: PointLink | undefined): void {
    const [own, other] = [ownRegion(this.host.image()), peer && regionIn(peer)]
    const isCompeting = own.role === 'primary' && other?.role === 'primary' && !outranks(other, own)
    const isOutranked = isCompeting && outranks(own, other)
    this.firstMs = isOutranked ? (this.firstMs ?? peer!.currentMs) : undefined
    if (isOutranked) {
      const isRunning = peer!.currentMs > this.firstMs! && remainingSilenceMs(this.host, peer!) > 0
      this.conflict = isRunning ? 'unfenced' : undefined
    } else this.conflict = isCompeting && own.isEmpty !== true && other.isEmpty !== true ? 'undecided' : undefined
  }
}
