/**
 * The body of a request on its way from the transport to a handler. It pauses the transport while nobody reads.
 * Runs on: front-end threads. Touches: the transport's flow control.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export interface BodySource {
  pause(): void
  resume(): void
}

const nothing = new Uint8Array(0)

export class RequestBody {
  /** Whether the whole body has arrived. */
  isComplete = false
  receivedBytes = 0
  private readonly source: BodySource
  /** Unread bytes, from index 0. It is one array, because a client may send a million chunks of one byte. */
  private bytes: Uint8Array = nothing
  private heldBytes = 0
  private capacityBytes: number = fixedLimits.httpUnreadBytes
  private isPaused = false
  private isDiscarded = false
  private wake: (() => void) | undefined

  constructor(source: BodySource) {
    this.source = source
  }

  /** Called by the transport. Takes ownership of the chunk. */
  push(chunk: Uint8Array): void {
    if (this.isDiscarded || chunk.length === 0) return
    if (this.heldBytes === 0) this.bytes = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length)
    else this.append(chunk)
    this.heldBytes += chunk.length
    this.receivedBytes += chunk.length
    this.regulate()
    this.notify()
  }

  /** Called by the transport, even when there is no body. */
  end(): void {
    this.isComplete = true
    this.notify()
  }

  /**
   * Drops what has arrived and what is still to come. Reads then fail, so that no one mistakes a part for the whole.
   */
  discard(): void {
    this.isDiscarded = true
    this.bytes = nothing
    this.heldBytes = 0
    this.regulate()
    this.notify()
  }

  /** Sets how many bytes may be unread before the transport is paused. */
  limitUnread(capacityBytes: number): void {
    this.capacityBytes = capacityBytes
    this.regulate()
  }

  /** Reads the whole body, and calls `onHeld` with the buffered size whenever that grows. */
  async whole(maxBytes: number, onHeld?: (sizeBytes: number) => void): Promise<Uint8Array> {
    this.limitUnread(maxBytes)
    while (!this.isComplete && this.heldBytes <= maxBytes) {
      await this.change()
      onHeld?.(this.heldBytes)
    }
    if (this.heldBytes > maxBytes) throw bodyTooLarge(maxBytes)
    return this.take(this.heldBytes)
  }

  async next(maxBytes: number): Promise<Uint8Array | undefined> {
    while (!this.isComplete && this.heldBytes === 0) await this.change()
    const chunk = this.take(Math.min(maxBytes, this.heldBytes))
    return chunk.length === 0 ? undefined : chunk
  }

  private append(chunk: Uint8Array): void {
    if (this.heldBytes + chunk.length > this.bytes.length) {
      const grown = new Uint8Array(2 * this.heldBytes + chunk.length)
      grown.set(this.bytes.subarray(0, this.heldBytes))
      this.bytes = grown
    }
    this.bytes.set(chunk, this.heldBytes)
  }

  private take(sizeBytes: number): Uint8Array {
    if (this.isDiscarded) throw requestEnded()
    const taken = this.bytes.subarray(0, sizeBytes)
    this.heldBytes -= sizeBytes
    this.bytes = this.heldBytes === 0 ? nothing : this.bytes.subarray(sizeBytes)
    this.regulate()
    return taken
  }

  private change(): Promise<void> {
    if (this.isDiscarded) throw requestEnded()
    assert(this.wake === undefined, 'a body has one reader at a time')
    return new Promise((resolve) => (this.wake = resolve))
  }

  private notify(): void {
    this.wake?.()
    this.wake = undefined
  }

  private regulate(): void {
    const isFull = this.heldBytes > this.capacityBytes
    if (isFull === this.isPaused) return
    this.isPaused = isFull
    if (isFull) this.source.pause()
    else this.source.resume()
  }
}

export function bodyTooLarge(maxBytes: number): StreamBusError {
  const remedy = "Send it in smaller pieces. For a single record, raise the topic's max.message.bytes."
  return new StreamBusError('MESSAGE_TOO_LARGE', `the body has more than ${maxBytes} bytes`, { remedy })
}

export function requestEnded(): StreamBusError {
  return new StreamBusError('NETWORK_EXCEPTION', 'the request has ended')
}
