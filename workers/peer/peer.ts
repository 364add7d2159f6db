/**
 * One process of another broker: the routes to it, and which of them carries the traffic.
 * Runs on: peer worker. Touches: its routes. Frames are accepted from all of them.
 */
import type { PeerLink } from '#core/cluster/reports/peers.js'
import { RouteChoice } from '#core/cluster/links/route-choice.js'
import type { Health } from '#core/cluster/links/route-health.js'
import type { Connection } from './connection.js'
import type { FaultyLinks } from './faulty-links.js'
import type { Introduction } from './handshake.js'
import { Route, type RouteHost, type RouteOwner } from './route.js'
import type { Endpoint } from './sockets.js'

export interface PeerHost extends RouteHost {
  readonly faults: FaultyLinks
  /** The body is valid only during the call. */
  received(peer: Peer, connection: Connection, lane: number, kind: number, body: Buffer): void
  linkChanged(link: PeerLink): void
}

/** A new round-trip time is reported to the main thread at most this often. */
const reportMs = 2000

export class Peer implements RouteOwner {
  readonly brokerId: number
  readonly direct: Route
  introduction: Introduction
  /** The endpoint at which this broker last dialled the peer successfully. */
  endpoint: Endpoint | undefined
  isUp = false
  /** The third broker that was in use last, unless the direct route has worked since. */
  lastVia: number | undefined
  private readonly host: PeerHost
  /** Keyed by the id of the third broker. */
  private readonly relays = new Map<number, Route>()
  private readonly choice = new RouteChoice()
  private inUse: Route
  private measuredMs = Number.NEGATIVE_INFINITY

  constructor(introduction: Introduction, host: PeerHost) {
    this.brokerId = introduction.brokerId
    this.introduction = introduction
    this.host = host
    this.direct = new Route(undefined, this, host, host.faults.of(this.brokerId))
    this.inUse = this.direct
  }

  get via(): number | undefined {
    return this.inUse.via
  }

  /** The time since the last frame on the route in use. */
  get silentMs(): number {
    return this.inUse.silentMs
  }

  get routes(): Route[] {
    return [this.direct, ...this.relays.values()]
  }

  get connections(): Connection[] {
    return this.routes.flatMap((route) => route.connections)
  }

  healthVia(via: number | undefined): Health {
    return (via === undefined ? undefined : this.relays.get(via)?.health) ?? 'failed'
  }

  add(connection: Connection, lane: number): void {
    const { via } = connection
    if (via !== undefined && !this.relays.has(via)) {
      // A relay is subject to the injected faults of the link to its third broker.
      this.relays.set(via, new Route(via, this, this.host, this.host.faults.of(via)))
    }
    this.routeOf(connection)!.add(connection, lane)
  }

  /** The frame may be dropped. */
  send(lane: number, kind: number, body: Uint8Array): void {
    this.inUse.send(lane, kind, body)
  }

  sendOn(connection: Connection, kind: number, body: Uint8Array): void {
    this.routeOf(connection)?.sendOn(connection, kind, body)
  }

  tick(): void {
    for (const route of this.routes) route.tick()
    if (this.relays.size === 0) return
    this.choose()
    for (const [via, route] of this.relays) if (route.connections.length === 0) this.relays.delete(via)
  }

  close(code: string): void {
    for (const route of this.routes) route.close(code)
  }

  received(connection: Connection, lane: number, kind: number, body: Buffer): void {
    this.host.received(this, connection, lane, kind, body)
  }

  healthChanged(route: Route): void {
    this.choose()
    // Forwarded requests must not wait on a failed relay. If it is still needed, it is dialled again.
    if (route !== this.direct && route.health === 'failed') route.close('STUCK')
  }

  measured(route: Route): void {
    if (route !== this.inUse || !this.isUp || this.host.nowMs - this.measuredMs < reportMs) return
    this.measuredMs = this.host.nowMs
    this.report()
  }

  private routeOf({ via }: Connection): Route | undefined {
    return via === undefined ? this.direct : this.relays.get(via)
  }

  private choose(): void {
    const { choice, direct, relays, inUse: before, isUp: wasUp } = this
    choice.step(direct.health, new Map([...relays].map(([via, { health }]) => [via, health])), this.host.nowMs)
    this.inUse = choice.via === undefined ? direct : relays.get(choice.via)!
    this.isUp = this.inUse.health !== 'failed'
    if (this.isUp) this.lastVia = choice.via
    if (this.inUse === before && this.isUp === wasUp) return
    this.measuredMs = Number.NEGATIVE_INFINITY
    this.report()
    // Close the old route, because the main thread keeps using a channel for as long as it is open.
    if (this.inUse !== before && before.health !== 'good') before.close('STUCK')
  }

  private report(): void {
    const { brokerId, isUp, via } = this
    this.host.linkChanged({ brokerId, isUp, roundTripMs: this.inUse.roundTripMs, ...(via !== undefined && { via }) })
  }
}
