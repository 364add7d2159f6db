/**
 * One socket between a shard and a shard of another broker. At any doubt it closes, and the peer worker carries the
 * messages again.
 * Runs on: shard worker. Touches: its socket.
 *
 *   dialler:   tag                               proof   messages
 *   acceptor:       TLS, as its client   proof           messages
 *
 * The acceptor begins TLS, so that its peer worker reads nothing but the tag before it passes the socket on.
 *
 *   proof:  HMAC 32 bytes | shard u32 | number of shards u32 | zeros
 */
import { createHmac, timingSafeEqual } from 'node:crypto'
import { writeSync } from 'node:fs'
import { connect, Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { peerLimits } from '#core/base/config/peer-limits.js'
import { readIntoSharedBuffer } from '#core/frontend/connections/socket-reads.js'
import { largestPeerFrameBytes, type LinkStart } from '#core/threads/mailbox/peer-frames.js'
import { descriptorOf } from '#core/threads/mailbox/passed-socket.js'
import { FrameQueue } from '../../shared/peer-wire/frame-queue.js'
import { FrameReader } from '../../shared/peer-wire/frame-reader.js'
import { Kind, noBytes } from '../../shared/peer-wire/wire.js'
import { loadTls } from '../../shared/produce-sockets/produce-handshake.js'

export interface ShardPlace {
  readonly shard: number
  readonly shardCount: number
}

export interface LinkHost {
  readonly place: ShardPlace
  opened(link: ShardLink): void
  /** The payload is valid only during the call. */
  received(link: ShardLink, payload: Uint8Array): void
  closed(link: ShardLink, isFailure: boolean): void
}

export const linkTickMs = 100
/** Larger than a jumbo frame, so that a path that loses full-size packets never carries a message. */
const proofBytes = 10 * 1024
const ProofAt = { shard: 32, shardCount: 36, zeros: 40 } as const

export class ShardLink {
  readonly brokerId: number
  /** Set once the other shard has proved itself. */
  other: ShardPlace | undefined
  private readonly host: LinkHost
  private readonly secret: string
  private readonly silenceMs: number
  private readonly isDialled: boolean
  private readonly queue = new FrameQueue()
  private readonly reader = new FrameReader((kind, body) => this.take(kind, body))
  private socket: Socket
  /** Of a socket without TLS. */
  private descriptor = -1
  private isClosed = false
  private hasSent = false
  /** These count ticks, so that a shard that was held up itself doesn't blame the other. */
  private silentMs = 0
  private idleMs = 0

  constructor(host: LinkHost, brokerId: number, { secret, silenceMs, tls, socket: way }: LinkStart) {
    this.host = host
    this.brokerId = brokerId
    this.secret = secret
    this.silenceMs = Math.max(silenceMs, peerLimits.linkSilenceMs)
    this.isDialled = typeof way !== 'number'
    this.socket = this.watched(typeof way === 'number' ? new Socket({ fd: way }) : connect(way.port, way.ip))
    this.socket.setNoDelay()
    if (typeof way === 'number') this.secure(tls)
    else this.socket.write(way.tag, (error) => void (error || this.isClosed || this.secure(tls)))
  }

  carries(brokerId: number, slot: number): boolean {
    const { other } = this
    return brokerId === this.brokerId && other !== undefined && slot % other.shardCount === other.shard
  }

  /** Copies the parts. Returns false if the message was dropped. */
  send(parts: readonly Uint8Array[]): boolean {
    if (this.queue.sizeBytes >= peerLimits.queueBytes) return false
    this.queue.add(Kind.shard, parts)
    this.hasSent = true
    this.idleMs = 0
    return true
  }

  readonly flush = (): void => {
    if (this.queue.sizeBytes === 0 || this.isClosed || this.socket.writableLength > 0) return
    const bytes = this.queue.take()
    const sentBytes = this.writeDirectly(bytes)
    if (sentBytes < bytes.length) this.socket.write(bytes.subarray(sentBytes), this.flush)
  }

  /** Skips Node's stream, and its callback. The stream takes what doesn't fit, and reports any error. */
  private writeDirectly(bytes: Uint8Array): number {
    if (this.descriptor < 0 || !this.socket.writable) return 0
    try {
      return writeSync(this.descriptor, bytes)
    } catch {
      return 0
    }
  }

  tick(): void {
    this.silentMs += linkTickMs
    this.idleMs += linkTickMs
    if (this.other === undefined) {
      if (this.idleMs > peerLimits.handshakeMs) this.fail()
      return
    }
    if (this.silentMs > this.silenceMs) return this.fail()
    if (this.idleMs > peerLimits.linkIdleMs) return this.close()
    if (!this.hasSent) this.queue.add(Kind.keepAlive, [])
    this.hasSent = false
    this.flush()
  }

  close(): void {
    this.end(false)
  }

  private fail(): void {
    this.end(true)
  }

  private end(isFailure: boolean): void {
    if (this.isClosed) return
    this.isClosed = true
    this.socket.destroy()
    this.host.closed(this, isFailure)
  }

  /** The other side counts its own reasons for closing an open link. */
  private watched(socket: Socket): Socket {
    const end = (): void => this.end(this.other === undefined)
    return socket.on('error', end).on('end', end).on('close', end)
  }

  private secure(tls: LinkStart['tls']): void {
    if (tls === undefined) {
      this.descriptor = this.socket.destroyed ? -1 : descriptorOf(this.socket)
      return this.listen()
    }
    const library = loadTls()
    const minVersion = 'TLSv1.3'
    // The proofs authenticate the channel, so the certificate needs no matching name or trusted authority.
    const secured = this.isDialled
      ? new library.TLSSocket(this.socket, { isServer: true, cert: tls.certificate, key: tls.key, minVersion })
      : library.connect({ socket: this.socket, rejectUnauthorized: false, minVersion })
    this.socket = this.watched(secured).once('secure', () => this.listen())
  }

  private listen(): void {
    const { socket, reader } = this
    let space: Buffer | undefined
    const onChunk = (chunk: Uint8Array): void => {
      this.silentMs = 0
      const isInPlace = chunk.buffer === space?.buffer
      if (!(isInPlace ? reader.filled(chunk.length) : reader.push(Buffer.from(chunk)))) this.fail()
    }
    if (readIntoSharedBuffer(socket, onChunk, () => (space = reader.space()))) socket.resume()
    else socket.on('data', onChunk)
    if (!this.isDialled) this.prove()
  }

  private prove(): void {
    const proof = Buffer.alloc(proofBytes)
    proof.writeUInt32LE(this.host.place.shard, ProofAt.shard)
    proof.writeUInt32LE(this.host.place.shardCount, ProofAt.shardCount)
    proof.set(this.macOf(this.isDialled ? 'dialler' : 'acceptor', proof))
    this.queue.add(Kind.proof, [proof])
    this.flush()
  }

  private macOf(role: string, proof: Buffer): Buffer {
    // Only a TLS socket has the method.
    const channel = (this.socket as Partial<TLSSocket>).exportKeyingMaterial?.(32, 'EXPORTER-Channel-Binding', noBytes)
    const place = proof.subarray(ProofAt.shard, ProofAt.zeros)
    const mac = createHmac('sha256', this.secret).update(role).update(place)
    return mac.update(channel ?? noBytes).digest()
  }

  private take(kind: number, body: Buffer): void {
    if (this.isClosed) return
    if (this.other === undefined) return kind === Kind.proof ? this.takeProof(body) : this.fail()
    if (kind !== Kind.shard) return
    this.idleMs = 0
    this.host.received(this, body)
  }

  private takeProof(proof: Buffer): void {
    const expected = this.macOf(this.isDialled ? 'acceptor' : 'dialler', proof)
    if (proof.length !== proofBytes || !timingSafeEqual(proof.subarray(0, ProofAt.shard), expected)) return this.fail()
    if (this.isDialled) this.prove()
    this.other = { shard: proof.readUInt32LE(ProofAt.shard), shardCount: proof.readUInt32LE(ProofAt.shardCount) }
    this.reader.maxBodyBytes = largestPeerFrameBytes
    this.host.opened(this)
  }
}
