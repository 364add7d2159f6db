/**
 * Gives shards that replicate steadily a link of their own, and ends it when the direct route is in any doubt.
 * Runs on: peer worker. Touches: control lanes, the shards' peer rings.
 *
 * The broker with the lower id sends a tag and a secret, and the other broker's shard dials with them. A link lasts no
 * longer than the connection that carried its offer, so a refusal or a deleted secret ends it too.
 */
import { randomBytes } from 'node:crypto'
import { Socket } from 'node:net'
import { type LinkStart, PeerFrame, PeerFrameType } from '#core/threads/mailbox/peer-frames.js'
import type { PeerSettings } from '#core/threads/mailbox/peer-messages.js'
import { jsonBytes, Kind, Lane, objectIn } from '../shared/peer-wire/wire.js'
import type { Connection } from './connection.js'
import type { FaultyLinks } from './faulty-links.js'
import type { Peer } from './peer.js'
import type { ShardRelay } from './shard-relay.js'
import type { Sockets } from './sockets.js'

export interface LinkOfferParts {
  readonly settings: Pick<PeerSettings, 'brokerId' | 'electionTimeoutMs'>
  readonly peers: ReadonlyMap<number, Peer>
  readonly sockets: Sockets
  readonly faults: FaultyLinks
  readonly relays: readonly ShardRelay[]
}

/** A shard that may have links to a peer. */
interface Grant {
  readonly peer: Peer
  readonly relay: ShardRelay
  readonly connection: Connection
}

/** In one tick: 25 a second. */
const busyFrames = 5
/** Frames that keep coming show that a link has failed, so each further offer waits twice as long. */
const firstPauseMs = 1000
const longestPauseMs = 60_000
const noPayload = new Uint8Array(PeerFrame.payloadAt)

export class LinkOffers {
  private readonly parts: LinkOfferParts
  private readonly grants = new Set<Grant>()
  /** By shard and broker. One link may serve several slots, so the others wait until it has had time to open. */
  private readonly nextOfferMs = new Map<string, number>()
  /** By slot. */
  private readonly pauses = new WeakMap<Peer, Map<number, { readonly untilMs: number; readonly lengthMs: number }>>()

  constructor(parts: LinkOfferParts) {
    this.parts = parts
  }

  tick(nowMs: number): void {
    this.review()
    for (const [shard, relay] of this.parts.relays.entries()) {
      for (const [brokerId, counts] of relay.replicatedFrames) {
        const peer = this.parts.peers.get(brokerId)
        if (peer === undefined || brokerId < this.parts.settings.brokerId || !this.mayLink(peer)) continue
        const isDue = (slot: number): boolean => nowMs >= (this.pauses.get(peer)?.get(slot)?.untilMs ?? 0)
        const [slot] = [...counts].find(([one, count]) => count >= busyFrames && isDue(one)) ?? []
        const pair = `${shard}>${brokerId}`
        if (slot === undefined || nowMs < (this.nextOfferMs.get(pair) ?? 0)) continue
        this.nextOfferMs.set(pair, nowMs + firstPauseMs)
        this.offer(peer, relay, slot, nowMs)
      }
    }
  }

  /** Closes the links whose route is in doubt. If a shard's ring is full, the next tick tries again. */
  review(): void {
    for (const grant of this.grants) {
      const { peer, relay } = grant
      if (!this.holds(grant) && relay.deliver(PeerFrameType.unlink, peer.brokerId, noPayload)) this.grants.delete(grant)
    }
  }

  take(peer: Peer, connection: Connection, body: Buffer): void {
    const { slot, tag, secret } = objectIn(body)
    const { relays } = this.parts
    const relay = typeof slot === 'number' ? relays[slot % relays.length] : undefined
    if (relay === undefined || typeof tag !== 'string' || typeof secret !== 'string' || !peer.endpoint) return
    const { ip, port } = peer.endpoint
    this.start({ peer, relay, connection }, secret, { ip, port, tag })
  }

  private offer(peer: Peer, relay: ShardRelay, slot: number, nowMs: number): void {
    const connection = peer.direct.connectionsOf(Lane.control)[0]!
    const secret = randomBytes(32).toString('hex')
    const tag = this.parts.sockets.arrivals.expect((descriptor) => {
      if (!this.start({ peer, relay, connection }, secret, descriptor)) new Socket({ fd: descriptor }).destroy()
    })
    if (tag !== undefined) peer.sendOn(connection, Kind.linkOffer, jsonBytes({ slot, tag, secret }))
    const last = this.pauses.get(peer)?.get(slot)
    const hasFailed = last !== undefined && nowMs < last.untilMs + 10 * firstPauseMs
    const lengthMs = hasFailed ? Math.min(longestPauseMs, 2 * last.lengthMs) : firstPauseMs
    this.pauses.set(peer, (this.pauses.get(peer) ?? new Map()).set(slot, { untilMs: nowMs + lengthMs, lengthMs }))
  }

  private start(grant: Grant, secret: string, socket: LinkStart['socket']): boolean {
    const { peer, relay, connection } = grant
    if (!this.holds(grant)) return false
    if (![...this.grants].some((one) => one.relay === relay && one.connection === connection)) this.grants.add(grant)
    const { sockets, settings } = this.parts
    const start: LinkStart = { secret, socket, tls: sockets.tls, silenceMs: settings.electionTimeoutMs }
    return relay.deliver(PeerFrameType.link, peer.brokerId, Buffer.concat([noPayload, jsonBytes(start)]))
  }

  private holds({ peer, connection }: Grant): boolean {
    return !connection.isClosed && connection.via === undefined && this.mayLink(peer)
  }

  /** Only this thread can apply injected faults. */
  private mayLink({ brokerId, direct, via }: Peer): boolean {
    const { inbound, outbound } = this.parts.faults.of(brokerId)
    return direct.health === 'good' && via === undefined && !inbound.isActive && !outbound.isActive
  }
}
