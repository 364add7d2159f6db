/**
 * Reads the WebSocket frames that carry records: masked, binary and unfragmented. They are unmasked where they are.
 * All other frames go to the package ws unchanged, so it still decides what breaks the protocol.
 * Runs on: main. Touches: the chunks that it is given.
 */
import { ReceivedBytes } from '#core/frontend/connections/received-bytes.js'

export type Unmask = (payload: Uint8Array, mask: Uint8Array) => void

export interface FrameListener {
  /** The payload is valid only during the call. */
  onBinary(payload: Uint8Array): void
  /** Gets any other frame, with its header, in pieces that it may keep. */
  onOther(piece: Buffer): void
}

const finalBit = 0x80
const maskBit = 0x80
const controlBit = 0x08
const wholeBinary = finalBit | 0x02
const maskBytes = 4
/** Beyond this, memory grows with what has arrived, not with what a header announces. */
const maxRoomBytes = 1_000_000

export class WsFrameReader {
  /** Longer frames go to ws. Until this is set, all do. */
  maxPayloadBytes = -1
  private readonly received = new ReceivedBytes()
  private readonly unmask: Unmask
  private readonly listener: FrameListener
  /** How much of the current frame has yet to go to ws. */
  private otherBytes = 0
  /** The size of the binary frame that has begun to arrive. */
  private awaitedBytes = 0
  private isInFragments = false

  constructor(unmask: Unmask, listener: FrameListener) {
    this.unmask = unmask
    this.listener = listener
  }

  /** The chunk is changed, and isn't needed after the call. */
  push(chunk: Uint8Array): void {
    const { received } = this
    received.push(chunk)
    this.awaitedBytes = 0
    try {
      while (received.sizeBytes > 0) {
        if (this.otherBytes > 0) this.passOn()
        else if (!this.beginFrame()) break
      }
    } finally {
      received.keep(Math.min(this.awaitedBytes, maxRoomBytes))
    }
  }

  private passOn(): void {
    const piece = this.received.take(Math.min(this.otherBytes, this.received.sizeBytes))
    this.otherBytes -= piece.length
    // Node's pool of small buffers would keep 8 KiB alive for each piece.
    this.listener.onOther(Buffer.from(piece.slice().buffer))
  }

  /** Returns false if more bytes are needed. */
  private beginFrame(): boolean {
    const { bytes, start, sizeBytes } = this.received
    if (sizeBytes < 2) return false
    const first = bytes[start]!
    const second = bytes[start + 1]!
    const shortLength = second & ~maskBit
    const maskAt = shortLength < 126 ? 2 : shortLength === 126 ? 4 : 10
    if (sizeBytes < maskAt) return false
    let payloadBytes = maskAt === 2 ? shortLength : 0
    for (let at = 2; at < maskAt; at++) payloadBytes = payloadBytes * 256 + bytes[start + at]!
    const isMasked = second >= maskBit
    const frameBytes = maskAt + (isMasked ? maskBytes : 0) + payloadBytes
    if (first !== wholeBinary || !isMasked || this.isInFragments || payloadBytes > this.maxPayloadBytes) {
      if ((first & controlBit) === 0) this.isInFragments = first < finalBit
      this.otherBytes = frameBytes
      return true
    }
    if (sizeBytes < frameBytes) {
      this.awaitedBytes = frameBytes
      return false
    }
    this.received.start += maskAt
    const mask = this.received.take(maskBytes)
    const payload = this.received.take(payloadBytes)
    this.unmask(payload, mask)
    this.listener.onBinary(payload)
    return true
  }
}
