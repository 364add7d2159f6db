/**
 * One WebSocket of the front end `ws`.
 * Runs on: main. Touches: its socket.
 */
import type { Socket as NetSocket } from 'node:net'
import type { RawData, WebSocket } from 'ws'
import { readIntoSharedBuffer } from '#core/frontend/connections/socket-reads.js'
import { threadBlocks } from '#core/base/bytes/block-pool.js'
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { writeInt64 } from '#core/base/bytes/int64.js'
import { loadMasking } from '#src/client/platform/node-masking.js'
import { noteFreshBytes } from '../process/young-generation.js'
import type { Acceptance, Socket, SocketHandler, TransportOptions } from './transport.js'
import { WsFrameReader } from './ws-frame-reader.js'

type Limits = Pick<TransportOptions, 'maxPayloadBytes' | 'maxUnprovenBytes'>

const pooledFromBytes = 512
/** A block may be twice as large as its frame, so a reader that is further behind gets exact copies. */
const maxPooledBytes = 4 << 20
/** The first two bytes of a whole binary frame whose length follows in two bytes, or in eight (RFC 6455). */
const [binaryHead, longBinaryHead] = [0x827e, 0x827f]

export class WsSocket implements Socket {
  private readonly ws: WebSocket
  private readonly raw: NetSocket
  private readonly limits: Limits
  private readonly onTrust: () => void
  /** Undefined if ws reads all frames, as it does without the optional package bufferutil. */
  private readonly frames: WsFrameReader | undefined
  private handler: SocketHandler | undefined
  private pendingBytes = 0
  private partialBytes = 0
  /** How much more the peer may send before it has authenticated. */
  private unprovenBytes: number
  private isOpen = true
  private isPaused = false
  private isAwaitingLogin = false

  constructor(ws: WebSocket, raw: NetSocket, limits: Limits, onTrust: () => void) {
    this.ws = ws
    this.raw = raw
    this.limits = limits
    this.onTrust = onTrust
    this.unprovenBytes = limits.maxUnprovenBytes
    this.frames = this.readFrames(raw)
    if (this.frames === undefined) {
      raw.prependListener('data', ({ length }: Buffer) => this.beforeRead(length))
      raw.on('data', ({ length }: Buffer) => this.afterRead(length))
    }
    ws.on('message', (data: RawData, isBinary: boolean) => {
      noteFreshBytes((data as Buffer).length)
      this.receive(data as Buffer, isBinary)
    })
    // On a protocol violation, ws itself closes the connection with the code from the RFC.
    ws.on('error', () => undefined)
    // ws answers the peer's close frame by calling this method.
    const close = ws.close.bind(ws)
    ws.close = (code, reason): void => {
      if (this.isOpen && this.handler?.onCloseAsked !== undefined) this.handler.onCloseAsked(() => close(code, reason))
      else close(code, reason)
    }
    ws.on('close', () => {
      this.handler?.onPeerLeft?.()
      this.end()
    })
  }

  private readFrames(raw: NetSocket): WsFrameReader | undefined {
    const masking = loadMasking()
    if (masking === undefined) return undefined
    const frames = new WsFrameReader(masking.unmask, {
      onBinary: (payload) => {
        if (this.ws.readyState === this.ws.OPEN) this.receive(payload, true)
      },
      onOther: (piece) => void raw.emit('data', piece),
    })
    const onChunk = (chunk: Uint8Array): void => {
      this.beforeRead(chunk.length)
      frames.push(chunk)
      this.afterRead(chunk.length)
    }
    return readIntoSharedBuffer(raw, onChunk) ? frames : undefined
  }

  private beforeRead(sizeBytes: number): void {
    this.handler?.onPartial?.((this.partialBytes += sizeBytes))
  }

  private afterRead(sizeBytes: number): void {
    this.unprovenBytes -= sizeBytes
    if (this.unprovenBytes >= 0) return
    if (this.handler?.afterMessages === undefined) return this.ws.terminate()
    // The peer's login may be among the messages that the handler hasn't acted on yet.
    if (this.isAwaitingLogin) return
    this.isAwaitingLogin = true
    this.ws.pause()
    this.handler.afterMessages(() => {
      this.isAwaitingLogin = false
      if (this.unprovenBytes < 0) this.ws.terminate()
      else if (!this.isPaused) this.ws.resume()
    })
  }

  pause(): void {
    this.isPaused = true
    this.ws.pause()
  }

  resume(): void {
    this.isPaused = false
    if (!this.isAwaitingLogin) this.ws.resume()
  }

  open(acceptance: Acceptance): void {
    const handler = acceptance.open(this)
    if (this.isWritable) this.handler = handler
    else handler.onClose()
  }

  private receive(message: Uint8Array, isBinary: boolean): void {
    this.handler?.onMessage(message, isBinary)
    this.handler?.onPartial?.((this.partialBytes = 0))
  }

  trust(): void {
    this.unprovenBytes = Number.POSITIVE_INFINITY
    if (this.frames !== undefined) this.frames.maxPayloadBytes = this.limits.maxPayloadBytes
    this.onTrust()
  }

  cutOff(): void {
    this.ws.terminate()
  }

  /**
   * The socket keeps its buffer until the system has taken it, so this copies the bytes to let the caller reuse them.
   * ws would write the header apart, and TLS would then copy both once more.
   */
  send(bytes: Uint8Array): boolean {
    const { length } = bytes
    if (length < pooledFromBytes || this.pendingBytes > maxPooledBytes) return this.put(Buffer.from(bytes), true)
    if (!this.isWritable) return false
    const block = threadBlocks.take(length)
    const { view, start } = block
    const at = start - (length > 0xffff ? 10 : 4)
    view.setUint16(at, length > 0xffff ? longBinaryHead : binaryHead)
    if (length > 0xffff) writeInt64(view, at + 2, length)
    else view.setUint16(at + 2, length)
    copyBytes(bytes, block.bytes, start)
    this.pendingBytes += length
    this.raw.write(Buffer.from(block.bytes.buffer, at, block.end - at), (error) => {
      if (!error) threadBlocks.release(block)
      this.sent(length)
    })
    return true
  }

  sendText(text: string): boolean {
    return this.put(Buffer.from(text), false)
  }

  private get isWritable(): boolean {
    return this.isOpen && this.ws.readyState === this.ws.OPEN
  }

  private put(data: Buffer, isBinary: boolean): boolean {
    if (!this.isWritable) return false
    this.pendingBytes += data.length
    this.ws.send(data, { binary: isBinary }, () => this.sent(data.length))
    return true
  }

  private sent(sizeBytes: number): void {
    this.pendingBytes -= sizeBytes
    this.handler?.onDrain()
  }

  bufferedBytes(): number {
    return this.pendingBytes
  }

  close(code: number, reason: string): void {
    if (!this.isOpen) return
    // The peer's answer to the close frame has to be read.
    if (this.isPaused) this.resume()
    this.isOpen = false
    this.ws.close(code, reason.slice(0, 100))
    this.end()
  }

  private end(): void {
    const { handler } = this
    this.isOpen = false
    this.handler = undefined
    handler?.onClose()
  }
}
