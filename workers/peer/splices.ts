/**
 * The third broker's part of a relay: it dials the far end, and then copies bytes between the two connections.
 * Runs on: peer worker. Touches: those connections.
 */
import { peerLimits } from '#core/base/config/peer-limits.js'
import type { Connection } from './connection.js'
import type { FaultyLinks } from './faulty-links.js'
import type { Peer } from './peer.js'
import { Kind, noBytes } from '../shared/peer-wire/wire.js'

export interface SpliceHost {
  readonly faults: FaultyLinks
  /** Dials a connection for a relay. `onAdmitted` is called only if that same process responds. */
  dialRelay(peer: Peer, onAdmitted: () => void): Connection
  warn(message: string): void
}

interface End {
  readonly peer: Peer
  readonly connection: Connection
}

/** Whether a relay can begin or end at that broker. */
export function canRelayTo(peer: Peer): boolean {
  return peer.endpoint !== undefined && peer.direct.health === 'good'
}

export class Splices {
  private readonly host: SpliceHost
  private readonly all = new Set<readonly [End, End]>()

  constructor(host: SpliceHost) {
    this.host = host
  }

  /** `from` has asked on `connection` for a relay to `to`. The far end is always dialled directly. */
  open(from: Peer | undefined, connection: Connection, to: Peer | undefined): void {
    if (from === undefined || to === undefined || from === to || !canRelayTo(to)) return connection.close('REFUSAL')
    if (this.all.size >= peerLimits.relayedConnections) {
      this.host.warn(`can't pass on more than ${peerLimits.relayedConnections} connections. Repair the broken links.`)
      return connection.close('CROWDED')
    }
    const near = { peer: from, connection }
    const far: End = { peer: to, connection: this.host.dialRelay(to, () => this.join(near, far)) }
    const ends = [near, far] as const
    this.all.add(ends)
    for (const end of ends) {
      end.connection.onClose(() => {
        this.all.delete(ends)
        for (const other of ends) other.connection.finish('ENDED')
      })
    }
  }

  /** Closes the relays of failed ends, because an end that has vanished or is now refused won't close them itself. */
  tick(): void {
    for (const ends of this.all) {
      if (ends.some(({ peer }) => peer.direct.health === 'failed')) ends[0].connection.close('SILENT')
    }
  }

  close(): void {
    for (const [{ connection }] of this.all) connection.finish('STOPPED')
  }

  private join(near: End, far: End): void {
    for (const { connection } of [far, near]) connection.send(Kind.spliced, noBytes)
    this.copy(near, far)
    this.copy(far, near)
  }

  private copy({ peer: from, connection: source }: End, { peer: to, connection: target }: End): void {
    const { inbound } = this.host.faults.of(from.brokerId)
    const { outbound } = this.host.faults.of(to.brokerId)
    const write = (bytes: Uint8Array): void => {
      if (target.sendBytes(bytes) >= peerLimits.relayQueueBytes) source.socket.pause()
    }
    // Nothing may follow a gap, so an injected cut ends the relay.
    const leave = (bytes: Uint8Array): void => {
      if (!outbound.isActive) write(bytes)
      else if (!outbound.pass(bytes, write)) source.close('SILENT')
    }
    source.onBytes = (bytes) => {
      if (!inbound.isActive) leave(bytes)
      else if (!inbound.pass(bytes, leave)) source.close('SILENT')
    }
    target.onDrain = () => {
      if (source.socket.isPaused()) source.socket.resume()
    }
  }
}
