/**
 * Main's end of a link. Main never blocks, so what doesn't fit in the ring waits in a queue. Sockets and exchanges
 * count those bytes as unsent, which bounds the queue.
 * Runs on: main. Touches: the link's rings.
 */
import { type Block, BlockPool } from '#core/base/bytes/block-pool.js'
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import type { ReplySource } from '#core/frontend/shards/reply-pump.js'
import { Link, type LinkEnd, type Receive } from './link.js'

interface Waiting {
  readonly type: number
  readonly id: number
  readonly value: number
  readonly bytes: Uint8Array
  readonly block: Block | undefined
}

const pooledFromBytes = 8192
/** A block may be twice as large as its message, so a longer queue gets exact copies. */
const maxPooledBytes = 8 << 20
const blocks = new BlockPool()

export class MainLink extends Link implements ReplySource {
  private readonly waiting: Waiting[] = []
  private waitingBytes = 0
  private readonly onFull: () => void

  /** `onFull` must lead to a call of `pumpWaiting`. */
  constructor(end: LinkEnd, receive: Receive, onFull: () => void) {
    super(end, receive)
    this.onFull = onFull
  }

  get hasWaiting(): boolean {
    return this.waiting.length > 0
  }

  protected write(type: number, id: number, value: number, bytes: Uint8Array): void {
    if (!this.hasWaiting && this.tryWrite(type, id, value, bytes)) return
    const { length } = bytes
    const block = length >= pooledFromBytes && this.waitingBytes < maxPooledBytes ? blocks.take(length) : undefined
    const copy = block?.bytes.subarray(0, length) ?? new Uint8Array(length)
    copyBytes(bytes, copy, 0)
    this.waitingBytes += length
    if (this.waiting.push({ type, id, value, bytes: copy, block }) === 1) this.onFull()
  }

  pumpWaiting(): void {
    let count = 0
    for (const { type, id, value, bytes, block } of this.waiting) {
      if (!this.tryWrite(type, id, value, bytes)) break
      if (block !== undefined) blocks.release(block)
      this.waitingBytes -= bytes.length
      count++
    }
    this.waiting.splice(0, count)
    this.otherDoorbell.ring()
  }

  /** Called at the end of each turn. */
  flush(): void {
    this.spaceDoorbell.ring()
  }
}
