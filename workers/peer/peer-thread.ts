/**
 * The peer worker: owns the sockets between brokers, and hands each frame to the thread that it is for.
 * Runs on: peer worker. Touches: sockets, the shards' peer rings, the ports of main and the metadata worker.
 */
import type { MessagePort } from 'node:worker_threads'
import type { LinkFault, PeerLink } from '#core/cluster/reports/peers.js'
import { ReplyPump, type ReplySource } from '#core/frontend/shards/reply-pump.js'
import { PeerFrame, PeerFrameType, type PeerRings } from '#core/threads/mailbox/peer-frames.js'
import type {
  MetadataPacket,
  PeerSettings,
  RegisteredBroker,
  ToPeerWorker,
} from '#core/threads/mailbox/peer-messages.js'
import { eventLoop } from '../shared/event-loop.js'
import { Admission } from './peer-acceptance.js'
import { ChannelRelay, type SendToMain } from './channel-relay.js'
import type { Connection } from './connection.js'
import { Dialler, type DiallerHost } from './dialler.js'
import { FaultyLinks } from './faulty-links.js'
import { Handshake, type Introduction, introductionIn } from './handshake.js'
import { LinkOffers } from './link-offers.js'
import { Peer, type PeerHost } from './peer.js'
import { isRefusal } from './refusal-frames.js'
import { tickMs } from './route.js'
import { SecretRotation } from './secret-rotation.js'
import { ShardRelay } from './shard-relay.js'
import { SilenceNotices } from './silence-notices.js'
import { type Endpoint, Sockets } from './sockets.js'
import { Relays } from './relays.js'
import { jsonBytes, Kind, Lane, objectIn, relayLane } from '../shared/peer-wire/wire.js'

/** Larger metadata messages are snapshots, and heartbeats must not queue behind them. */
const bulkyBytes = 256 * 1024
const minSilenceMs = 3000

export class PeerThread implements DiallerHost, PeerHost {
  readonly faults = new FaultyLinks()
  readonly silenceMs: number
  /** Advanced by ticks, so that a broker that was itself frozen doesn't blame the others. */
  nowMs = 0
  private readonly say: SendToMain
  private readonly metadataPort: MessagePort
  private readonly peers = new Map<number, Peer>()
  private readonly diallers = new Map<string, Dialler>()
  private readonly sockets: Sockets
  private readonly admission: Admission
  private readonly rotation: SecretRotation
  private readonly channels: ChannelRelay
  private readonly relays: Relays
  private readonly notices: SilenceNotices
  private readonly sources: ReplySource[] = []
  private readonly pump: ReplyPump
  private readonly ticker: NodeJS.Timeout
  private readonly shardRelays: ShardRelay[] = []
  private readonly links: LinkOffers | undefined
  private isStopped = false

  constructor(settings: PeerSettings, metadataPort: MessagePort, say: SendToMain) {
    this.silenceMs = Math.max(minSilenceMs, 4 * settings.electionTimeoutMs)
    this.say = say
    this.metadataPort = metadataPort
    this.sockets = new Sockets(settings)
    this.admission = new Admission(settings, this.peers, say)
    this.rotation = new SecretRotation(this.admission, this.peers, say)
    this.channels = new ChannelRelay(say, this.admission.warnings)
    const { peers, sockets, admission, channels, faults } = this
    this.relays = new Relays({ peers, sockets, admission, channels, faults, open: this.open.bind(this) })
    this.notices = new SilenceNotices(peers, metadataPort, () => this.shardRelays)
    if (settings.shardLinks) this.links = new LinkOffers({ settings, peers, sockets, faults, relays: this.shardRelays })
    this.pump = new ReplyPump(eventLoop, settings.doorbell, this.sources, {
      onTurn: () => undefined,
      afterDrain: () => undefined,
      fanOut: () => false,
    })
    this.ticker = setInterval(() => {
      this.nowMs += tickMs
      for (const peer of peers.values()) peer.tick()
      this.relays.tick(this.nowMs)
      this.notices.tick()
      this.links?.tick(this.nowMs)
      for (const relay of this.shardRelays) relay.forgetCounts()
    }, tickMs)
    metadataPort.on('message', ({ brokerId, bytes }: Required<MetadataPacket>) => {
      this.peers.get(brokerId)?.send(bytes.length > bulkyBytes ? Lane.bulk : Lane.control, Kind.metadata, bytes)
    })
  }

  get reaches(): readonly number[] {
    return this.relays.reaches
  }

  async start(): Promise<void> {
    this.pump.start()
    try {
      const port = await this.sockets.listen((connection) => {
        new Handshake(connection, this.admission, (other, lane) => this.open(connection, other, lane))
      })
      this.say({ kind: 'listening', port })
    } catch (error) {
      this.say({ kind: 'cannotListen', code: (error as NodeJS.ErrnoException).code ?? String(error) })
    }
  }

  receive(message: ToPeerWorker): void {
    switch (message.kind) {
      case 'text':
        return this.peers.get(message.brokerId)?.send(Lane.control, Kind.text, Buffer.from(message.text))
      case 'packet':
        return this.channels.send(message.channel, message.packet)
      case 'closeChannel':
        return this.channels.close(message.channel, message.reason)
      case 'dial':
        return this.dial(message.addresses, message.registered)
      case 'identity':
        this.admission.setIdentity(message.identity)
        return this.peers.forEach((peer) => this.introduceTo(peer))
      case 'verdict':
        return this.admission.takeVerdict(message.id, message.refusal)
      case 'readmit':
        return this.peers.forEach((peer) => void this.readmit(peer, peer.introduction))
      case 'tls':
        return this.sockets.replaceTls(message.tls)
      case 'secrets':
        return this.rotation.replace(message.secrets)
      case 'shards':
        return this.attachShards(message.rings)
      case 'disturb':
        this.faults.replace(message.disturbances)
        return this.links?.review()
      case 'stop':
        return this.stop()
    }
  }

  connect(endpoint: Endpoint, lane: number, onFound: (other: Introduction) => void): Connection {
    const { address } = endpoint
    const connection = this.sockets.connect(endpoint, () => handshake.greet(lane))
    const handshake: Handshake = new Handshake(connection, this.admission, (other) => {
      if (lane === Lane.control) this.say({ kind: 'found', address, brokerId: other.brokerId })
      this.open(connection, other, lane)
      if (!connection.isClosed) this.peers.get(other.brokerId)!.endpoint = endpoint
      if (!connection.isClosed || other.processId === this.admission.self.processId) onFound(other)
    })
    return connection
  }

  ended({ brokerId, processId }: Introduction): void {
    const peer = this.peers.get(brokerId)
    // While a relay works, the refusal may come from a firewall. The third broker reports a real exit.
    if (peer?.introduction.processId !== processId || peer.via !== undefined) return
    this.reportEnd(brokerId)
    const body = jsonBytes({ processId })
    for (const other of this.peers.values()) other.send(Lane.control, Kind.ended, body)
  }

  faultChanged(address: string, fault: LinkFault | undefined): void {
    this.say({ kind: 'fault', address, fault })
  }

  warn(message: string): void {
    this.admission.warnings.warn(message)
  }

  linkChanged(link: PeerLink): void {
    this.links?.review()
    this.say({ kind: 'link', link })
  }

  /** Frame kinds from later releases are ignored. */
  received(peer: Peer, connection: Connection, lane: number, kind: number, body: Buffer): void {
    const { brokerId } = peer
    if (kind === Kind.shard) {
      if (body.length < PeerFrame.payloadAt) return connection.close('MALFORMED')
      const relay = this.shardRelays[body.readUInt32LE(PeerFrame.slotAt) % this.shardRelays.length]
      relay?.deliver(lane === Lane.bulk ? PeerFrameType.bulk : PeerFrameType.raft, brokerId, body)
    } else if (kind === Kind.packet || kind === Kind.move || kind === Kind.resume) {
      this.channels.received(connection, kind, body)
    } else if (kind === Kind.text) {
      this.say({ kind: 'text', brokerId, text: body.toString() })
    } else if (kind === Kind.metadata) {
      const bytes = new Uint8Array(body)
      this.metadataPort.postMessage({ brokerId, bytes } satisfies MetadataPacket, [bytes.buffer])
    } else if (kind === Kind.identity) {
      const { revision = 0, identity } = introductionIn(body) ?? {}
      if (revision > peer.introduction.revision) void this.readmit(peer, { ...peer.introduction, revision, identity })
    } else if (isRefusal(kind)) {
      this.admission.wasRefused(connection, peer.introduction, kind, body)
      peer.close('REFUSAL')
    } else if (kind === Kind.proofs) {
      this.rotation.takeProofs(peer, connection, body)
    } else if (kind === Kind.linkOffer) {
      this.links?.take(peer, connection, body)
    } else if (kind === Kind.stalled) {
      this.notices.stalled(brokerId)
    } else if (kind === Kind.ended) {
      const { processId } = objectIn(body)
      const far = [...this.peers.values()].find(({ introduction }) => introduction.processId === processId)
      if (far?.lastVia === brokerId) this.reportEnd(far.brokerId)
    }
  }

  private reportEnd(brokerId: number): void {
    const frame = new Uint8Array(PeerFrame.payloadAt)
    for (const relay of this.shardRelays) relay.deliver(PeerFrameType.brokerDown, brokerId, frame)
    this.metadataPort.postMessage({ brokerId } satisfies MetadataPacket)
  }

  private dial(addresses: readonly string[], registered: readonly RegisteredBroker[]): void {
    const { diallers } = this
    for (const [address, dialler] of diallers) {
      if (addresses.includes(address)) continue
      dialler.stop()
      diallers.delete(address)
    }
    for (const address of addresses) {
      const port = Number(/.:(\d+)$/.exec(address)?.[1] ?? 0)
      if (port < 1 || port > 65_535) this.warn(`can't connect to "${address}". Write a broker's address as HOST:PORT.`)
      else if (!diallers.has(address)) diallers.set(address, new Dialler(address, this))
      diallers.get(address)?.expect(registered.filter((one) => one.address === address).map((one) => one.brokerId))
    }
  }

  private open(connection: Connection, other: Introduction, lane: number): void {
    const { admission } = this
    if (this.isStopped) return connection.close('STOPPED')
    if (other.processId === admission.self.processId) return connection.finish('SELF')
    // The secret may have been deleted during the handshake.
    if (!this.rotation.isProved(connection)) return connection.close('RENEWED')
    const conflict = admission.conflictOf(other)
    if (conflict !== undefined) return admission.refuse(connection, other, conflict)
    if (lane === relayLane) return this.relays.accept(connection, other)
    this.sockets.admit(connection)
    const peer = this.peerFor(other)
    this.noteAdmitted(peer, other)
    // The identity may have changed during the handshake.
    if (lane === Lane.control) this.introduceOn(connection)
    if (lane === Lane.forward) this.channels.open(peer, connection)
    this.rotation.opened(peer, connection)
    peer.add(connection, lane)
  }

  private peerFor(other: Introduction): Peer {
    const known = this.peers.get(other.brokerId)
    if (known?.introduction.processId === other.processId) return known
    known?.close('REPLACED')
    const peer = new Peer(other, this)
    this.peers.set(other.brokerId, peer)
    return peer
  }

  private introduceTo({ routes }: Peer): void {
    for (const connection of routes.flatMap((route) => route.connectionsOf(Lane.control))) this.introduceOn(connection)
  }

  private introduceOn(connection: Connection): void {
    connection.send(Kind.identity, jsonBytes(this.admission.self))
  }

  private async readmit(peer: Peer, other: Introduction): Promise<void> {
    if (peer.connections.length === 0) return
    const refusal = await this.admission.check(other)
    if (refusal === undefined) return this.noteAdmitted(peer, other)
    for (const connection of peer.connections) this.admission.refuse(connection, other, refusal)
  }

  private noteAdmitted(peer: Peer, other: Introduction): void {
    if (other.revision < peer.introduction.revision || this.peers.get(peer.brokerId) !== peer) return
    peer.introduction = other
    this.say({ kind: 'admitted', peer: { brokerId: other.brokerId, identity: other.identity } })
  }

  private attachShards(rings: readonly PeerRings[]): void {
    this.shardRelays.push(...rings.map((ofShard) => new ShardRelay(ofShard, this.peers)))
    this.sources.push(...this.shardRelays)
    this.pump.kick()
  }

  /** The listener closes first, so that the other brokers notice immediately that this one is down. */
  private stop(): void {
    this.isStopped = true
    this.dial([], [])
    this.sockets.close()
    for (const source of this.sources) source.drain(Number.POSITIVE_INFINITY)
    for (const peer of this.peers.values()) for (const connection of peer.connections) connection.finish('STOPPED')
    this.relays.close()
    clearInterval(this.ticker)
    this.pump.stop()
    this.metadataPort.close()
  }
}
