/**
 * The connections to another broker that take one way: directly, or through one third broker. It finds out whether
 * they work, with probes, heartbeats and counts of frames.
 * Runs on: peer worker. Touches: its connections.
 *
 * Both brokers may dial, so a lane can have two connections. Both stay open, and frames are accepted from either.
 */
import { peerLimits } from '#core/base/config/peer-limits.js'
import { downAfterMs, type Health, heartbeatMs, RouteHealth, suspectAfterMs } from '#core/cluster/links/route-health.js'
import type { Connection } from './connection.js'
import type { FaultyLink } from './faulty-line.js'
import { type Heartbeat, heartbeatIn } from './heartbeat.js'
import { jsonBytes, Kind, Lane, lanes, noBytes } from './wire.js'

export interface RouteHost {
  /** Advances by `tickMs` with each tick. */
  readonly nowMs: number
  /** After so long without an answer, connections are closed. */
  readonly silenceMs: number
  /** The brokers to which this one can pass traffic on. A new array for each change. */
  readonly reaches: readonly number[]
}

export interface RouteOwner {
  /** False: a release before 0.11, which answers pings and expects keep-alives instead of heartbeats. */
  readonly canRelay: boolean
  /** The body is valid during the call. */
  received(connection: Connection, lane: number, kind: number, body: Buffer): void
  healthChanged(route: Route): void
  measured(route: Route): void
}

interface Line {
  readonly connection: Connection
  readonly lane: number
  isProved: boolean
  probedMs: number
  /** When a heartbeat last named it, or when it was proved. */
  listedMs: number
  /** Frames that the other broker says it has sent. */
  owedFrames: number
  /** The connection's count of reads at the last tick. */
  reads: number
  stalledMs: number
}

export const tickMs = 200
const keepAliveMs = 1000
const measureMs = 4000
/** More than a jumbo frame, so that it needs packets of the full size. */
const probeBytes = 10 * 1024
const pingBytes = 8
const unproved = { isProved: false, probedMs: 0, listedMs: 0, owedFrames: 0, reads: 0, stalledMs: 0 }

export class Route {
  /** The third broker. Undefined: the direct route. */
  readonly via: number | undefined
  health: Health = 'failed'
  roundTripMs = Number.NaN
  /** The brokers to which the other broker can pass traffic on. */
  reaches: readonly number[] = []
  private readonly owner: RouteOwner
  private readonly host: RouteHost
  private readonly faults: FaultyLink
  private readonly verdict: RouteHealth
  /** The oldest first. Replaced with each change, because a loop over it may close connections. */
  private lines: readonly Line[] = []
  private chosen: readonly (Connection | undefined)[] = []
  /** Connections for forwarding that lost a frame to an injected fault. As with TCP, nothing may follow the gap. */
  private readonly broken = new Set<Connection>()
  private toldReaches: readonly number[] | undefined
  /** On the clock of pings. Older probes prove nothing. */
  private failedAtMs = 0
  private heardAtMs = 0

  constructor(via: number | undefined, owner: RouteOwner, host: RouteHost, faults: FaultyLink) {
    this.via = via
    this.owner = owner
    this.host = host
    this.faults = faults
    this.verdict = new RouteHealth(host.silenceMs / 3)
  }

  get connections(): Connection[] {
    return this.lines.map(({ connection }) => connection)
  }

  /** Since the last frame. It grows by no more than a tick with each tick: this process may have been paused. */
  get silentMs(): number {
    return Math.min(this.host.nowMs - this.verdict.heardMs, performance.now() - this.heardAtMs)
  }

  connectionsOf(lane: number): Connection[] {
    return this.linesOf(lane).map(({ connection }) => connection)
  }

  add(connection: Connection, lane: number): void {
    const line: Line = { connection, lane, ...unproved }
    const { inbound } = this.faults
    this.lines = [...this.lines, line]
    connection.onFrame = (kind, body) => {
      if (kind === Kind.keepAlive || this.broken.has(connection)) return
      if (!inbound.isActive || kind === Kind.identity) this.receive(line, kind, body)
      else if (!inbound.pass(body, (copy) => this.receive(line, kind, copy))) this.lost(connection)
    }
    connection.onClose(() => {
      this.lines = this.lines.filter((other) => other !== line)
      this.broken.delete(connection)
      this.review()
    })
    const ofLane = this.connectionsOf(lane)
    if (ofLane.length > peerLimits.connectionsPerBroker / lanes.length) ofLane[0]!.close('CROWDED')
    this.probe(line)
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
    for (const line of this.lines) this.watch(line)
    if (!this.faults.isCut) for (const connection of this.broken) connection.close('RENEWED')
    this.review()
    if (nowMs % measureMs === 0) this.measure()
    if (nowMs % heartbeatMs === 0 || this.health === 'failed') this.beat()
    else if (this.owner.canRelay) this.send(Lane.control, Kind.alive, noBytes)
  }

  close(code: string): void {
    for (const connection of this.connections) connection.close(code)
  }

  private linesOf(lane: number): Line[] {
    return this.lines.filter((line) => line.lane === lane)
  }

  private watch(line: Line): void {
    const { connection } = line
    const { nowMs, silenceMs } = this.host
    const { canRelay } = this.owner
    const isStalled = line.isProved && line.owedFrames > connection.receivedFrames && line.reads === connection.reads
    line.stalledMs = isStalled ? line.stalledMs + tickMs : 0
    line.reads = connection.reads
    // Heartbeats vouch for a proved connection, so it may be silent.
    const isVouchedFor = canRelay && line.isProved
    // The count begins when it loses its proof, which takes a second of silence.
    const limitMs = canRelay ? silenceMs - downAfterMs : silenceMs
    if (!isVouchedFor && connection.tick() * tickMs > limitMs) return connection.close('SILENT')
    const isAwaited = !isVouchedFor || this.health === 'failed'
    if (isAwaited && nowMs % keepAliveMs === 0) connection.send(Kind.keepAlive, noBytes)
  }

  private review(): void {
    const { lines, verdict, health: before } = this
    const wasSound = verdict.isSound
    const facts = {
      hasControl: lines.some(({ lane }) => lane === Lane.control),
      isProved: lanes.every((lane) => lines.some((line) => line.lane === lane && line.isProved)),
      stalledMs: lines.reduce((longest, { stalledMs }) => Math.max(longest, stalledMs), 0),
    }
    const health = verdict.judge(facts, this.host.nowMs)
    const stuck = wasSound && !verdict.isSound ? this.doubtAll() : []
    this.health = health
    this.chosen = lanes.map((lane) => this.choose(lane))
    if (verdict.isSound !== wasSound) this.beat()
    if (before === 'failed' && health !== 'failed') this.measure()
    if (health !== before) this.owner.healthChanged(this)
    for (const connection of stuck) connection.close('STUCK')
  }

  /** Returns the connections that have stalled. A new one is quicker than TCP's ever longer pauses. */
  private doubtAll(): Connection[] {
    const stuck = this.lines.filter(({ stalledMs }) => stalledMs >= downAfterMs).map(({ connection }) => connection)
    this.failedAtMs = performance.now()
    for (const line of this.lines) {
      line.isProved = false
      line.stalledMs = 0
      this.probe(line)
    }
    return stuck
  }

  /**
   * The oldest connection that is proved, which keeps frames in order. Records prefer one that the other broker has
   * dialled, because only a dialler reads without allocating.
   */
  private choose(lane: number): Connection | undefined {
    const all = this.linesOf(lane)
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

  private receive(line: Line, kind: number, body: Buffer): void {
    const { connection } = line
    if (connection.isClosed) return
    this.verdict.heard(this.host.nowMs)
    this.heardAtMs = performance.now()
    if (kind === Kind.alive) return
    if (kind === Kind.ping) this.takePing(line, body)
    else if (kind === Kind.pong) this.takePong(line, body)
    else if (kind === Kind.heartbeat) this.takeHeartbeat(connection, heartbeatIn(body))
    else this.owner.received(connection, line.lane, kind, body)
  }

  private takePing({ connection, lane }: Line, body: Buffer): void {
    // A probe precedes the route's return. This ping is answered first, so the link comes up with a fresh round trip.
    if (lane === Lane.control && body.length === probeBytes) this.sendOn(connection, Kind.ping, pingOf(pingBytes))
    this.sendOn(connection, Kind.pong, body)
  }

  private takePong(line: Line, body: Buffer): void {
    if (body.length !== pingBytes && body.length !== probeBytes) return line.connection.close('MALFORMED')
    const sentMs = body.readDoubleLE(0)
    if (line.lane === Lane.control) this.roundTripMs = performance.now() - sentMs
    if (body.length === probeBytes) {
      line.isProved ||= sentMs >= this.failedAtMs
      line.listedMs = this.host.nowMs
      return this.review()
    }
    if (!this.owner.canRelay) this.takeHeartbeat(line.connection, { isSound: true, sent: [] })
    this.owner.measured(this)
  }

  private takeHeartbeat(connection: Connection, heartbeat: Heartbeat | undefined): void {
    if (heartbeat === undefined) return connection.close('MALFORMED')
    const { nowMs } = this.host
    const sent = new Map(heartbeat.sent)
    this.reaches = heartbeat.reaches ?? this.reaches
    this.verdict.beat(heartbeat.isSound, nowMs)
    for (const line of this.lines) {
      line.owedFrames = sent.get(line.connection.id) ?? 0
      if (sent.has(line.connection.id) || !this.owner.canRelay) line.listedMs = nowMs
      // The other broker has closed it, and the news got lost.
      else if (line.isProved && nowMs - line.listedMs > suspectAfterMs) line.connection.close('STUCK')
      // A full queue or an injected fault may have dropped the probe.
      if (!line.isProved && nowMs - line.probedMs >= heartbeatMs) this.probe(line)
    }
    this.review()
  }

  private beat(): void {
    if (this.chosen[Lane.control] === undefined) return
    if (!this.owner.canRelay) return this.send(Lane.control, Kind.ping, pingOf(pingBytes))
    const reaches = this.host.reaches === this.toldReaches ? undefined : this.host.reaches
    const sent = this.lines.map(({ connection }) => [connection.id, connection.sentFrames] as const)
    const heartbeat: Heartbeat = { isSound: this.verdict.isSound, sent, reaches }
    this.toldReaches = this.host.reaches
    this.send(Lane.control, Kind.heartbeat, jsonBytes(heartbeat))
  }

  /** The next heartbeat repeats `reaches`, in case the last one with it was lost. */
  private measure(): void {
    this.toldReaches = undefined
    this.send(Lane.control, Kind.ping, pingOf(pingBytes))
  }

  private probe(line: Line): void {
    line.probedMs = this.host.nowMs
    this.sendOn(line.connection, Kind.ping, pingOf(probeBytes))
  }
}

function pingOf(sizeBytes: number): Buffer {
  const body = Buffer.alloc(sizeBytes)
  body.writeDoubleLE(performance.now())
  return body
}
