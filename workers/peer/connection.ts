/**
 * One socket between two brokers. Frames accumulate in one buffer while the socket writes the other.
 * Runs on: peer worker. Touches: its socket.
 */
import type { OnReadOpts, Socket } from 'node:net'
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { peerLimits } from '#core/base/config/peer-limits.js'
import { FrameReader } from './frame-reader.js'
import { noBytes, wireBytesOf, wireHeadBytes } from './wire.js'

/** How long the final frames may take to be sent. */
const lingerMs = 500
/** TCP probes a connection that has been idle for this long, so that firewalls don't drop it. */
const idleMs = 30_000
/** Spliced connections read into this. Their bytes are copied at once. */
const spliceBuffer = Buffer.allocUnsafeSlow(64 * 1024)

/** Computes each side's proof of a secret. A proof is valid only on this connection. */
export interface Prover {
  /** The secret of the handshake. */
  readonly secret: string
  own(secret: string): Buffer
  other(secret: string): Buffer
}

export class Connection {
  readonly socket: Socket
  /** The address that was dialled, or the one that the connection came from. */
  readonly address: string
  readonly isDialled: boolean
  /** The body is valid only during the call. */
  onFrame: (kind: number, body: Buffer) => void = () => undefined
  /** Set on the third broker of a relay, which doesn't parse frames. The bytes are valid only during the call. */
  onBytes: ((bytes: Uint8Array) => void) | undefined
  /** Called when the send queue has become empty. */
  onDrain: (() => void) | undefined
  /** The third broker, if this is an end of a relay. */
  via: number | undefined
  /** Set by the handshake. */
  prover: Prover | undefined
  /** Whether the other side's greeting says that it knows `Kind.refusalWithCause`. */
  readsCauses = false
  /** Both ends have the same id, and count frames from the end of the handshake. */
  id = 0
  sentFrames = 0
  receivedFrames = 0
  reads = 0
  isClosed = false
  queueBytes: number = peerLimits.queueBytes
  private silentTicks = 0
  private readonly closeListeners: ((code: string) => void)[] = []
  private readonly reader = new FrameReader((kind, body) => {
    this.receivedFrames++
    if (!this.isClosed) this.onFrame(kind, body)
  })
  private filling: Buffer = noBytes
  private writing: Buffer = noBytes
  private filledBytes = 0
  /** Whether a write is scheduled or in flight. */
  private isBusy = false

  /** `socket` is an accepted socket, or a function that dials one. */
  constructor(address: string, socket: Socket | ((onread: OnReadOpts) => Socket)) {
    const { reader } = this
    this.address = address
    this.isDialled = typeof socket === 'function'
    this.socket =
      typeof socket === 'function'
        ? socket({
            buffer: () => (this.onBytes === undefined ? reader.space() : spliceBuffer),
            callback: (count, buffer) =>
              this.onBytes === undefined
                ? this.afterRead(reader.filled(count))
                : this.passOn(buffer.subarray(0, count)),
          })
        : socket.on('data', (chunk: Buffer) =>
            this.onBytes === undefined ? this.afterRead(reader.push(chunk)) : this.passOn(chunk),
          )
    this.socket.setNoDelay(true)
    this.socket.on('error', (error: NodeJS.ErrnoException) => this.close(error.code ?? 'ERROR'))
    this.socket.on('end', () => this.close('ENDED'))
    this.socket.on('close', () => this.close('ENDED'))
  }

  /** The listener's `code` is the system's error code, or the argument of `close`. */
  onClose(listener: (code: string) => void): void {
    this.closeListeners.push(listener)
  }

  /** Called once the other side is admitted. */
  admit(id: number): void {
    this.id = id
    this.sentFrames = 0
    this.receivedFrames = 0
    this.socket.setKeepAlive(true, idleMs)
    this.reader.maxBodyBytes = peerLimits.frameBytes
  }

  /** Returns the number of ticks since the last byte was received. */
  tick(): number {
    return ++this.silentTicks
  }

  /** Copies the body. All frames of one turn are sent in one write. Returns false if the frame was dropped. */
  send(kind: number, body: Uint8Array): boolean {
    const at = this.filledBytes
    const end = at + wireBytesOf(body.length)
    if (this.isClosed || body.length > peerLimits.frameBytes || at >= this.queueBytes) return false
    if (end > this.filling.length) this.grow(end)
    const { filling } = this
    // Zero the padding first. The body then overwrites most of these bytes.
    filling.writeDoubleLE(0, end - 8)
    filling.writeUInt32LE(body.length, at)
    filling.writeUInt32LE(kind, at + 4)
    copyBytes(body, filling, at + wireHeadBytes)
    this.sentFrames++
    this.queued(end)
    return true
  }

  /** Queues a copy of bytes that another connection has read. Returns the number of queued bytes. */
  sendBytes(bytes: Uint8Array): number {
    if (this.isClosed) return 0
    const end = this.filledBytes + bytes.length
    if (end > this.filling.length) this.grow(end)
    this.filling.set(bytes, this.filledBytes)
    this.queued(end)
    return end
  }

  close(code: string): void {
    if (this.isClosed) return
    this.socket.destroy()
    this.reportClosed(code)
  }

  /** Sends what is queued, then closes. */
  finish(code: string): void {
    if (this.isClosed) return
    this.socket.end(this.filling.subarray(0, this.filledBytes), () => this.socket.destroy())
    setTimeout(() => this.socket.destroy(), lingerMs).unref()
    this.reportClosed(code)
  }

  private reportClosed(code: string): void {
    this.isClosed = true
    for (const listener of this.closeListeners) listener(code)
  }

  private queued(end: number): void {
    this.filledBytes = end
    if (!this.isBusy) process.nextTick(this.write)
    this.isBusy = true
  }

  private passOn(bytes: Uint8Array): boolean {
    if (!this.isClosed) this.onBytes!(bytes)
    return true
  }

  private afterRead(isWellFormed: boolean): boolean {
    this.reads++
    this.silentTicks = 0
    if (!isWellFormed) this.close('MALFORMED')
    return true
  }

  private grow(neededBytes: number): void {
    const larger = Buffer.allocUnsafeSlow(
      Math.max(neededBytes + (neededBytes >> 3), Math.min(2 * neededBytes, peerLimits.queueBytes)),
    )
    this.filling.copy(larger, 0, 0, this.filledBytes)
    this.filling = larger
  }

  private readonly write = (): void => {
    if (this.writing.length > peerLimits.queueBytes / 2) this.writing = noBytes
    const { filling, filledBytes } = this
    this.isBusy = filledBytes > 0 && !this.isClosed
    if (!this.isBusy) return
    this.filling = this.writing
    this.writing = filling
    this.filledBytes = 0
    this.socket.write(filling.subarray(0, filledBytes), this.write)
    this.onDrain?.()
  }
}
