/**
 * One socket between two brokers.
 * Runs on: peer worker. Touches: its socket.
 */
import type { OnReadOpts, Socket } from 'node:net'
import { peerLimits } from '#core/base/config/peer-limits.js'
import { FrameReader } from '../shared/peer-wire/frame-reader.js'
import { FrameQueue } from '../shared/peer-wire/frame-queue.js'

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
  private readonly queue = new FrameQueue()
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
    if (this.isClosed || body.length > peerLimits.frameBytes || this.queue.sizeBytes >= this.queueBytes) return false
    this.queue.add(kind, [body])
    this.sentFrames++
    this.queued()
    return true
  }

  /** Queues a copy of bytes that another connection has read. Returns the number of queued bytes. */
  sendBytes(bytes: Uint8Array): number {
    if (this.isClosed) return 0
    this.queue.addBytes(bytes)
    this.queued()
    return this.queue.sizeBytes
  }

  close(code: string): void {
    if (this.isClosed) return
    this.socket.destroy()
    this.reportClosed(code)
  }

  /** Sends what is queued, then closes. */
  finish(code: string): void {
    if (this.isClosed) return
    this.socket.end(this.queue.take(), () => this.socket.destroy())
    setTimeout(() => this.socket.destroy(), lingerMs).unref()
    this.reportClosed(code)
  }

  private reportClosed(code: string): void {
    this.isClosed = true
    for (const listener of this.closeListeners) listener(code)
  }

  private queued(): void {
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

  private readonly write = (): void => {
    const bytes = this.queue.take()
    this.isBusy = bytes.length > 0 && !this.isClosed
    if (!this.isBusy) return
    this.socket.write(bytes, this.write)
    this.onDrain?.()
  }
}
