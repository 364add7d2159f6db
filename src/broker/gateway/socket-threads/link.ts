/**
 * The two rings between main and a socket thread. Everything crosses them, so messages and closes keep their order.
 * Runs on: main and socket threads. Touches: the rings and their doorbells.
 *
 *  0          8              16
 *  +----------+--------------+------------ - -
 *  | id: f64  | number: f64  | bytes
 *  +----------+--------------+------------ - -
 */
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { socketRingBytes } from '#core/base/config/buffer-sizes.js'
import { createDoorbell, Doorbell } from '#core/threads/ring/doorbell.js'
import { createRing, largestBodyBytes, RingConsumer, RingProducer } from '#core/threads/ring/ring.js'

export interface LinkEnd {
  readonly incoming: SharedArrayBuffer
  readonly outgoing: SharedArrayBuffer
  readonly doorbell: SharedArrayBuffer
  readonly otherDoorbell: SharedArrayBuffer
  /** The thread sleeps at this doorbell while its ring to main is full. */
  readonly spaceDoorbell: SharedArrayBuffer
}

/** `bytes` are valid during the call only. */
export type Receive = (type: number, id: number, value: number, bytes: Uint8Array) => void

const headerBytes = 16
/** The start of a message that is too large for the ring. The rest follows at once. */
const pieceType = 0
/** Each link gets this long in a turn, so that a busy one can't starve the others. */
const turnMs = 0.5
const nothing = new Uint8Array(0)

/** The ring to main takes the largest frame whole, so that main never has to join one. */
export function createLink(
  mainDoorbell: SharedArrayBuffer,
  maxPayloadBytes: number,
): Record<'main' | 'thread', LinkEnd> {
  const toMain = createRing(socketRingBytes, headerBytes + maxPayloadBytes)
  const toThread = createRing(socketRingBytes)
  const doorbell = createDoorbell()
  const spaceDoorbell = createDoorbell()
  return {
    main: { incoming: toMain, outgoing: toThread, doorbell: mainDoorbell, otherDoorbell: doorbell, spaceDoorbell },
    thread: { incoming: toThread, outgoing: toMain, doorbell, otherDoorbell: mainDoorbell, spaceDoorbell },
  }
}

export function textOf({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString()
}

/** The other thread wrote it, so it needs no check. */
export function jsonOf<Value>(bytes: Uint8Array): Value {
  return JSON.parse(textOf(bytes)) as Value
}

/** The two ends differ in what they do when their ring is full. */
export abstract class Link {
  protected readonly otherDoorbell: Doorbell
  protected readonly spaceDoorbell: Doorbell
  private readonly incoming: RingConsumer
  private readonly outgoing: RingProducer
  private readonly maxBytes: number
  private readonly receive: Receive
  private readonly pieces: Uint8Array[] = []

  constructor(end: LinkEnd, receive: Receive) {
    this.incoming = new RingConsumer(end.incoming)
    this.outgoing = new RingProducer(end.outgoing)
    this.otherDoorbell = new Doorbell(end.otherDoorbell)
    this.spaceDoorbell = new Doorbell(end.spaceDoorbell)
    this.maxBytes = largestBodyBytes(this.outgoing.bytes.length) - headerBytes
    this.receive = receive
  }

  protected abstract write(type: number, id: number, value: number, bytes: Uint8Array): void

  /** The caller may reuse the bytes once this returns. */
  post(type: number, id = 0, value = 0, bytes: Uint8Array = nothing): void {
    const { maxBytes } = this
    let rest = bytes
    for (; rest.length > maxBytes; rest = rest.subarray(maxBytes))
      this.write(pieceType, 0, 0, rest.subarray(0, maxBytes))
    this.write(type, id, value, rest)
    this.otherDoorbell.ring()
  }

  postJson(type: number, id: number, content: unknown, value = 0): void {
    this.post(type, id, value, Buffer.from(JSON.stringify(content)))
  }

  /** Returns false if the ring is full. */
  protected tryWrite(type: number, id: number, value: number, bytes: Uint8Array): boolean {
    const { outgoing } = this
    const at = outgoing.claim(type, headerBytes + bytes.length)
    if (at < 0) return false
    outgoing.view.setFloat64(at, id, true)
    outgoing.view.setFloat64(at + 8, value, true)
    copyBytes(bytes, outgoing.bytes, at + headerBytes)
    outgoing.publish()
    return true
  }

  hasReplies(): boolean {
    return !this.incoming.isEmpty()
  }

  /** Receives messages for one turn. Returns true if more are waiting. */
  drain(): boolean {
    const { incoming } = this
    const deadlineMs = performance.now() + turnMs
    while (incoming.next()) {
      const { type, view, bodyPosition: at, bodyBytes } = incoming
      const bytes = bodyBytes === headerBytes ? nothing : incoming.bytes.subarray(at + headerBytes, at + bodyBytes)
      if (type === pieceType) this.pieces.push(bytes.slice())
      else this.receive(type, view.getFloat64(at, true), view.getFloat64(at + 8, true), this.joined(bytes))
      incoming.release()
      if (performance.now() >= deadlineMs) break
    }
    return this.hasReplies()
  }

  private joined(last: Uint8Array): Uint8Array {
    return this.pieces.length === 0 ? last : Buffer.concat([...this.pieces.splice(0), last])
  }
}
