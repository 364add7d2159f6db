/**
 * Publishes where restored or promoted topics continue before they open, and lets the other region copy that.
 * Runs on: the archivist. Touches: both stores.
 */
import type { PointHead, Reservation } from '#core/archive/catalog.js'
import { claimsWrites, regionIdOf } from '#core/archive/region-ranks.js'
import { missingFrom, namesBeyondPromotion, withReservations } from '#core/archive/reservations.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { overtaken } from '#core/cluster/metadata/archive-commands.js'
import type { Archives } from './archives.js'
import { revisionOf } from './cluster-calls.js'
import { remainingSilenceMs } from './fencing.js'
import type { ArchiveHost } from './host.js'
import { listText, refusal } from './refusal.js'
import type { Regions } from './regions.js'
import type { Rounds } from './rounds.js'
import { within } from './tasks.js'

/** A standby that runs needs a second and one round. One that doesn't must not hold up a restore. */
const [patienceIntervals, patienceExtraMs] = [3, 5000]
const promotionPatienceMs = 30_000
const [pollMs, retryMs] = [100, 500]

export class Reserver {
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly rounds: Rounds
  private readonly regions: Regions

  constructor(host: ArchiveHost, archives: Archives, rounds: Rounds, regions: Regions) {
    this.host = host
    this.archives = archives
    this.rounds = rounds
    this.regions = regions
  }

  /** Rejects unless this region's archive has them, and a promotion of the other region would leap beyond them. */
  async forRestore(reservations: readonly Reservation[]): Promise<void> {
    if (reservations.length === 0) return
    const head = await this.publish(reservations)
    if (head.region.hasPeer !== true || head.region.isUnpaired === true) return
    if (await this.isCopied(reservations, regionIdOf(head))) return
    const names = namesBeyondPromotion(missingFrom(this.archives.peerReservations, head.reservations), reservations)
    if (names.length === 0) return
    throw refusal(
      `the other region has confirmed none of the last restores of ${listText(names)}, and could reuse their offsets`,
      'Start its brokers. If it is gone for good, remove peerArchiveUrl, and restart these brokers',
    )
  }

  /** The other region is lost, so a store that stays broken must not keep this one from taking writes. */
  async forPromotion(reservations: readonly Reservation[]): Promise<void> {
    const { host } = this
    const { clock } = host
    const untilMs = clock.steadyMs() + promotionPatienceMs
    let cause = 'no answer'
    for (; clock.steadyMs() < untilMs && host.isLeader(); await clock.sleep(retryMs)) {
      const publishing = this.publish(reservations).catch((error: unknown) => {
        cause = StreamBusError.from(error).message
      })
      if ((await within(clock, untilMs - clock.steadyMs(), publishing)) !== undefined) return
    }
    if (!host.isLeader()) throw overtaken()
    host.log(
      'warn',
      `archive: ${this.archives.own.url} has not stored the promotion's offsets (${cause}). ` +
        'If this cluster is lost before its next whole point, a takeover may reuse them',
    )
  }

  private async publish(reservations: readonly Reservation[]): Promise<PointHead> {
    const { own } = this.archives
    const { head } = (await this.rounds.request({ edits: [(next) => withReservations(next, reservations)] })).catalog
    // A takeover claims first and reads then. So either it sees this point, or this cluster sees its claim.
    if ((await own.owner())?.clusterId === head.clusterId) return head
    // The next round reports it with its remedy.
    throw new StreamBusError('ARCHIVE_UNAVAILABLE', `${own.url} is no longer this cluster's`)
  }

  /** Also returns true if nothing is left to wait for. */
  private async isCopied(reservations: readonly Reservation[], regionId: string): Promise<boolean> {
    const { host } = this
    const { clock } = host
    const revision = revisionOf(host)
    const untilMs = clock.steadyMs() + patienceIntervals * host.config.archiveIntervalMs + patienceExtraMs
    for (; clock.steadyMs() < untilMs; await clock.sleep(pollMs)) {
      const peer = await this.regions.tryReadPeer(untilMs - clock.steadyMs())
      // The restorer's next command fails under another revision.
      if (revisionOf(host) !== revision) return true
      if (peer === undefined) continue
      if (peer.region.peerId !== regionId || missingFrom(peer.reservations, reservations).length === 0) return true
      if (claimsWrites(peer.region) || remainingSilenceMs(host, peer) === 0) return false
    }
    return false
  }
}
