/**
 * The connections to another broker over one path: direct, or through one third broker. The route checks their health
 * with probes, heartbeats and frame counts.
 * Runs on: peer worker. Touches: its connections.
 *
 * Both brokers may dial, so a lane can have two connections. Both stay open, and frames are accepted from either.
 */
import { peerLimits } from '#core/base/config/peer-limits.js'
import { downAfterMs, type Health, heartbeatMs, RouteHealth, suspectAfterMs } from '#core/cluster/links/route-health.js'
import type { Connection } from './connection.js'
import type { FaultyLink } from './faulty-links.js'
import { type Heartbeat, heartbeatIn } from './heartbeat.js'
import { jsonBytes, Kind, Lane, lanes, noBytes } from '../shared/peer-wire/wire.js'

export interface RouteHost {
  /** Advances by `tickMs` with each tick. */
  readonly nowMs: number
  /** Connections are closed after this long without a response. */
  readonly silenceMs: number
  /** The brokers to which this one can relay traffic. The array is replaced on each change. */
  readonly reaches: readonly number[]
}

export interface RouteOwner {
  /** The body is valid only during the call. */
  received(connection: Connection, lane: number, kind: number, body: Buffer): void
  healthChanged(route: Route): void
  measured(route: Route): void
}

interface LaneConnection {
  readonly connection: Connection
  readonly lane: number
  isProved: boolean
  probedMs: number
  /** When a heartbeat last listed this connection, or when it was proved. */
  listedMs: number
  /** Frames that the other broker says it has sent. */
  owedFrames: number
  /** The connection's read count at the last tick. */
  reads: number
  stalledMs: number
}

export const tickMs = 200
const keepAliveMs = 1000
const measureMs = 4000
/** Larger than a jumbo frame, so that a probe needs full-size packets. */
const probeBytes = 10 * 1024
const pingBytes = 8
const unproved = { isProved: false, probedMs: 0, listedMs: 0, owedFrames: 0, reads: 0, stalledMs: 0 }

export class Route {
  /** The third broker, or undefined for the direct route. */
  readonly via: number | undefined
  health: Health = 'failed'
  roundTripMs = Number.NaN
  /** The brokers to which the other broker can relay traffic. */
  reaches: readonly number[] = []
  private readonly owner: RouteOwner
  private readonly host: RouteHost
  private readonly faults: FaultyLink
  private readonly verdict: RouteHealth
  /** Oldest first. The array is replaced on each change, because a loop over it may close connections. */
  private laneConnections: readonly LaneConnection[] = []
  private chosen: readonly (Connection | undefined)[] = []
  /** Connections for forwarding that lost a frame to an injected fault. As with TCP, nothing may follow the gap. */
  private readonly broken = new Set<Connection>()
  private sentReaches: readonly number[] | undefined
  /** When the route last failed, on the clock that pings use. Probes sent before then prove nothing. */
  private failedAtMs = 0
  private lastReceivedMs = 0

  constructor(via: number | undefined, owner: RouteOwner, host: RouteHost, faults: FaultyLink) {
    this.via = via
    this.owner = owner
    this.host = host
    this.faults = faults
    this.verdict = new RouteHealth(host.silenceMs / 3)
  }

  get connections(): Connection[] {
    return this.laneConnections.map(({ connection }) => connection)
  }

  /**
   * The time since the last frame. It grows by at most `tickMs` per tick, because this process may have been paused.
   */
  get silentMs(): number {
    return Math.min(this.host.nowMs - this.verdict.heardMs, performance.now() - this.lastReceivedMs)
  }

  connectionsOf(lane: number): Connection[] {
    return this.laneConnectionsOf(lane).map(({ connection }) => connection)
  }

  add(connection: Connection, lane: number): void {
    const laneConnection: LaneConnection = { connection, lane, ...unproved }
    const { inbound } = this.faults
    this.laneConnections = [...this.laneConnections, laneConnection]
    connection.onFrame = (kind, body) => {
      if (kind === Kind.keepAlive || this.broken.has(connection)) return
      if (!inbound.isActive || kind === Kind.identity) this.receive(laneConnection, kind, body)
      else if (!inbound.pass(body, (copy) => this.receive(laneConnection, kind, copy))) this.lost(connection)
    }
    connection.onClose(() => {
      this.laneConnections = this.laneConnections.filter((other) => other !== laneConnection)
      this.broken.delete(connection)
      this.review()
    })
    const ofLane = this.connectionsOf(lane)
    if (ofLane.length > peerLimits.connectionsPerBroker / lanes.length) ofLane[0]!.close('CROWDED')
    this.probe(laneConnection)
    this.review()
    if (lane === Lane.control) this.beat()
  }

  /** The frame may be dropped. */
  send(lane: number, kind: number, body: Uint8Array): void {
    const connection = this.chosen[lane]
    if (connection !== undefined) this.sendOn(connection, kind, body)
  }

  sendOn(connection: Connection, kind: number, body: Uint8Array): void {
    const { outbound } = this.faults
    if (!outbound.isActive) this.write(connection, kind, body)
    else if (!outbound.pass(body, (copy) => this.write(connection, kind, copy))) this.lost(connection)
  }

  tick(): void {
    const { nowMs } = this.host
    for (const laneConnection of this.laneConnections) this.watch(laneConnection)
    if (!this.faults.isCut) for (const connection of this.broken) connection.close('RENEWED')
    this.review()
    if (nowMs % measureMs === 0) this.measure()
    if (nowMs % heartbeatMs === 0 || this.health === 'failed') this.beat()
    else this.send(Lane.control, Kind.alive, noBytes)
  }

  close(code: string): void {
    for (const connection of this.connections) connection.close(code)
  }

  private laneConnectionsOf(lane: number): LaneConnection[] {
    return this.laneConnections.filter((laneConnection) => laneConnection.lane === lane)
  }

  private watch(laneConnection: LaneConnection): void {
    const { connection } = laneConnection
    const { nowMs, silenceMs } = this.host
    const isStalled =
      laneConnection.isProved &&
      laneConnection.owedFrames > connection.receivedFrames &&
      laneConnection.reads === connection.reads
    laneConnection.stalledMs = isStalled ? laneConnection.stalledMs + tickMs : 0
    laneConnection.reads = connection.reads
    // Heartbeats vouch for a proved connection, so it may be silent.
    const isVouchedFor = laneConnection.isProved
    // Counting starts only when the connection loses its proof, which already takes a second of silence.
    const limitMs = silenceMs - downAfterMs
    if (!isVouchedFor && connection.tick() * tickMs > limitMs) return connection.close('SILENT')
    const isAwaited = !isVouchedFor || this.health === 'failed'
    if (isAwaited && nowMs % keepAliveMs === 0) connection.send(Kind.keepAlive, noBytes)
  }

  private review(): void {
    const { laneConnections, verdict, health: before } = this
    const wasSound = verdict.isSound
    const facts = {
      hasControl: laneConnections.some(({ lane }) => lane === Lane.control),
      isProved: lanes.every((lane) =>
        laneConnections.some((laneConnection) => laneConnection.lane === lane && laneConnection.isProved),
      ),
      stalledMs: laneConnections.reduce((longest, { stalledMs }) => Math.max(longest, stalledMs), 0),
    }
    const health = verdict.evaluate(facts, this.host.nowMs)
    const stuck = wasSound && !verdict.isSound ? this.doubtAll() : []
    this.health = health
    this.chosen = lanes.map((lane) => this.choose(lane))
    if (verdict.isSound !== wasSound) this.beat()
    if (before === 'failed' && health !== 'failed') this.measure()
    if (health !== before) this.owner.healthChanged(this)
    for (const connection of stuck) connection.close('STUCK')
  }

  /**
   * Probes every connection again, and returns those that have stalled. Reconnecting is quicker than waiting out TCP's
   * backoff.
   */
  private doubtAll(): Connection[] {
    const stuck = this.laneConnections
      .filter(({ stalledMs }) => stalledMs >= downAfterMs)
      .map(({ connection }) => connection)
    this.failedAtMs = performance.now()
    for (const laneConnection of this.laneConnections) {
      laneConnection.isProved = false
      laneConnection.stalledMs = 0
      this.probe(laneConnection)
    }
    return stuck
  }

  /**
   * Picks the oldest proved connection, which keeps frames in order. Record lanes prefer one that the other broker
   * dialled, because only a dialler reads without allocating.
   */
  private choose(lane: number): Connection | undefined {
    const all = this.laneConnectionsOf(lane)
    const proved = all.filter(({ isProved }) => isProved)
    const [first, second] = (proved.length > 0 ? proved : all).map(({ connection }) => connection)
    const carriesRecords = lane === Lane.raft || lane === Lane.bulk
    return carriesRecords && first?.isDialled && second?.isDialled === false ? second : first
  }

  private write(connection: Connection, kind: number, body: Uint8Array): void {
    if (!this.broken.has(connection) && !connection.send(kind, body)) this.lost(connection)
  }

  private lost(connection: Connection): void {
    if (this.connectionsOf(Lane.forward).includes(connection)) this.broken.add(connection)
  }

  private receive(laneConnection: LaneConnection, kind: number, body: Buffer): void {
    const { connection } = laneConnection
    if (connection.isClosed) return
    this.verdict.heard(this.host.nowMs)
    this.lastReceivedMs = performance.now()
    if (kind === Kind.alive) return
    if (kind === Kind.ping) this.takePing(laneConnection, body)
    else if (kind === Kind.pong) this.takePong(laneConnection, body)
    else if (kind === Kind.heartbeat) this.takeHeartbeat(connection, heartbeatIn(body))
    else this.owner.received(connection, laneConnection.lane, kind, body)
  }

  private takePing({ connection, lane }: LaneConnection, body: Buffer): void {
    // A probe precedes the route's recovery. This ping is answered first, so the link comes up with a fresh round-trip
    // time.
    if (lane === Lane.control && body.length === probeBytes) this.sendOn(connection, Kind.ping, pingOf(pingBytes))
    this.sendOn(connection, Kind.pong, body)
  }

  private takePong(laneConnection: LaneConnection, body: Buffer): void {
    if (body.length !== pingBytes && body.length !== probeBytes) return laneConnection.connection.close('MALFORMED')
    const sentMs = body.readDoubleLE(0)
    if (laneConnection.lane === Lane.control) this.roundTripMs = performance.now() - sentMs
    if (body.length === probeBytes) {
      laneConnection.isProved ||= sentMs >= this.failedAtMs
      laneConnection.listedMs = this.host.nowMs
      return this.review()
    }
    this.owner.measured(this)
  }

  private takeHeartbeat(connection: Connection, heartbeat: Heartbeat | undefined): void {
    if (heartbeat === undefined) return connection.close('MALFORMED')
    const { nowMs } = this.host
    const sent = new Map(heartbeat.sent)
    this.reaches = heartbeat.reaches ?? this.reaches
    this.verdict.beat(heartbeat.isSound, nowMs)
    for (const laneConnection of this.laneConnections) {
      laneConnection.owedFrames = sent.get(laneConnection.connection.id) ?? 0
      if (sent.has(laneConnection.connection.id)) laneConnection.listedMs = nowMs
      // The other broker has closed this connection, but the close never arrived.
      else if (laneConnection.isProved && nowMs - laneConnection.listedMs > suspectAfterMs)
        laneConnection.connection.close('STUCK')
      // A full queue or an injected fault may have dropped the probe.
      if (!laneConnection.isProved && nowMs - laneConnection.probedMs >= heartbeatMs) this.probe(laneConnection)
    }
    this.review()
  }

  private beat(): void {
    if (this.chosen[Lane.control] === undefined) return
    const reaches = this.host.reaches === this.sentReaches ? undefined : this.host.reaches
    const sent = this.laneConnections.map(({ connection }) => [connection.id, connection.sentFrames] as const)
    const heartbeat: Heartbeat = { isSound: this.verdict.isSound, sent, reaches }
    this.sentReaches = this.host.reaches
    this.send(Lane.control, Kind.heartbeat, jsonBytes(heartbeat))
  }

  /** The next heartbeat repeats `reaches`, in case the last one with it was lost. */
  private measure(): void {
    this.sentReaches = undefined
    this.send(Lane.control, Kind.ping, pingOf(pingBytes))
  }

  private probe(laneConnection: LaneConnection): void {
    laneConnection.probedMs = this.host.nowMs
    this.sendOn(laneConnection.connection, Kind.ping, pingOf(probeBytes))
  }
}

function pingOf(sizeBytes: number): Buffer {
  const body = Buffer.alloc(sizeBytes)
  body.writeDoubleLE(performance.now())
  return body
}
