/**
 * Makes a new cluster the owner of a lost one's archive, in the role that its region has now.
 * Runs on: the archivist. Touches: both stores, the metadata.
 */
import type { RestoreRequest } from '#core/archive/archive-api.js'
import { isKept, type PointLink, refOf, type StoredCatalog } from '#core/archive/catalog.js'
import { claimedTerm, claimsWrites, outranks, regionIdOf, regionIn } from '#core/archive/region-ranks.js'
import { copyNameOf, restoreCommand } from '#core/archive/restore-request.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RegionImage, RestoreJob } from '#core/cluster/metadata/archive-image.js'
import type { Archives } from './archives.js'
import { producerIdFloorOf } from './cluster-calls.js'
import { remainingSilenceMs } from './fencing.js'
import type { ArchiveHost } from './host.js'
import { listText, refusal } from './refusal.js'
import { planUnsent } from './unsent.js'

export interface PlannedRole {
  readonly region: RegionImage
  readonly warnings: readonly string[]
}

interface NoPeer {
  /** A part of a sentence. */
  readonly why: string
  readonly hasFailed?: boolean
}

const mayBeSecond = 'The other region is out of sight. If it takes writes, there will be two primaries, so stop it.'

export class Takeover {
  private readonly host: ArchiveHost
  private readonly archives: Archives

  constructor(host: ArchiveHost, archives: Archives) {
    this.host = host
    this.archives = archives
  }

  /** `latest` is the lost cluster's newest point. */
  async planRole(request: RestoreRequest, latest: StoredCatalog): Promise<PlannedRole> {
    const lost = regionIn(latest.head)
    const wasPaired = (lost.hasPeer ?? lost.peerId !== undefined) && lost.isUnpaired !== true
    const hasGivenWay = lost.role === 'standby' || lost.isLast === true
    const peer = await this.peerOf(hasGivenWay ? lost.peerId : undefined)
    const primary = { role: 'primary', term: lost.term, peerId: lost.peerId, fork: lost.fork } as const
    if ('why' in peer) {
      if (lost.role === 'primary' && !wasPaired && peer.hasFailed !== true) return { region: primary, warnings: [] }
      this.checkWithoutPeer(request, lost.role, peer.why)
      // This is a forced promotion, so the other region fences itself if it returns.
      const promoted = {
        term: claimedTerm(lost) + 1 + Number(lost.isLast === true),
        fork: { number: -1, isLossy: true },
      }
      return { region: { ...primary, ...(hasGivenWay && promoted) }, warnings: [mayBeSecond] }
    }
    const other = regionIn(peer)
    if (!hasGivenWay && other.isPromoting === true) {
      if (remainingSilenceMs(this.host, peer) > 0)
        throw refusal('the other region is being promoted', 'Try again when it is the primary')
      this.checkWithoutPeer(request, lost.role, 'it has been silent since it began its promotion')
      const term = Math.max(lost.term, claimedTerm(other) + 1)
      return { region: { role: 'primary', term, peerId: other.id }, warnings: [mayBeSecond] }
    }
    const isCompeting = claimsWrites(other) && !outranks(lost, other)
    const isBehind = isCompeting && (outranks(other, lost) || other.isEmpty !== true)
    if (!hasGivenWay && !isBehind) return { region: primary, warnings: [] }
    if (!hasGivenWay && lost.hasPeer === false) {
      const what = 'the lost cluster had no other region, but peerArchiveUrl is the archive of a primary'
      throw refusal(what, 'Remove peerArchiveUrl, and restart the brokers')
    }
    return this.asStandby(latest, peer)
  }

  private async peerOf(followedId: string | undefined): Promise<PointLink | NoPeer> {
    if (this.host.config.peerArchiveUrl === '') return { why: 'peerArchiveUrl is not set' }
    const repository = this.archives.at('peer')
    try {
      const peer = await repository.newest()
      if (peer !== undefined && (followedId ?? regionIdOf(peer)) === regionIdOf(peer)) return peer
      return { why: `${repository.url} ${peer === undefined ? 'is empty' : 'holds another archive'}` }
    } catch (error) {
      return {
        why: `the other region's archive can't be read (${StreamBusError.from(error).message})`,
        hasFailed: true,
      }
    }
  }

  private checkWithoutPeer(request: RestoreRequest, role: RegionImage['role'], why: string): void {
    if (role === 'standby' && request.rough !== true && request.at === undefined) {
      throw refusal(
        `the lost cluster was a standby, and can't follow again, because ${why}`,
        "Give peerArchiveUrl the primary's archive, and try again. If that is lost too, make this region the primary " +
          `with the topics of its own newest point, which is not whole: ${restoreCommand({ ...request, rough: true })}`,
      )
    }
    if (role === 'standby' || request.force === true) return
    throw refusal(
      `the other region may have become the primary, but ${why}`,
      "Give peerArchiveUrl that region's archive, and try again. If you know that it takes no writes, run " +
        restoreCommand({ ...request, force: true }),
    )
  }

  private async asStandby(latest: StoredCatalog, peer: PointLink): Promise<PlannedRole> {
    const { head } = latest
    const own = this.archives.at('own')
    const term = claimsWrites(peer.region)
      ? claimedTerm(peer.region)
      : head.region.term + Number(head.region.isLast === true)
    const standby = { role: 'standby', term, peerId: regionIdOf(peer) } as const
    if (head.region.role === 'standby' || head.region.isLast === true) {
      // If the other region has not taken over from the last switch, this one can take the role back.
      const last =
        !claimsWrites(peer.region) && isKept(head, head.lastWhole) ? await own.link(head, head.lastWhole) : undefined
      const isHandingOver = last?.region.isLast === true && last.region.term + 1 === term
      const staged = isHandingOver ? { ...refOf({ ...latest, head: last, name: last.name }), isOwn: true } : undefined
      return { region: { ...standby, staged }, warnings: [] }
    }
    const { pointName, recreated } = await planUnsent(own, latest, peer)
    if (recreated.length === 0) return { region: standby, warnings: [] }
    const [name = ''] = recreated
    const request = {
      topics: [name],
      at: { name: pointName },
      as: copyNameOf(name, 'unsent'),
      from: own.url,
      rough: !head.isWhole,
    }
    const warning =
      `The other region may lack records of ${listText(recreated)}. They stay in the point named ${pointName}. ` +
      `To read a topic from it, run ${restoreCommand(request, 'streambus --server OTHER_REGION')}.`
    return { region: { ...standby, unsentName: pointName }, warnings: [warning] }
  }

  /** Claims first and reads then. So either the old cluster sees the new owner, or this one sees its last horizon. */
  async run(
    {
      region,
      job,
      newest: planned,
    }: { readonly region: RegionImage; readonly job: RestoreJob | undefined; readonly newest: PointLink },
    archiveRevision: number,
  ): Promise<void> {
    const { host } = this
    const { own } = this.archives
    const { clusterId } = host.image()
    const owner = (await own.owner())!
    if (owner.clusterId !== clusterId) await own.claim({ ...owner, era: owner.era + 1, clusterId })
    const newest = await own.catalog((await own.requireLast()).name)
    if (job !== undefined && !isKept(newest.head, job.point.number))
      throw refusal(`point ${job.point.number} has just expired`, 'Choose a later one')
    const roleOf = ({ role, term, isLast, isPromoting }: PointLink['region']): string =>
      [role, term, isLast, isPromoting].join()
    if (roleOf(newest.head.region) !== roleOf(planned.region))
      throw refusal('the old cluster has just changed its role', 'Stop it, and try again')
    const noted = { parent: '', point: refOf(newest), producerIdFloor: producerIdFloorOf(newest.head) }
    await host.change({ type: 'noteArchive', version: 1, archiveRevision, ...noted, plan: { restore: job, region } })
  }
}
