/**
 * Makes sure that the archive is this cluster's, and that it ends with the noted point. This catches a store that was
 * emptied or replaced, another cluster's archive, and an old copy of a data folder.
 * Runs on: the archivist. Touches: the store.
 */
import type { PointLink, StoredCatalog } from '#core/archive/catalog.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import type { PointRef } from '#core/cluster/metadata/archive-image.js'
import type { Archives } from './archives.js'
import { fenceIfTakenOver } from './fencing.js'
import type { ArchiveHost } from './host.js'
import { refusal } from './refusal.js'
import type { Owner } from './repository.js'

export interface OpenedArchive {
  readonly owner: Owner
  /** Undefined before the first point. */
  readonly noted: StoredCatalog | undefined
}

export function linkOf({ config }: ArchiveHost, { head, name }: StoredCatalog, currentMs = head.timeMs): PointLink {
  return { ...head, name, currentMs, intervalMs: config.archiveIntervalMs }
}

export class Ownership {
  private readonly host: ArchiveHost
  private readonly archives: Archives

  constructor(host: ArchiveHost, archives: Archives) {
    this.host = host
    this.archives = archives
  }

  /** Claims an empty store, and publishes the noted point if its archivist couldn't. Throws ARCHIVE_REFUSED. */
  async open(): Promise<OpenedArchive> {
    const { host, archives } = this
    const { own } = archives
    const point = host.image().archive?.point
    const known = await own.owner()
    if (point === undefined) return { owner: await this.begin(known), noted: undefined }
    const owner = known && (await this.repaired(known, point))
    if (owner?.archiveId !== point.archiveId) {
      const state = owner === undefined ? 'is empty' : 'holds another archive'
      const what = `${own.url} ${state}, but this cluster has written ${point.number + 1} points`
      const place = owner === undefined ? '' : 'give archiveUrl an empty place and '
      const remedy = `If the archive is lost, ${place}run \`streambus backup start-over\``
      throw refusal(what, `Check archiveUrl, and that its disk is mounted. ${remedy}`)
    }
    try {
      this.checkOwner(owner)
    } catch (error) {
      await fenceIfTakenOver(host)
      throw error
    }
    const noted = await own.catalog(point.name)
    const newest = await own.newestOf(owner.era)
    if (newest !== undefined && newest.number >= point.number && newest.name !== point.name) {
      const what = `${own.url} has point ${newest.number}, but this cluster's last one is ${point.number}`
      throw refusal(
        what,
        'The data folder is an older copy. To get the newer records, start the brokers with empty data folders. To ' +
          'keep this copy, give archiveUrl an empty place and run `streambus backup start-over`',
      )
    }
    if (point.era === owner.era && newest?.name !== point.name) await own.publish(linkOf(host, noted))
    return { owner, noted }
  }

  checkOwner({ clusterId }: Owner): void {
    if (clusterId === this.host.image().clusterId) return
    const what = `cluster ${clusterId} has taken over ${this.archives.own.url}`
    throw refusal(
      what,
      'Shut this cluster down, or give archiveUrl an empty place and run `streambus backup start-over`',
    )
  }

  /** A first claim that seemed to fail may land after the one that replaced it. It names an archive without points. */
  private async repaired(known: Owner, { archiveId, era, name, number }: PointRef): Promise<Owner> {
    const { own } = this.archives
    const isOurs = known.clusterId === this.host.image().clusterId && known.era === 0 && era === 0
    const isStartingOver = (known.firstNumber ?? 0) > number
    if (known.archiveId === archiveId || !isOurs || isStartingOver) return known
    const isOtherArchive = ((await own.newestOf(0))?.archiveId ?? archiveId) !== archiveId
    if (isOtherArchive || (await own.objects.store.get(name)) === undefined) return known
    const owner = { ...known, archiveId }
    await own.claim(owner)
    return owner
  }

  private async begin(known: Owner | undefined): Promise<Owner> {
    const { own } = this.archives
    const { clusterId } = this.host.image()
    if (known?.clusterId === clusterId && (await own.newest()) === undefined) return known
    if (known !== undefined) {
      const what = `${own.url} holds the archive of cluster ${known.clusterId}`
      const swap = this.host.config.peerArchiveUrl === '' ? '' : ', or swap it with peerArchiveUrl'
      const remedy = 'To bring that cluster back here, run `streambus restore --all --take-over`'
      const error = refusal(what, `${remedy}. Otherwise give this cluster an archiveUrl of its own${swap}`)
      throw withReason(error, { reason: 'FOREIGN_ARCHIVE' })
    }
    const owner = { archiveId: this.host.newId(), era: 0, clusterId }
    await own.claim(owner)
    return owner
  }
}
