/**
 * Splits what a client sends into messages. Each begins with a byte that says whether it is compressed, and its length.
 * Runs on: main. Touches: the flow control of its stream.
 */
import type { ServerHttp2Stream } from 'node:http2'
import type { BlockPool } from '#core/base/bytes/block-pool.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { requestEnded } from '#core/frontend/http/request-body.js'
import { noteFreshBytes } from '../process/young-generation.js'
import { PooledBytes } from './pooled-bytes.js'
import { malformed } from './records/protobuf.js'

export const messageHeadBytes = 5

export interface ReceivedMessage {
  readonly memory: PooledBytes
  readonly isCompressed: boolean
}

export function tooLarge(what: string, maxBytes: number): StreamBusError {
  const remedy = 'Send less in each message.'
  return new StreamBusError('MESSAGE_TOO_LARGE', `the message ${what}; the limit is ${maxBytes}`, { remedy })
}

export class MessageReader {
  private readonly stream: ServerHttp2Stream
  private readonly pool: BlockPool
  private readonly maxBytes: number
  private readonly onHeld: () => void
  private readonly head = Buffer.alloc(messageHeadBytes)
  /** The head, or else the message, that is being filled. */
  private target: Uint8Array = this.head
  private message: ReceivedMessage | undefined
  private filledBytes = 0
  /** What has arrived beyond one complete message. The stream is paused meanwhile. */
  private rest: Buffer | undefined
  private isEnded = false
  private failure: StreamBusError | undefined
  private wake: (() => void) | undefined

  /** `onHeld` is called when `heldBytes` may have changed. */
  constructor(stream: ServerHttp2Stream, pool: BlockPool, maxBytes: number, onHeld: () => void) {
    this.pool = pool
    this.stream = stream
    this.maxBytes = maxBytes
    this.onHeld = onHeld
    stream.on('data', (chunk: Buffer) => {
      noteFreshBytes(chunk.length)
      this.take(chunk)
    })
    stream.on('end', () => {
      // Node.js also emits this for a broken stream, which must not pass for a client that has finished.
      if (stream.aborted || stream.closed || stream.destroyed) this.failure ??= requestEnded()
      this.isEnded = true
      this.wake?.()
    })
  }

  get heldBytes(): number {
    return this.target.length + (this.rest === undefined ? 0 : fixedLimits.grpcWindowBytes)
  }

  private get isComplete(): boolean {
    return this.target !== this.head && this.filledBytes === this.target.length
  }

  /** Resolves with undefined when the client has closed its side. */
  async next(): Promise<ReceivedMessage | undefined> {
    while (!this.isComplete) {
      if (this.failure !== undefined) throw this.failure
      if (this.isEnded && this.target === this.head && this.filledBytes === 0) return undefined
      if (this.isEnded) throw malformed('the call ends in the middle of it')
      await new Promise<void>((resolve) => (this.wake = resolve))
    }
    const { message, rest } = this
    this.reset()
    if (rest !== undefined) this.take(rest)
    if (this.rest === undefined) this.stream.resume()
    this.onHeld()
    return message
  }

  close(): void {
    this.failure = requestEnded()
    this.reset()
    this.wake?.()
  }

  private reset(): void {
    this.target = this.head
    this.filledBytes = 0
    this.rest = this.message = undefined
  }

  private take(chunk: Buffer): void {
    let at = 0
    while (at < chunk.length && !this.isComplete && this.failure === undefined) {
      const copiedBytes = chunk.copy(this.target, this.filledBytes, at)
      at += copiedBytes
      this.filledBytes += copiedBytes
      if (this.target === this.head && this.filledBytes === messageHeadBytes) this.beginMessage()
    }
    if (at < chunk.length && this.failure === undefined) {
      this.rest = chunk.subarray(at)
      this.stream.pause()
    }
    this.onHeld()
    if (this.isComplete || this.failure !== undefined) this.wake?.()
  }

  private beginMessage(): void {
    const sizeBytes = this.head.readUInt32BE(1)
    this.filledBytes = 0
    if (sizeBytes > this.maxBytes) this.failure = tooLarge(`has ${sizeBytes} bytes`, this.maxBytes)
    else {
      this.message = { memory: new PooledBytes(sizeBytes, this.pool), isCompressed: this.head[0] !== 0 }
      this.target = this.message.memory.bytes
    }
  }
}
